//! Adapts the kit's files to the dependencies and features that an older workspace has.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use crate::cargo::{debug_lines, facades, settings};
use crate::files::item::Item;
use crate::files::{links, sync};
use crate::workspace::record::Record;

/// Adapts `items` to the workspace in a folder, and returns notes for the user.
pub(crate) fn adapt(
    kit: &Path,
    folder: &Path,
    record: &Record,
    items: &mut [Item],
    wants_debug_lines: bool,
) -> Result<String, String> {
    if !facades::has_atomics(folder) {
        facades::remove_atomics(items)?;
    }
    if !settings::has_service_test_deps(folder) {
        settings::remove_service_test_deps(kit, items)?;
    }
    configure_debug_output(kit, folder, record, items, wants_debug_lines)
}

/// Decides whether the workspace gets labstd's `print` feature and the `log` facade, and
/// removes them from `items` if not. Returns notes for the user.
///
/// The workspace gets each one if it already has it, or if `is_wanted` (`--debug-lines`). But
/// the student's code must still compile: for example, `use std::println` rules out `print`.
fn configure_debug_output(
    kit: &Path,
    folder: &Path,
    record: &Record,
    items: &mut [Item],
    is_wanted: bool,
) -> Result<String, String> {
    let mut with_import = None;
    let mut with_log = None;
    let mut paths = student_code(folder, record)?;
    // The record lacks the kit's files that an interrupted update has written.
    for item in items.iter().filter(|item| !item.is_students) {
        paths.remove(&item.path);
    }
    for path in paths {
        // Cargo reports a file that it needs and cannot read.
        let contents = fs::read(folder.join(&path)).unwrap_or_default();
        if debug_lines::rules_out_print(&path, &contents) {
            with_import.get_or_insert(path);
        } else if debug_lines::needs_real_log(kit, &path, &contents)? {
            with_log.get_or_insert(path);
        }
    }
    let gets_print = is_wanted || facades::has_labstd_feature(folder, debug_lines::PRINT_FEATURE);
    if !gets_print || with_import.is_some() {
        debug_lines::remove_print(items)?;
    }
    let gets_log = is_wanted || debug_lines::has_log_facade(folder);
    if !gets_log || with_log.is_some() {
        debug_lines::use_real_log(items)?;
    }
    let mut text = String::new();
    if let Some(path) = with_import {
        text += &format!(
            "note: a `println!` can change a run, because {} imports `*` or a macro for \
             printing from std: remove that import, and update with --debug-lines\n",
            printing::escaped(&links::to_slash(&path))
        );
    }
    if let Some(path) = with_log {
        text += &format!(
            "note: a line of `log` can change a run, because {} needs the real crate: write \
             only `log.workspace = true` there if you can, and update with --debug-lines\n",
            printing::escaped(&links::to_slash(&path))
        );
    }
    if text.is_empty() && !(gets_print && gets_log) {
        text += "note: a debug line can change a run; --debug-lines prevents that, but may \
                 break the code of students who take this workspace (docs/upgrading.md)\n";
    }
    Ok(text)
}

/// Returns the sources and manifests that the update may keep, including those in packages that
/// the student added.
fn student_code(workspace: &Path, record: &Record) -> Result<BTreeSet<PathBuf>, String> {
    let handout = record.handout()?;
    let unedited = record.unedited_among(workspace, record.skeletons())?;
    let mut files = BTreeSet::new();
    let mut folders = vec![PathBuf::new()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(workspace.join(&folder)).into_iter().flatten().flatten() {
            let path = folder.join(entry.file_name());
            let full = entry.path();
            let lab = handout.lab_at(&path);
            let is_old =
                lab.is_some_and(|lab| record.pre_labstd_labs.iter().any(|it| it == lab.package));
            let is_ours = record.has_kit_file(&path) || unedited.contains(&path) && !is_old;
            let is_code = path.ends_with("Cargo.toml") || path.extension() == Some("rs".as_ref());
            if full.is_file() && is_code && !is_ours {
                files.insert(path);
            } else if full.is_dir()
                && !path.to_string_lossy().starts_with('.')
                && path != Path::new(sync::TARGET)
                // A lab or its `src` may be a link. Other links may lead anywhere.
                && (!full.is_symlink() || lab.is_some() && path.iter().count() <= 2)
            {
                folders.push(path);
            }
        }
    }
    Ok(files)
}
