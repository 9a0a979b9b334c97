//! Reads the catalogue of patches that check the tests: `course/bugs/<folder>/<name>.patch`. For a
//! seeded bug, the folder is the name of its package.

mod cases;
mod cause;
mod header;
mod plans;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
pub(crate) use cases::{Fact, Occurrences, Pattern, ReportCase, ReportCases};
use catalog::course::FOLDERS_OF_YEARS;
pub(crate) use header::{Bug, BugKind, Effect, Expectation, Switch, TestFilter};
pub(crate) use plans::{Plan, Step};
use toolbox::files::error_context;
use toolbox::runner::workspace::PLAIN_SOLUTION_PREFIX;

/// The folder of the catalogue in the workspace.
pub(crate) const FOLDER: &str = "course/bugs";

/// The files and folders that would give the seeded bugs away.
pub(crate) const SPOILER_PATHS: [&str; 2] = [FOLDER, "docs/bugs.md"];

/// Begins the first line of a patch that applies on top of another one.
const EXTENDS: &str = "Extends: ";

const MAX_SUGGESTIONS: usize = 3;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Patch {
    /// Folder and file name: `raft/restart-forgets-vote`.
    pub(crate) name: String,
    pub(crate) path: PathBuf,
    /// The text of the patch, with its header. It includes the diff of a patch that it extends.
    pub(crate) text: String,
    pub(crate) is_extension: bool,
    /// The expected outcome of the tests.
    pub(crate) expect: Expectation,
}

impl Patch {
    /// Reads a patch: its header, an empty line and a diff of the sources of solutions.
    fn parse(folder: &str, path: &Path, mut text: String) -> Result<Self> {
        let is_extension = text.starts_with(EXTENDS);
        if is_extension {
            text = with_base(path, &text)?;
        }
        let name = format!("{folder}/{}", path.file_stem().unwrap_or_default().to_string_lossy());
        let expect = Expectation::parse(&name, &text)?;
        let patch = Patch { name, path: path.to_owned(), text, is_extension, expect };
        check_diff_paths(patch.bug(), patch.text.split_once("\n\n").map_or("", |(_, diff)| diff))?;
        Ok(patch)
    }

    /// Returns the seeded bug, if the patch is one.
    pub(crate) fn bug(&self) -> Option<&Bug> {
        if let Expectation::Caught(bug) = &self.expect { Some(bug) } else { None }
    }

    /// Returns the test binary and the report cases, if the header has `Facts:` lines.
    pub(crate) fn report_cases(&self) -> Option<(&str, &ReportCases)> {
        match &self.expect {
            Expectation::AsLabelled { tests, cases: Some(cases), .. } => {
                Some((&tests[0].binary, cases))
            }
            _ => None,
        }
    }

    /// Returns the test binary and the plans, if the header has `Plan:` lines.
    pub(crate) fn plans(&self) -> Option<(&str, &[Plan])> {
        match &self.expect {
            Expectation::AsLabelled { tests, plans, .. } if !plans.is_empty() => {
                Some((&tests[0].binary, plans))
            }
            _ => None,
        }
    }

    fn folder(&self) -> &str {
        self.name.split('/').next().unwrap_or_default()
    }

    pub(crate) fn header(&self) -> &str {
        self.text.split_once("\n\n").map_or("", |(header, _)| header)
    }
}

/// Removes the line `Extends: NAME`, and puts the diff of that patch before this patch's own.
fn with_base(path: &Path, text: &str) -> Result<String> {
    let (first_line, rest) = text.split_once('\n').unwrap_or((text, ""));
    let name = first_line.trim_start_matches(EXTENDS);
    let base = path.with_file_name(format!("../{name}.patch"));
    let base = std::fs::read_to_string(&base).with_context(|| error_context("read", &base))?;
    let (_, base_diff) = base.split_once("\n\n").unwrap_or_default();
    Ok(rest.replacen("\n\n", &format!("\n\n{base_diff}"), 1))
}

/// Checks that a diff changes only sources: of the bug's package, or else of plain solutions.
fn check_diff_paths(bug: Option<&Bug>, diff: &str) -> Result<()> {
    let files: Vec<&str> =
        diff.lines().filter_map(|line| line.strip_prefix("diff --git ")).collect();
    if files.is_empty() || !diff.starts_with("diff --git ") {
        bail!("no `diff --git` follows the header");
    }
    let package = bug.map_or("course/plain/*", |bug| &bug.package);
    let sources = format!("/{package}/src/");
    let is_source = |files: &str| {
        if bug.is_none() {
            return files.starts_with("a/course/plain/") && files.contains("/src/");
        }
        if let Some(lab) = package.strip_prefix(PLAIN_SOLUTION_PREFIX) {
            return files.starts_with(&format!("a/course/plain/{lab}/src/"));
        }
        files.split_once(&sources).is_some_and(|(folder, _)| {
            let of_year = folder.strip_prefix("a/");
            folder == "a" || of_year.is_some_and(|folder| FOLDERS_OF_YEARS.contains(&folder))
        })
    };
    match files.iter().find(|files| !is_source(files)) {
        Some(files) => bail!("`diff --git {files}` is outside {package}/src"),
        None => Ok(()),
    }
}

/// Reads the whole catalogue of a workspace, in the order of the names.
pub(crate) fn read(root: &Path) -> Result<Vec<Patch>> {
    let mut patches = Vec::new();
    for folder in sorted_entries(&root.join(FOLDER))? {
        // The folder may also contain a file that explains the catalogue.
        for path in if folder.is_dir() { sorted_entries(&folder)? } else { Vec::new() } {
            if path.extension().is_none_or(|extension| extension != "patch") {
                continue;
            }
            let text = std::fs::read_to_string(&path);
            let text = text.with_context(|| error_context("read", &path))?;
            let folder = folder.file_name().unwrap_or_default().to_string_lossy();
            let shown = || printing::escaped_name(path.trim_prefix(root));
            patches
                .push(Patch::parse(&folder, &path, text).with_context(|| format!("{}", shown()))?);
        }
    }
    if patches.is_empty() {
        bail!("{} has no patch", printing::escaped_name(&root.join(FOLDER)));
    }
    Ok(patches)
}

pub(crate) fn bugs(patches: &[Patch]) -> Vec<Bug> {
    patches.iter().filter_map(Patch::bug).cloned().collect()
}

pub(crate) fn sorted_entries(folder: &Path) -> Result<Vec<PathBuf>> {
    let entries = std::fs::read_dir(folder).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let entries = entries.with_context(|| error_context("read", folder))?;
    let mut paths: Vec<PathBuf> = entries.iter().map(std::fs::DirEntry::path).collect();
    paths.sort();
    Ok(paths)
}

/// Returns the patches that the names select, or all patches if there are no names.
pub(crate) fn select(patches: &[Patch], names: &[String]) -> Result<Vec<Patch>> {
    let is = |patch: &Patch, name: &str| {
        let short = patch.name.split_once('/').map_or("", |(_, short)| short);
        [patch.folder(), &*patch.name, short].contains(&name)
    };
    if let Some(unknown) = names.iter().find(|name| !patches.iter().any(|patch| is(patch, name))) {
        bail!("no bug is called `{unknown}`; {}", suggest_names(patches, unknown));
    }
    let chosen = |patch: &&Patch| names.is_empty() || names.iter().any(|name| is(patch, name));
    Ok(patches.iter().filter(chosen).cloned().collect())
}

/// Returns the names that look most like an unknown name.
fn suggest_names(patches: &[Patch], unknown: &str) -> String {
    let mut names: Vec<&str> = patches.iter().flat_map(|it| [it.folder(), &*it.name]).collect();
    names.sort_by_key(|name| {
        let short = name.rsplit('/').next().unwrap_or(name);
        strsim::damerau_levenshtein(name, unknown).min(strsim::damerau_levenshtein(short, unknown))
    });
    names.dedup();
    names.truncate(MAX_SUGGESTIONS);
    format!("the nearest names: {}", names.join(", "))
}

/// Shuffles the bugs, so that their order says nothing about them. The same `salt` always
/// gives the same order.
pub(crate) fn shuffle(bugs: &mut [Bug], salt: &str) {
    bugs.sort_by_key(|bug| {
        // Use FNV-1a, because std's hashes, and thus the order, may change between releases.
        let bytes = salt.bytes().chain(bug.name.bytes());
        bytes.fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
        })
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADER: &str = "Title: a restarted server forgets its vote\nBreaks: Election Safety\n\
                          Source: section 5.2\nMistake: a student\nKind: safety";
    const UNKNOWN_CASE: &str = "Facts: a in t: b\nLeak: l\nSecond: s\nIncomplete: a+leak b\n";
    const DIFF: &str = "diff --git a/raft/src/a.rs b/raft/src/a.rs\n--- a/raft/src/a.rs\n";

    fn parse(text: &str) -> Result<Patch> {
        Patch::parse("raft", Path::new("course/bugs/raft/forgets-vote.patch"), text.to_owned())
    }

    #[test]
    fn a_patch_has_a_header_and_changes_one_package() {
        let patch = parse(&format!("{HEADER}\n\n{DIFF}")).unwrap();
        let bug = patch.bug().unwrap();
        assert_eq!((&*bug.name, &*bug.guarantee), ("raft/forgets-vote", "Election Safety"));
        assert_eq!((bug.kind, patch.header()), (BugKind::Safety, HEADER));
        let error = |text: &str| parse(text).unwrap_err().to_string();
        assert_eq!(error(DIFF), "no empty line after the header");
        let lacks = error(&format!("{}\n\n{DIFF}", HEADER.replace("Source", "Sauce")));
        assert_eq!(lacks, "the header lacks the line `Source: ...`");
        let kind = error(&format!("{HEADER}ty\n\n{DIFF}"));
        assert_eq!(kind, "`Kind:` is not safety, liveness or cost");
        assert_eq!(
            error(&format!("{HEADER}\nX: y\n\n{DIFF}")),
            "unexpected line `X: y` after `Kind:`"
        );
        let with_cause = parse(&format!("{HEADER}\nCause: votes\n\n{DIFF}")).unwrap();
        assert_eq!(bug.cause, None);
        assert_eq!(with_cause.bug().unwrap().cause.as_deref(), Some("votes"));
        let cause = error(&format!("{HEADER}\nCause: vote\n\n{DIFF}"));
        assert!(cause.starts_with("`Cause:` is not one of acceptors, "), "{cause}");
        assert_eq!(error(&format!("{HEADER}\n\n")), "no `diff --git` follows the header");
        let of_year =
            parse(&format!("{HEADER}\n\n{}", DIFF.replace("raft/", "editions/y2025/raft/")));
        assert!(of_year.is_ok());
        let outside = error(&format!("{HEADER}\n\n{}", DIFF.replace("src", "tests")));
        assert!(outside.ends_with(" is outside raft/src"), "{outside}");
    }

    #[test]
    fn invalid_expect_headers_give_specific_errors() {
        let diff = DIFF.replace("/raft/", "/course/plain/raft/");
        let split = format!("{diff}+  split!(state, breaks \"a\");\n");
        let unlabelled = split.replace("breaks", "brakes");
        for (expect, more, diff, error) in [
            ("wins", "", &*diff, "`Expect:` is not caught, passes, "),
            ("passes", "", DIFF, " is outside course/plain/*/src"),
            ("passes", "Report: a\n", &diff, "unexpected line `Report: a` after `Tests:`"),
            ("fails with processes", "", &diff, "the header lacks the line `Report: ...`"),
            ("as labelled", "", &diff, "the patch adds no line `split!(...)`"),
            ("as labelled", "", &unlabelled, "lacks a name or the label"),
            ("as labelled", "Missed: a b\n", &split, "`Missed:` names b, which is not a split"),
            ("as labelled", "Needs views: a b\n", &split, "names b, which is not a bug"),
            ("as labelled", "Caught: a\n", &split, "the form is `BUG in TEST`"),
            ("as labelled", "Caught: a in t\nCaught: a in u\n", &split, "a has a test already"),
            ("as labelled", "Plan: a\n", &split, "the form is `CHAPTER with PREFIX`"),
            ("as labelled", "Plan: a with b\nStep: x passes t\n", &split, "the form is `NUMBER "),
            ("as labelled", "Plan: a with b\nStep: 1 1 exempt: c\n", &split, "1 is repeated"),
            ("as labelled", "Facts: a: b\n", &split, "the form is `BUG in TEST: "),
            ("as labelled", "Facts: a in t: b;\n", &split, "a fact or a part of it is empty"),
            ("as labelled", "Facts: a in t: b\n", &split, "lacks the line `Leak: ...`"),
            ("as labelled", "Facts: a in t: b\nFacts: a in u: c\n", &split, "a has facts twice"),
            ("as labelled", UNKNOWN_CASE, &split, "`Incomplete:` names b, which has no facts"),
        ] {
            let text = format!("Expect: {expect}\nVaries: a\nTests: raft\n{more}\n{diff}");
            let message = format!("{:#}", parse(&text).unwrap_err());
            assert!(message.contains(error), "{message}");
        }
    }

    #[test]
    fn every_bug_of_the_catalogue_has_a_cause() {
        for bug in bugs(&read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")).unwrap()) {
            assert!(bug.cause.is_some(), "{} lacks the line `Cause: ...`", bug.name);
        }
    }

    #[test]
    fn names_select_packages_and_single_bugs() {
        let patch = |name: &str| {
            let text = format!("{HEADER}\n\n{DIFF}");
            let expect = Expectation::parse(name, &text).unwrap();
            Patch { name: name.to_owned(), path: PathBuf::new(), text, is_extension: false, expect }
        };
        let patches = ["kvraft/stale", "raft/forgets-vote", "raft/slow"].map(patch);
        let mut bugs = bugs(&patches);
        let selected = |names: &[&str]| -> Result<Vec<String>> {
            let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
            Ok(select(&patches, &names)?.into_iter().map(|bug| bug.name).collect())
        };
        assert_eq!(selected(&[]).unwrap().len(), 3);
        assert_eq!(selected(&["raft"]).unwrap(), ["raft/forgets-vote", "raft/slow"]);
        assert_eq!(selected(&["slow", "raft/slow"]).unwrap(), ["raft/slow"]);
        let error = selected(&["forget-vote"]).unwrap_err().to_string();
        let expected = "no bug is called `forget-vote`; the nearest names: raft/forgets-vote, ";
        assert!(error.starts_with(expected), "{error}");
        shuffle(&mut bugs, "a");
        let first = bugs.clone();
        bugs.reverse();
        shuffle(&mut bugs, "a");
        assert_eq!(bugs, first);
    }
}
