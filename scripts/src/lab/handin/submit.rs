//! `lab submit`: checks that a student's code compiles for the grader, and writes the archive.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, Error, Result, anyhow, bail};
use catalog::course::{Lab, Part};
use handout::contents::{Handout, Item, LOCK};
use handout::record::{self, Record};
use handout::{checkout, facades, originals};
use toolbox::files::error_context;
use toolbox::{cargo, root, stdout};

use super::submission::Submission;
use super::{archive, letter_case, restrictions};

/// What follows the part or the lab in the name of an archive.
const ARCHIVE_SUFFIX: &str = "-handin";

/// Runs `lab submit`.
pub(crate) fn run(name: &str) -> Result<()> {
    let root = root::find()?.folder;
    let record = Record::read(&root).map_err(Error::msg)?;
    let handout = record.handout().map_err(Error::msg)?;
    let (title, graded) = resolve_labs(&handout, name)?;
    let path = root.join(format!("{title}{ARCHIVE_SUFFIX}.zip"));
    let shown = printing::escaped_name(&path);
    let labs = pack(&root, &record, &handout, &graded, &path).inspect_err(|_| {
        if path.exists() {
            printing::error_line!("warning: {shown} still has your earlier code");
        }
    })?;
    warn_of_statics(&root, &handout, &graded, name)?;
    stdout::print(format!("hand in {shown}: it has your code of {}\n", labs.join(", ")))
}

/// Names each static for which the grader runs more tests with processes, and their command.
fn warn_of_statics(root: &Path, handout: &Handout, graded: &[&Lab], name: &str) -> Result<()> {
    let code = Submission::open(root)?;
    for lab in graded.iter().filter(|lab| lab.has_processes) {
        let mut parts = Vec::from_iter(handout.edition.parts_of(lab).map(Part::filter));
        if let Some(&named) = parts.iter().find(|part| part.eq_ignore_ascii_case(name)) {
            parts = vec![named];
        }
        parts.dedup();
        let used =
            handout.labs.iter().filter(|it| *it == lab || lab.builds_on.contains(&it.package));
        for found in used.filter_map(|it| code.static_with_state(&handout.edition.package(it))) {
            let text = format!(
                "warning: the static {} could keep state across a crash, so the grader also starts \
                 each server as a process. Check that these tests pass:",
                printing::escaped(&found)
            );
            printing::to_stderr(printing::wrap(&text, printing::columns()));
            printing::error_line!("  scripts/dstest --processes -p 4 -n 1 {}", parts.join(" "));
        }
    }
    Ok(())
}

/// Returns whether this is a name from `lab submit`, possibly with a browser's copy suffix.
pub fn is_default_archive_name(stem: &str) -> bool {
    let Some((title, copy)) = stem.split_once(ARCHIVE_SUFFIX) else { return false };
    let is_part = title.strip_prefix("lab").is_some_and(|tag| tag.len() <= 2);
    let is_lab = catalog::course::COURSE.editions.iter().any(|year| year.lab(title).is_ok());
    let copy = copy.trim_matches([' ', '-', '_', '(', ')']);
    (is_part || is_lab) && copy.len() <= 2 && copy.bytes().all(|byte| byte.is_ascii_digit())
}

/// Checks the code of the graded labs, and writes the archive. Returns the packages in it.
fn pack(
    root: &Path,
    record: &Record,
    handout: &Handout,
    graded: &[&Lab],
    path: &Path,
) -> Result<Vec<String>> {
    let is_needed =
        |lab: &&&Lab| graded.iter().any(|own| own == *lab || own.builds_on.contains(&lab.package));
    let package = |lab: &&Lab| handout.edition.package(lab);
    let needed: Vec<String> = handout.labs.iter().filter(is_needed).map(package).collect();
    let mut code = Submission::open(root).map_err(|error| anyhow!("this workspace {error:#}"))?;
    code.files.retain(|path, _| needed.iter().any(|lab| path.starts_with(lab)));
    code.left_out.retain(|path, _| needed.iter().any(|lab| path.starts_with(lab)));
    if let Some(lab) = needed.iter().find(|lab| !code.labs.contains(*lab)) {
        bail!("{lab}/src is missing");
    }
    if let Some(mismatch) = needed.iter().find_map(|lab| letter_case::mismatch(&code.files, lab)) {
        bail!("no archive is written: for the grader, {mismatch}");
    }
    let forbidden = needed.iter().flat_map(|lab| restrictions::forbidden_crates(root, &code, lab));
    let forbidden = Vec::from_iter(forbidden);
    if !forbidden.is_empty() {
        bail!("no archive is written: {}", forbidden.join("; "));
    }
    let changed = record.changed(root, &[]).map_err(Error::msg)?;
    let changed = changed.first().map(|path| {
        format!("the grader does not use your changes of {}", printing::escaped_name(path))
    });
    let bypassed = needed.iter().flat_map(|lab| facades::bypassed(root, lab));
    for warning in code.warning().into_iter().chain(changed).chain(bypassed) {
        printing::error_line!("warning: {warning}");
    }

    printing::error_line!("checking that your code compiles for the grader");
    let items = grader_files(root, record, handout)?;
    let build_dir = cargo::build_dirs(root)?.target_directory.join("submit");
    restrictions::write_workspace(&build_dir.join("labs"), &items, &code, &needed)?;
    for lab in graded.iter().map(package) {
        let is_first = !build_dir.join("target").exists();
        let note = if is_first { "; the first time takes a minute" } else { "" };
        printing::error_line!("waiting for `cargo check` of {lab} and its tests{note}");
        check_compiles(&build_dir, &items, &lab)?;
    }

    let mut files: Vec<Item> =
        code.files.into_iter().map(|(path, text)| item(path, text)).collect();
    files.push(item(record::NAME.into(), read(&root.join(record::NAME))?));
    checkout::write(path, &archive::zip(&files), false).map_err(Error::msg)?;
    Ok(needed)
}

/// Resolves a part or lab name into the archive's name prefix and the labs to pack.
fn resolve_labs(handout: &Handout, name: &str) -> Result<(String, Vec<&'static Lab>)> {
    let lower = name.to_ascii_lowercase();
    let tag = lower.trim_prefix("lab");
    let is_it = |part: &Part| {
        [part.tag, part.filter(), &part.tag[..1]].iter().any(|is| is.eq_ignore_ascii_case(tag))
    };
    let mut labs = handout.labs.clone();
    labs.retain(|lab| handout.edition.parts_of(lab).any(is_it));
    if !labs.is_empty() {
        return Ok((format!("lab{tag}"), labs));
    }
    let lab = handout.edition.lab(name).ok().filter(|lab| handout.labs.contains(lab));
    lab.map(|lab| (lower.clone(), vec![lab])).with_context(|| {
        let mut parts: Vec<_> = handout.parts().map(Part::filter).collect();
        parts.dedup();
        let name = printing::escaped(name);
        format!("this workspace has no part `{name}`: choose from {}", parts.join(", "))
    })
}

/// Returns the files with which the grader builds, as far as the workspace has them.
fn grader_files(root: &Path, record: &Record, handout: &Handout) -> Result<Vec<Item>> {
    let mut items = Vec::new();
    for path in record.kit_files().chain([&LOCK.into()]).filter(|path| root.join(path).exists()) {
        items.push(item(path.clone(), read(&root.join(path))?));
        // The tests name a module of the student's, which is not handed in.
        if path.ends_with("main.rs") && path.iter().nth(1) == Some("tests".as_ref()) {
            items.push(item(path.with_file_name("mine.rs"), Vec::new()));
        }
    }
    for lab in handout.labs.iter().map(|lab| handout.edition.package(lab)) {
        let manifest = read(&root.join(originals::of_manifest(&lab)))?;
        items.push(item(Path::new(&lab).join("Cargo.toml"), manifest));
        // This stands for the skeleton of a lab that is not handed in.
        items.push(Item {
            is_students: true,
            ..item(Path::new(&lab).join("src/lib.rs"), Vec::new())
        });
    }
    Ok(items)
}

/// Checks a lab and its tests. The copy has its own target folder: Cargo would mistake its packages
/// for those of the workspace.
fn check_compiles(build_dir: &Path, items: &[Item], lab: &str) -> Result<()> {
    let mut cargo = cargo::command("check");
    cargo.arg("--manifest-path").arg(build_dir.join("labs/Cargo.toml"));
    cargo::set_target_dir(&mut cargo, &build_dir.join("target"));
    cargo.args(["-p", lab, "--test", "*"]);
    let done = cargo.args(["--quiet", "--color=never"]).stdin(Stdio::null()).output();
    let done = done.context("cannot start Cargo")?;
    if done.status.success() {
        return Ok(());
    }
    let messages = String::from_utf8_lossy(&done.stderr);
    printing::to_stderr(messages.as_bytes());
    Err(anyhow!(
        "no archive is written: for the grader, {}",
        restrictions::error_headline(items, lab, &messages)
    ))
}

fn item(path: PathBuf, contents: Vec<u8>) -> Item {
    Item { path, contents, is_students: false, is_program: false }
}

fn read(path: &Path) -> Result<Vec<u8>> {
    fs::read(path).with_context(|| error_context("read", path))
}

#[cfg(test)]
mod tests {
    use super::*;
    use catalog::edition::Edition;

    #[test]
    fn part_and_lab_names_resolve_to_packages() {
        let edition = Edition::of(2024).unwrap();
        let handout = Handout { edition, labs: edition.choose(&[]).unwrap(), solved: Vec::new() };
        let labs = |name| {
            let (title, labs) = resolve_labs(&handout, name)?;
            anyhow::Ok(labs.iter().fold(title, |text, lab| text + " " + lab.package))
        };
        for (name, expected) in [
            ("3A", "lab3a raft"),
            ("lab3a", "lab3a raft"),
            ("1", "lab1 mapreduce"),
            ("5A", "lab5a shardctrler shardkv"),
            ("kvraft", "kvraft kvraft"),
        ] {
            assert_eq!(labs(name).unwrap(), expected);
        }
        assert!(
            labs("2A").unwrap_err().to_string().contains("no part `2A`: choose from MR, 2, 3A, ")
        );
    }
}
