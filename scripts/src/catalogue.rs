//! The catalogue: a patch for each planted bug, in `course/bugs/<package>/<name>.patch`.

pub(crate) mod cause;

use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use handout::course::FOLDERS_OF_YEARS;

use crate::files::cannot;
use crate::runner::workspace::PLAIN;

/// The folder of the catalogue in the workspace.
pub(crate) const FOLDER: &str = "course/bugs";

/// The number of names that the error for an unknown name suggests.
const SUGGESTED: usize = 3;

/// A planted bug.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Bug {
    /// The package that contains the bug.
    pub(crate) package: String,
    /// Package and file name: `raft/forgets-vote`.
    pub(crate) name: String,
    /// The patch.
    pub(crate) path: PathBuf,
    /// The text of the patch, with its header.
    pub(crate) text: String,
    /// The promise that the bug breaks.
    pub(crate) breaks: String,
    /// What kind of promise this is.
    pub(crate) kind: Kind,
    /// The only cause that a failure report may name. Without it, a report may name any.
    pub(crate) cause: Option<String>,
}

/// The kind of promise that a bug breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Something wrong happens.
    Safety,
    /// Something that must happen never happens.
    Liveness,
    /// Everything happens, but slower.
    Cost,
}

impl Kind {
    const ALL: [Kind; 3] = [Kind::Safety, Kind::Liveness, Kind::Cost];
}

impl fmt::Display for Kind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Kind::Safety => "safety",
            Kind::Liveness => "liveness",
            Kind::Cost => "cost",
        })
    }
}

impl Bug {
    /// Reads a patch: its header, an empty line and a diff of sources of the package.
    fn parse(package: &str, path: &Path, text: String) -> Result<Self> {
        let (header, diff) = text.split_once("\n\n").context("no empty line after the header")?;
        let mut lines = header.lines().peekable();
        let mut field = |name: &str| {
            let value = lines.next().and_then(|line| line.strip_prefix(name)?.strip_prefix(": "));
            let value = value.map(str::trim).filter(|value| !value.is_empty());
            value
                .map(str::to_owned)
                .with_context(|| format!("the header lacks the line `{name}: ...`"))
        };
        let _title = field("Title")?;
        let breaks = field("Breaks")?;
        let (_source, _mistake, kind) = (field("Source")?, field("Mistake")?, field("Kind")?);
        let kind = Kind::ALL.into_iter().find(|known| known.to_string() == kind);
        let kind = kind.context("`Kind:` is not safety, liveness or cost")?;
        let cause = lines.next_if(|line| line.starts_with("Cause: "));
        let cause = cause.map(|line| line["Cause: ".len()..].trim().to_owned());
        if cause.as_deref().is_some_and(|cause| !cause::NAMES.contains(&cause)) {
            bail!("`Cause:` is not one of {}", cause::NAMES.join(", "));
        }
        if let Some(line) = lines.next() {
            bail!("unexpected line `{line}` after `Kind:`");
        }
        check_files(package, diff)?;
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        let (name, path) = (format!("{package}/{stem}"), path.to_owned());
        Ok(Bug { package: package.to_owned(), name, path, text, breaks, kind, cause })
    }

    /// Returns the header of the patch.
    pub(crate) fn header(&self) -> &str {
        self.text.split_once("\n\n").map_or("", |(header, _)| header)
    }
}

/// Checks that a diff changes only sources of a package.
fn check_files(package: &str, diff: &str) -> Result<()> {
    let files: Vec<&str> =
        diff.lines().filter_map(|line| line.strip_prefix("diff --git ")).collect();
    if files.is_empty() || !diff.starts_with("diff --git ") {
        bail!("no `diff --git` follows the header");
    }
    let sources = format!("/{package}/src/");
    let is_source = |files: &str| {
        if let Some(lab) = package.strip_prefix(PLAIN) {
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
pub(crate) fn read(root: &Path) -> Result<Vec<Bug>> {
    let mut bugs = Vec::new();
    for package in entries(&root.join(FOLDER))? {
        // The folder may also contain a file that explains the catalogue.
        for path in if package.is_dir() { entries(&package)? } else { Vec::new() } {
            if path.extension().is_none_or(|extension| extension != "patch") {
                continue;
            }
            let text = std::fs::read_to_string(&path);
            let text = text.with_context(|| cannot("read", &path))?;
            let package = package.file_name().unwrap_or_default().to_string_lossy();
            let shown = || printing::escaped_name(path.strip_prefix(root).unwrap_or(&path));
            bugs.push(Bug::parse(&package, &path, text).with_context(|| format!("{}", shown()))?);
        }
    }
    if bugs.is_empty() {
        bail!("{} has no patch", printing::escaped_name(&root.join(FOLDER)));
    }
    Ok(bugs)
}

/// Returns what a folder contains, sorted by name.
fn entries(folder: &Path) -> Result<Vec<PathBuf>> {
    let entries = std::fs::read_dir(folder).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let entries = entries.with_context(|| cannot("read", folder))?;
    let mut paths: Vec<PathBuf> = entries.iter().map(std::fs::DirEntry::path).collect();
    paths.sort();
    Ok(paths)
}

/// Returns the bugs that the names select, or all bugs if there are no names.
pub(crate) fn select(bugs: &[Bug], names: &[String]) -> Result<Vec<Bug>> {
    let is = |bug: &Bug, name: &str| {
        let short = bug.name.split_once('/').map_or("", |(_, short)| short);
        [&*bug.package, &*bug.name, short].contains(&name)
    };
    if let Some(unknown) = names.iter().find(|name| !bugs.iter().any(|bug| is(bug, name))) {
        bail!("no bug is called `{unknown}`; {}", nearest(bugs, unknown));
    }
    let chosen = |bug: &&Bug| names.is_empty() || names.iter().any(|name| is(bug, name));
    Ok(bugs.iter().filter(chosen).cloned().collect())
}

/// Returns the names that look most like an unknown name.
fn nearest(bugs: &[Bug], unknown: &str) -> String {
    let mut names: Vec<&str> = bugs.iter().flat_map(|bug| [&*bug.package, &*bug.name]).collect();
    names.sort_by_key(|name| {
        let short = name.rsplit('/').next().unwrap_or(name);
        strsim::damerau_levenshtein(name, unknown).min(strsim::damerau_levenshtein(short, unknown))
    });
    names.dedup();
    names.truncate(SUGGESTED);
    format!("the nearest names: {}", names.join(", "))
}

/// Shuffles the bugs, so that their order says nothing about them. The same `salt` always
/// gives the same order.
pub(crate) fn shuffle(bugs: &mut [Bug], salt: &str) {
    bugs.sort_by_key(|bug| {
        // Use FNV-1a, because a new compiler may change std's hashes and thus the
        // order.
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
    const DIFF: &str = "diff --git a/raft/src/a.rs b/raft/src/a.rs\n--- a/raft/src/a.rs\n";

    fn parse(text: &str) -> Result<Bug> {
        Bug::parse("raft", Path::new("course/bugs/raft/forgets-vote.patch"), text.to_owned())
    }

    #[test]
    fn a_patch_has_a_header_and_changes_one_package() {
        let bug = parse(&format!("{HEADER}\n\n{DIFF}")).unwrap();
        assert_eq!((&*bug.name, &*bug.breaks), ("raft/forgets-vote", "Election Safety"));
        assert_eq!((bug.kind, bug.header()), (Kind::Safety, HEADER));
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
        assert_eq!((bug.cause, with_cause.cause.as_deref()), (None, Some("votes")));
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
    fn every_bug_of_the_catalogue_has_a_cause() {
        for bug in read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("..")).unwrap() {
            assert!(bug.cause.is_some(), "{} lacks the line `Cause: ...`", bug.name);
        }
    }

    #[test]
    fn names_select_packages_and_single_bugs() {
        let bug = |name: &str| {
            let package = name.split('/').next().unwrap().to_owned();
            let bug = parse(&format!("{HEADER}\n\n{DIFF}")).unwrap();
            Bug { package, name: name.to_owned(), ..bug }
        };
        let mut bugs = ["kvraft/stale", "raft/forgets-vote", "raft/slow"].map(bug);
        let selected = |names: &[&str]| -> Result<Vec<String>> {
            let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
            Ok(select(&bugs, &names)?.into_iter().map(|bug| bug.name).collect())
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
