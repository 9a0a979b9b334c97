//! Reads and updates the files in which `cargo test` and dstest keep their results.
//!
//! A `.json` file has an array of batches, and a `.jsonl` file has one batch per line.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io;
use std::path::Path;

use super::{Batch, Failure};
use crate::code::Code;

/// Returns the batches in a file. Skips corrupt data, and files with other extensions.
pub fn load(file: &Path) -> Vec<Batch> {
    let bytes = fs::read(file).unwrap_or_default();
    match file.extension().and_then(OsStr::to_str) {
        Some("json") => serde_json::from_slice(&bytes).unwrap_or_default(),
        Some("jsonl") => Batch::of_lines(&bytes).collect(),
        _ => Vec::new(),
    }
}

/// Adds batches to a file atomically, and removes the workspace's batches that they supersede.
/// If they have `repeated` a failed run, they also supersede that run.
pub fn save(
    file: &Path,
    batches: Vec<Batch>,
    is_own_workspace: &dyn Fn(&Path) -> bool,
    repeated: Option<&Failure>,
) -> io::Result<()> {
    fs::create_dir_all(file.parent().unwrap_or(file))?;
    // Concurrent writers must not drop each other's results. Some file systems have no locks.
    let lock = File::create(file.with_file_name("results.lock"));
    let _lock = lock.and_then(|lock| lock.lock().map(|()| lock));

    let mut stored = load(file);
    for new in batches {
        // A pass proves nothing if the sources changed after the build.
        if new.failed == 0 && new.code == Some(Code::default()) {
            continue;
        }
        let is_same_test = |old: &Batch| {
            old.package == new.package
                && old.test == new.test
                && old.workspace.as_deref().is_some_and(is_own_workspace)
        };
        let history = Vec::from_iter(stored.iter().filter(|old| is_same_test(old)));
        let mut is_replaced = new.replaces_given_history(&history).into_iter();
        stored.retain(|old| {
            let is_repeated =
                repeated.is_some() && old.failed == 1 && old.failures.first() == repeated;
            !(is_same_test(old) && (is_replaced.next() == Some(true) || is_repeated))
        });
        stored.push(new);
    }

    let text = match file.extension().and_then(OsStr::to_str) {
        Some("jsonl") => stored.iter().filter_map(Batch::line).collect(),
        _ => serde_json::to_string(&stored)?,
    };
    let temporary = file.with_extension("tmp");
    fs::write(&temporary, text)?;
    fs::rename(temporary, file)
}
