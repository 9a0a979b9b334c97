//! Merges an instructor's edits of a workspace's README into the updated README.

use std::path::Path;

use crate::item::Item;
use crate::originals::{README, README_ORIGINAL};
use crate::record::Record;
use crate::{checkout, git};

pub(crate) struct MergedReadme {
    pub(crate) item: Item,
    /// A line for the user, or nothing.
    pub(crate) note: String,
}

/// Returns the new README with the old one's edits. In a conflict, the edit wins.
pub(crate) fn merge(folder: &Path, old: &Record, new: &[Item]) -> Result<MergedReadme, String> {
    let new = new.iter().find(|item| item.path == Path::new(README)).expect("there is a README");
    let readme = |contents, note| Ok(MergedReadme { item: Item { contents, ..new.clone() }, note });
    if !folder.join(README).exists() || new.matches_disk(folder) {
        return readme(new.contents.clone(), String::new());
    }
    let own = checkout::read(&folder.join(README))?;
    // An older workspace has no originals, but its history may have the text.
    let hash = old.hash_of_kit_file(README.as_ref()).unwrap_or_default();
    let base = checkout::read(&folder.join(README_ORIGINAL))
        .or_else(|_| git::run(folder, ["cat-file", "blob", hash], ""));
    if base.as_ref() == Ok(&own) || git::has_hash(folder, &own, hash)? {
        return readme(new.contents.clone(), String::new());
    }
    let note = format!(
        "{README} keeps your edits, but lacks some of the new text: see {README_ORIGINAL}\n"
    );
    let Ok(base) = base else { return readme(own, note) };
    git::with_temp_folder(|scratch| {
        for (name, text) in [("own", &own), ("base", &base), ("new", &new.contents)] {
            checkout::write(&scratch.join(name), text, false)?;
        }
        let merge = |options: &[&str]| {
            git::run(
                scratch,
                [&["merge-file", "-p"], options, &["own", "base", "new"]].concat(),
                "",
            )
        };
        match merge(&[]) {
            Ok(text) => readme(text, String::new()),
            Err(_) => merge(&["--ours"]).and_then(|text| readme(text, note)),
        }
    })
}
