//! Saves files, and then replaces or removes them.
//!
//! Every file is saved, whether or not it seems edited. So a wrong decision about a file cannot
//! lose a student's work.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use super::policy::Policy;
use super::{COMMIT_COMMANDS, STATE_DIR, list, state_dir};
use crate::files::item::Item;
use crate::files::{checkout, failed, links};
use crate::workspace::record;

/// A file to write or remove.
pub(super) struct Change {
    pub(super) path: PathBuf,
    /// The contents on which the decision rests.
    pub(super) old: Option<Vec<u8>>,
    pub(super) new: Option<Item>,
}

/// Returns the exact contents of a file, or `None` if there is no file at this path.
pub(super) fn read(path: &Path) -> Result<Option<Vec<u8>>, String> {
    if !path.is_file() {
        return Ok(None);
    }
    fs::read(path).map(Some).map_err(|error| failed("read", path, &error))
}

/// Returns an error if a change needs the place of something else, or goes through a forbidden link.
pub(super) fn check_paths(
    workspace: &Path,
    changes: &[Change],
    policy: &Policy,
) -> Result<(), String> {
    let removals = changes.iter().filter(|change| change.new.is_none());
    let removed = BTreeSet::from_iter(removals.map(|change| workspace.join(&change.path)));
    let ignore_file = state_dir::ignore_file();
    for file in changes.iter().map(|change| &change.path).chain([&ignore_file]) {
        for path in file.ancestors().filter(|path| !path.is_empty()) {
            let full = workspace.join(path);
            let Ok(mut found) = full.symlink_metadata() else { continue };
            if policy.follows_links {
                found = full.metadata().unwrap_or(found);
            }
            let fits = if path == file { found.is_file() } else { found.is_dir() };
            if found.is_symlink() {
                let name = printing::escaped_name(path);
                return Err(format!(
                    "{name} is a link, and an update does not write through links: replace it \
                     with a copy, and run this again"
                ));
            } else if !fits && !disappears(&full, &removed) {
                return Err((policy.in_the_way)(&list([path])));
            }
        }
    }
    Ok(())
}

/// Returns whether a path is free after these files are removed, with the folders that they empty.
fn disappears(path: &Path, removed: &BTreeSet<PathBuf>) -> bool {
    let Ok(entries) = fs::read_dir(path) else { return removed.contains(path) };
    let entries = Vec::from_iter(entries.flatten().map(|entry| entry.path()));
    !entries.is_empty() && entries.iter().all(|it| !it.is_symlink() && disappears(it, removed))
}

/// Saves the files, and makes the changes. Returns a sentence for the user, unless there are none.
pub(super) fn save_and_apply(
    workspace: &Path,
    changes: &mut [Change],
) -> Result<Option<String>, String> {
    let saved = save(workspace, changes)?;
    let saved = saved.map(|folder| format!(" The earlier files are in {}.", list([folder])));
    let saved = saved.unwrap_or_default();
    apply(workspace, changes)
        .map_err(|error| format!("{error}. The update is incomplete: run it again.{saved}"))?;
    let files = match changes.len() {
        0 => return Ok(None),
        1 => "1 file".to_owned(),
        count => format!("{count} files"),
    };
    Ok(Some(format!("Updated {files}: now run {COMMIT_COMMANDS} in the workspace.{saved}")))
}

/// Copies the files that will change into a new folder, and returns it if there are any.
fn save(workspace: &Path, changes: &[Change]) -> Result<Option<PathBuf>, String> {
    if changes.iter().all(|change| change.old.is_none()) {
        return Ok(None);
    }
    state_dir::create(workspace)?;
    let mut names = (1_u32..).map(|number| Path::new(STATE_DIR).join(number.to_string()));
    let name = names.find(|name| workspace.join(name).symlink_metadata().is_err());
    let name = name.expect("a folder has fewer entries");
    let folder = workspace.join(&name);
    fs::create_dir(&folder).map_err(|error| failed("create", &folder, &error))?;
    for Change { path, old, .. } in changes {
        if let Some(old) = old {
            checkout::write(&folder.join(path), old, checkout::is_script(old))?;
        }
    }
    Ok(Some(name))
}

/// Makes the changes. Removals come first, because a new folder may need the path of an old file.
///
/// The order of the paths puts a merged `README.md` before its original in `kit`. In the other
/// order, the repetition of an interrupted update would find no new text to merge.
fn apply(workspace: &Path, changes: &mut [Change]) -> Result<(), String> {
    changes.sort_by_key(|change| (change.path == Path::new(record::NAME), change.new.is_some()));
    for Change { path, old, new } in changes {
        let full = workspace.join(&path);
        // An editor may have saved the file after it was copied.
        if read(&full)? != *old {
            return Err(format!("{} has changed meanwhile", links::to_slash(path)));
        }
        match new {
            // The student's settings may be a link to a file that several workspaces share.
            Some(item) if item.is_students && full.is_symlink() => {
                checkout::write(&full.canonicalize().unwrap_or(full), &item.contents, false)?;
            }
            Some(item) => item.write(workspace)?,
            None => checkout::remove_and_prune(workspace, path)?,
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_an_editor_saves_meanwhile_stays() {
        let workspace = tempfile::tempdir().unwrap();
        let file = workspace.path().join("raft.rs");
        fs::write(&file, "mine").unwrap();
        let change = Change { path: "raft.rs".into(), old: Some("skeleton".into()), new: None };
        let error = apply(workspace.path(), &mut [change]).unwrap_err();
        assert_eq!(error, "raft.rs has changed meanwhile");
        assert_eq!(fs::read_to_string(file).unwrap(), "mine");
    }
}
