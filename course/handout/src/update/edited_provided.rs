//! Finds the edits of provided files, for a policy that refuses them. What an editor or Cargo does
//! to a file by itself is no edit.

use std::path::{Path, PathBuf};

use super::root_manifest;
use crate::files::item::Item;
use crate::files::originals::{README, ROOT_MANIFEST};
use crate::files::{checkout, git};
use crate::workspace::record::{Record, hash_files};

/// Returns an error if a provided file has an edit that the `latest` files would overwrite.
pub(super) fn refuse(folder: &Path, record: &Record, latest: &[Item]) -> Result<(), String> {
    let changed = record.changed(folder, latest)?;
    // Without this file, the update would not know the workspace's features.
    if changed.iter().any(|path| path == Path::new(ROOT_MANIFEST)) {
        let hint = match root_manifest::original(folder, record)? {
            Some(_) => "",
            None => "; if `cargo remove` has changed it, copy it from your download",
        };
        return Err(format!(
            "{ROOT_MANIFEST} belongs to the kit, but was changed: undo your edits other than \
             further members, and repeat them after the update{hint}"
        ));
    }
    if !changed.is_empty() {
        let names = Vec::from_iter(changed.iter().map(printing::escaped_name)).join(", ");
        return Err(match changed.len() {
            1 => format!(
                "{names} belongs to the kit, but was changed: move it out of the workspace, \
                 and run this again"
            ),
            count => format!(
                "{count} files of the kit were changed; move them out of the workspace, and \
                 run this again: {names}"
            ),
        });
    }
    Ok(())
}

impl Record {
    /// Returns the kit's files that differ from the recorded ones, except the README.
    fn differing(&self, folder: &Path) -> Result<Vec<PathBuf>, String> {
        let present = self.kit_files().filter(|path| folder.join(path).is_file()).cloned();
        let mut differing = Vec::new();
        for (path, hash) in hash_files(folder, Some(self), present.collect())? {
            if Some(&*hash) != self.hash_of_kit_file(&path) && path != Path::new(README) {
                differing.push(path);
            }
        }
        Ok(differing)
    }

    /// Returns the kit's files that were modified in more than their whitespace, except the README.
    /// Files that an interrupted update has already replaced count as unchanged, so that the user
    /// can retry.
    pub fn changed(&self, folder: &Path, new: &[Item]) -> Result<Vec<PathBuf>, String> {
        let mut changed = Vec::new();
        for path in self.differing(folder)? {
            let original = self.hash_of_kit_file(&path).unwrap_or_default();
            let own = checkout::read(&folder.join(&path))?;
            let is_same = |text: &[u8]| {
                checkout::without_whitespace(text) == checkout::without_whitespace(&own)
            };
            let is_unedited = new.iter().any(|item| item.path == path && is_same(&item.contents))
                || git::run(folder, ["cat-file", "blob", original], "")
                    .is_ok_and(|it| is_same(&it))
                // The history of a download may lack the original, so only its hash is known.
                || git::has_hash(folder, &checkout::without_trailing_whitespace(&own), original)?
                || path == Path::new(ROOT_MANIFEST)
                    && root_manifest::is_unedited(folder, self, new)?;
            if !is_unedited {
                changed.push(path);
            }
        }
        Ok(changed)
    }
}
