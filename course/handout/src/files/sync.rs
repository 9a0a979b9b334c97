//! Brings a folder up to date with a list of files.
//!
//! Identical files are not rewritten, because a new modification time makes Cargo rebuild.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use crate::files::failed;
use crate::files::item::Item;

/// Cargo's build directory, which is never removed.
pub const TARGET: &str = "target";

/// Writes the files that differ, and removes all others.
pub fn write(folder: &Path, items: &[&Item]) -> Result<(), String> {
    remove_others(folder, &items.iter().map(|item| &*item.path).collect())?;
    let is_old = |item: &&&Item| {
        !fs::read(folder.join(&item.path)).is_ok_and(|present| present == item.contents)
    };
    items.iter().filter(is_old).try_for_each(|item| item.write(folder))
}

/// Removes the files and folders that are not in `files`, whose paths are relative to `folder`.
pub fn remove_others(folder: &Path, files: &BTreeSet<&Path>) -> Result<(), String> {
    remove_unlisted(folder, folder, files)
}

fn remove_unlisted(top: &Path, folder: &Path, files: &BTreeSet<&Path>) -> Result<(), String> {
    let Ok(entries) = fs::read_dir(folder) else { return Ok(()) };
    for entry in entries {
        let path = entry.map_err(|error| failed("read", folder, &error))?.path();
        let name = path.strip_prefix(top).expect("the entry is below the top");
        if name == Path::new(TARGET) {
            continue;
        }
        let is_folder = path.is_dir() && !path.is_symlink();
        let is_needed = match files.range(name..).next() {
            Some(next) if is_folder => next.starts_with(name) && *next != name,
            Some(next) => *next == name,
            None => false,
        };
        let done = match (is_needed, is_folder) {
            (true, true) => {
                remove_unlisted(top, &path, files)?;
                continue;
            }
            (true, false) => continue,
            (false, true) => fs::remove_dir_all(&path),
            (false, false) => fs::remove_file(&path),
        };
        done.map_err(|error| failed("remove", &path, &error))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_files_are_removed() {
        let scratch = tempfile::tempdir().unwrap();
        let top = scratch.path();
        let old = [
            "raft/src/lib.rs/x",
            "raft/src/old.rs",
            "raft/src/target/x",
            "raft/build.rs",
            "raft-2/x",
            "target/x",
            "z",
        ];
        for name in old {
            fs::create_dir_all(top.join(name).parent().unwrap()).unwrap();
            fs::write(top.join(name), "").unwrap();
        }
        let needed = ["raft/src/lib.rs", "raft/src/old.rs/x", "raft/src/z.rs"];
        fs::write(top.join("raft/src/z.rs"), "").unwrap();
        remove_others(top, &needed.iter().map(Path::new).collect()).unwrap();
        let left = |folder: &str| -> BTreeSet<_> {
            let entries = fs::read_dir(top.join(folder)).unwrap();
            entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
        };
        assert_eq!(left(""), BTreeSet::from(["raft", "target"].map(str::to_owned)));
        assert_eq!(left("raft"), BTreeSet::from(["src".to_owned()]));
        let same = "files and folders with the same name differ";
        assert_eq!(left("raft/src"), BTreeSet::from(["z.rs".to_owned()]), "{same}");
    }
}
