//! Merges an instructor's edits of a workspace's README into the updated README.

use std::path::Path;

use crate::files::item::Item;
use crate::files::originals::{README, README_ORIGINAL};
use crate::files::{checkout, git};
use crate::workspace::record::Record;

pub(crate) struct MergedReadme {
    pub(crate) item: Item,
    pub(crate) lacks_new_text: bool,
}

/// Returns the `new` README with the edits of the workspace's `own`. In a conflict, the edit wins.
pub(crate) fn merge(
    folder: &Path,
    old: &Record,
    own: &[u8],
    new: &Item,
) -> Result<MergedReadme, String> {
    let readme = |contents, lacks_new_text| {
        Ok(MergedReadme { item: Item { contents, ..new.clone() }, lacks_new_text })
    };
    let own = checkout::with_lf(own);
    // An older workspace has no originals, but its history may have the text.
    let hash = old.hash_of_kit_file(README.as_ref()).unwrap_or_default();
    let base = checkout::read(&folder.join(README_ORIGINAL))
        .or_else(|_| git::run(folder, ["cat-file", "blob", hash], ""));
    if own == new.contents || base.as_ref() == Ok(&own) || git::has_hash(folder, &own, hash)? {
        return readme(new.contents.clone(), false);
    }
    let Ok(base) = base else { return readme(own, true) };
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
            Ok(text) => readme(text, false),
            Err(_) => merge(&["--ours"]).and_then(|text| readme(text, true)),
        }
    })
}
