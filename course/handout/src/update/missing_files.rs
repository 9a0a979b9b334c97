//! Finds the files that a class's commit should have, but lacks. `git commit -a` omits new files,
//! and the instructor does not notice that, because their own folder has them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::source::Source;
use super::{list, own_packages};

/// Returns an error if the update would break the build, and with it `scripts/lab update` itself.
pub(super) fn refuse(class: &Source) -> Result<(), String> {
    let is_rust = |path: &&PathBuf| path.extension() == Some("rs".as_ref());
    let mut missing = BTreeSet::new();
    for package in own_packages::listed(&class.latest).iter().map(Path::new) {
        missing.insert(package.join("Cargo.toml"));
        if !class.latest.keys().filter(is_rust).any(|path| path.starts_with(package)) {
            missing.insert(package.join("src"));
        }
    }
    missing.extend(class.record.kit_files().filter(is_rust).cloned());
    missing.retain(|path| !class.latest.contains_key(path));
    // The record also lists the files of a skeleton that a solution has replaced.
    for path in class.record.skeletons().filter(is_rust) {
        if !class.latest.contains_key(path) && is_declared(class, path) {
            missing.insert(path.clone());
        }
    }
    let Some(first) = missing.first() else { return Ok(()) };
    let more =
        if missing.len() > 1 { format!(" and {} more", missing.len() - 1) } else { String::new() };
    Err(format!(
        "the class's latest commit lacks {}{more}, so your workspace would not build. Nothing has \
         changed. Send this message to your instructor, who can publish the missing files with \
         `git add --all`, `git commit` and `git push`",
        list([first])
    ))
}

/// Returns whether the parent module of a file has a `mod` line for it.
fn is_declared(class: &Source, path: &Path) -> bool {
    let line = format!("mod {};", path.file_stem().unwrap_or_default().to_string_lossy());
    let folder = path.parent().unwrap_or(path);
    let parents = [folder.join("lib.rs"), folder.join("main.rs"), folder.with_extension("rs")];
    let mut items = parents.iter().filter_map(|parent| class.latest.get(parent));
    items.any(|item| String::from_utf8_lossy(&item.contents).contains(&line))
}
