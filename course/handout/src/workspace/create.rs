//! Writes a new workspace into a folder.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::cargo::settings;
use crate::files::{failed, git};
use crate::lab_selection::Handout;
use crate::text::walkthroughs;
use crate::workspace::record::Record;

/// Creates the folder, which must be outside of the kit, and new or empty.
pub(crate) fn create_folder(kit: &Path, folder: &Path) -> Result<PathBuf, String> {
    // The Finder of macOS leaves this file in a folder that it has shown.
    let is_of_finder = |entry: fs::DirEntry| entry.file_name() == ".DS_Store";
    match fs::read_dir(folder).map(|mut entries| entries.all(|it| it.is_ok_and(is_of_finder))) {
        Ok(true) => {}
        Ok(false) => {
            let name = printing::escaped_name(folder).into_owned();
            let other = if Record::exists_in(folder) { ", or use --update" } else { "" };
            return Err(format!("{name} is not empty: choose a new folder{other}"));
        }
        Err(error) if error.kind() == ErrorKind::NotFound => {
            fs::create_dir(folder).map_err(|error| failed("create", folder, &error))?;
        }
        Err(error) => return Err(failed("read", folder, &error)),
    }
    let full = dunce::canonicalize(folder).map_err(|error| failed("read", folder, &error))?;
    if full.starts_with(kit) {
        // The folder is empty. An error is harmless: it only leaves an empty folder.
        let _ = fs::remove_dir(&full);
        return Err(format!(
            "{} is inside this repository: choose a folder outside of it",
            printing::escaped_name(folder)
        ));
    }
    Ok(full)
}

/// Writes all files, and commits them to a new Git repository. Returns a note for the user.
pub(crate) fn write_workspace(
    handout: &Handout,
    kit: &Path,
    folder: &Path,
    has_walkthroughs: bool,
) -> Result<String, String> {
    let (mut items, note) = handout.student_items(kit)?;
    if !has_walkthroughs {
        walkthroughs::remove(&mut items)?;
    }
    items.iter().try_for_each(|item| item.write(folder))?;
    settings::editor_settings(kit)?.write(folder)?;
    prune_lockfile(folder);
    let mut record = Record::new(handout, &items, folder)?;
    record.has_walkthroughs = has_walkthroughs;
    record.write(folder)?;
    git::create(folder, "Start of the labs").map(|()| note)
}

/// Removes the packages of the kit that are not in the workspace from `Cargo.lock`, so
/// that the first build does not change this file. Versions stay as they are.
pub(crate) fn prune_lockfile(folder: &Path) {
    let mut cargo = Command::new("cargo");
    cargo.args(["update", "--workspace", "--offline", "--quiet"]).current_dir(folder);
    // Ignore an error: the first build would then remove these packages.
    let _ = cargo.stdin(Stdio::null()).stderr(Stdio::null()).status();
}
