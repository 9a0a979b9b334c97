//! Handles the oldest workspaces. A lab from before labstd works together with newer ones, because
//! both use the types of labrt.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::files::git;
use crate::update::source::Source;
use crate::workspace::record::{FIRST_COMMIT_MESSAGE, Record};

/// Recovers the skeleton hashes that a legacy record lacks from the workspace's first commit.
/// Skips labs that are already begun: an edited file may not work with a later release's.
pub(crate) fn recover_skeletons(record: &mut Record, folder: &Path) -> Result<(), String> {
    if !record.skeleton_hashes.is_empty() {
        return Ok(());
    }
    let handout = record.handout()?;
    let lab = |path: &Path| handout.lab_at(path).map(|lab| lab.package);
    let mut first = git::first_commit_files(folder, FIRST_COMMIT_MESSAGE);
    first.retain(|(path, _)| {
        !record.has_kit_file(path) && lab(path).is_some_and(|lab| !handout.is_solved(lab))
    });
    record.skeleton_hashes = first.into_iter().collect();
    let unedited = record.unedited_among(folder, record.skeletons())?;
    // An earlier update may have added lines to the manifest.
    let is_edited = |path: &&PathBuf| !unedited.contains(*path) && !path.ends_with("Cargo.toml");
    let begun: Vec<_> = record.skeletons().filter(is_edited).map(|path| lab(path)).collect();
    record.skeleton_hashes.retain(|path, _| !begun.contains(&lab(path)));
    Ok(())
}

/// Returns the labs from before labstd whose solution has files that today's solution lacks. They
/// must stay, because the student's later labs may use these files.
pub(in crate::update) fn old_solutions(record: &Record, source: &Source) -> BTreeSet<String> {
    let mut labs =
        BTreeSet::from_iter(record.pre_labstd_labs.iter().map(|it| record.folder_of(it)));
    labs.retain(|lab| {
        let mut files = record.skeletons().filter(|path| path.starts_with(lab));
        record.is_solved(lab) && files.any(|path| !source.latest.contains_key(path))
    });
    labs
}

/// Returns the packages whose code is still from before labstd, if the labs in `kept` stay.
pub(crate) fn remaining(record: &Record, kept: &BTreeSet<String>) -> Vec<String> {
    let mut packages = record.pre_labstd_labs.clone();
    packages.retain(|package| kept.contains(&record.folder_of(package)));
    packages
}
