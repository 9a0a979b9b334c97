//! The folder `kit/originals` of a workspace: files that people may edit, as the kit has them.
//!
//! An update needs the README to merge an instructor's edits. `lab submit` needs the manifests of
//! the labs, because the grader builds with these.

use std::path::{Path, PathBuf};
use std::{env, fs, process};

use crate::contents::Item;
use crate::record::Record;
use crate::{checkout, failed, git};

/// The front page of a workspace.
pub(crate) const README: &str = "README.md";

/// Its original. The name keeps tools from taking it for a page with broken links.
pub(crate) const OF_README: &str = "kit/originals/README.txt";

/// The README after an update.
pub(crate) struct Readme {
    pub(crate) item: Item,
    /// A line for the user, or nothing.
    pub(crate) note: String,
}

/// Returns the path of the original of a lab's manifest.
pub fn of_manifest(package: &str) -> PathBuf {
    format!("kit/originals/{package}.toml").into()
}

/// Returns the originals for the files of a workspace.
pub(crate) fn of(items: &[Item]) -> Vec<Item> {
    let original = |item: &Item| {
        let path = match item.path.parent()?.to_str()? {
            "" if item.path == Path::new(README) => OF_README.into(),
            lab if item.is_students && item.path.ends_with("Cargo.toml") => of_manifest(lab),
            _ => return None,
        };
        Some(Item { path, is_students: false, ..item.clone() })
    };
    items.iter().filter_map(original).collect()
}

/// Returns the new README with the edits that the old one has. If both have changed a line, the
/// edit wins.
pub(crate) fn merged_readme(folder: &Path, old: &Record, new: &[Item]) -> Result<Readme, String> {
    let new = new.iter().find(|item| item.path == Path::new(README)).expect("there is a README");
    let readme = |contents, note| Ok(Readme { item: Item { contents, ..new.clone() }, note });
    if !folder.join(README).exists() || new.is_in(folder) {
        return readme(new.contents.clone(), String::new());
    }
    let own = checkout::read(&folder.join(README))?;
    // An older workspace has no originals, but its history may have the text.
    let hash = old.hash_of_kit_file(README.as_ref()).unwrap_or_default();
    let base = checkout::read(&folder.join(OF_README))
        .or_else(|_| git::run(folder, ["cat-file", "blob", hash], ""));
    if base.as_ref() == Ok(&own) || git::hash(folder, &own)? == hash {
        return readme(new.contents.clone(), String::new());
    }
    let note =
        format!("{README} keeps your edits, but lacks some of the new text: see {OF_README}\n");
    let Ok(base) = base else { return readme(own, note) };
    let scratch = env::temp_dir().join(format!("handout-{}-merge", process::id()));
    fs::create_dir(&scratch).map_err(|error| failed("create", &scratch, &error))?;
    let merge = |options: &[&str]| {
        for (name, text) in [("own", &own), ("base", &base), ("new", &new.contents)] {
            checkout::write(&scratch.join(name), text, false)?;
        }
        git::run(&scratch, [&["merge-file", "-p"], options, &["own", "base", "new"]].concat(), "")
    };
    let merged = match merge(&[]) {
        Ok(text) => readme(text, String::new()),
        Err(_) => merge(&["--ours"]).and_then(|text| readme(text, note)),
    };
    // An error only leaves a small temporary folder.
    let _ = fs::remove_dir_all(&scratch);
    merged
}
