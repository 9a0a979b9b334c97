//! Checks that a test program was built from the present sources.
//!
//! Cargo builds again only if a source is newer than the build, so it misses a restored backup.
//! When the compiler has read the sources of `NAME-HASH`, it lists them in `NAME-HASH.d`. The first
//! check after that notes their hashes beside the list, and later checks compare them.

#![expect(clippy::disallowed_methods, reason = "files have real times")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use super::{entries, hash_of, modified};

/// The sources that a program lacks.
#[derive(Debug, Default, PartialEq)]
pub struct Changes {
    /// Those that Cargo has missed. They now have a new time, so the next build has them.
    pub missed: Vec<PathBuf>,
    /// Whether a source was saved during or after the build.
    pub is_edited: bool,
}

/// Compares a test program with the labs in these folders of the workspace at `root`.
pub fn check(program: &Path, root: &Path, labs: &[PathBuf]) -> Changes {
    let own = program.with_extension("d");
    let mut lists = vec![own.clone()];
    lists.extend(program.parent().into_iter().flat_map(|built| source_lists(built, labs)));
    lists.sort_by_cached_key(|list| std::cmp::Reverse(modified(list)));
    let mut changes = Changes::default();
    // A lab has a build for each set of features. Cargo has renewed the one that the program needs.
    let mut in_newer_build = BTreeSet::new();
    for list in &lists {
        let (Some(read), Ok(text)) = (modified(list), fs::read_to_string(list)) else { continue };
        let names = text.lines().filter(|line| !line.starts_with('#'));
        let names = names.filter_map(|line| line.strip_suffix(':'));
        let sources = Vec::from_iter(names.map(|name| root.join(name.replace("\\ ", " "))));
        let changed = changed_since(list, read, &sources);
        if sources.iter().any(|source| modified(source).is_none_or(|time| time > read)) {
            // A list begins with the crate's root. An older build may list a file that is gone.
            let is_superseded = *list != own && in_newer_build.contains(&sources[0]);
            let has_edit = changed.iter().any(|source| !in_newer_build.contains(source));
            changes.is_edited |= has_edit && !is_superseded;
        } else {
            for source in changed {
                // The clock of the file system may be ahead of ours.
                let time = SystemTime::now().max(read + Duration::from_millis(1));
                let file = File::options().append(true).open(&source);
                let _ = file.or_else(|_| File::open(&source)).and_then(|it| it.set_modified(time));
                changes.missed.push(source);
            }
        }
        in_newer_build.extend(sources);
    }
    changes
}

/// Returns the sources whose contents may not be those that the compiler has read at this time.
fn changed_since(list: &Path, read: SystemTime, sources: &[PathBuf]) -> Vec<PathBuf> {
    let hashes =
        Vec::from_iter(sources.iter().map(|it| hash_of(&fs::read(it).unwrap_or_default())));
    let note = list.with_extension("hashes");
    let noted = serde_json::from_slice(&fs::read(&note).unwrap_or_default()).ok();
    let noted: Option<(SystemTime, Vec<u64>)> = noted.filter(|(time, _)| *time == read);
    let built = written(list);
    let mut changed = Vec::new();
    for (at, source) in sources.iter().enumerate() {
        let is_changed = match &noted {
            Some((_, then)) => then.get(at) != Some(&hashes[at]),
            None => !source.exists() || written(source) > built,
        };
        if is_changed {
            changed.push(source.clone());
        }
    }
    if noted.is_none() && changed.is_empty() {
        let _ = fs::write(note, serde_json::to_vec(&(read, hashes)).unwrap_or_default());
    }
    changed
}

/// Returns when a file was written or moved. No program can set this time.
#[cfg(unix)]
fn written(file: &Path) -> Option<(i64, i64)> {
    use std::os::unix::fs::MetadataExt;
    file.metadata().ok().map(|facts| (facts.ctime(), facts.ctime_nsec()))
}

/// A time in the future says nothing.
#[cfg(not(unix))]
fn written(file: &Path) -> Option<SystemTime> {
    modified(file).filter(|time| *time <= SystemTime::now())
}

/// Returns the file `NAME-HASH.d` of each library and program that was built from these labs. Cargo
/// keeps all outputs in one folder `deps`, or in its newer layout each in `PACKAGE/HASH/out`.
fn source_lists(built: &Path, labs: &[PathBuf]) -> Vec<PathBuf> {
    let mut files = entries(built);
    // The start and the end of each crate's file.
    let mut outputs = BTreeMap::new();
    let crate_name = |name: &std::ffi::OsStr| name.to_string_lossy().replace('-', "_");
    for lab in labs {
        let package = lab.file_name().unwrap_or_default();
        if built.ends_with("out") {
            for unit in entries(&built.join("../../..").join(package)) {
                files.extend(entries(&unit.join("out")));
            }
        }
        for program in entries(&lab.join("src/bin")) {
            let name = crate_name(program.file_stem().unwrap_or_default());
            outputs.insert(name, ("", std::env::consts::EXE_SUFFIX));
        }
        outputs.insert(crate_name(package), ("lib", ".rlib"));
    }
    // An editor's check of the code leaves a list too, but no output.
    let has_output = |list: &Path| {
        let unit = list.file_name()?.to_str()?.strip_suffix(".d")?;
        let (start, end) = outputs.get(unit.rsplit_once('-')?.0)?;
        Some(list.with_file_name(format!("{start}{unit}{end}")).exists())
    };
    files.retain(|file| has_output(file) == Some(true));
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes a file with this time, after all earlier ones.
    fn write(path: &Path, text: &str, seconds: u64) {
        std::thread::sleep(Duration::from_millis(20));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
        let time = SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
        File::options().append(true).open(path).unwrap().set_modified(time).unwrap();
    }

    #[test]
    fn a_source_of_only_an_older_build_does_not_count() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        write(&root.join("lib.rs"), "mod new;", 20);
        write(&root.join("new.rs"), "fn moved() {}", 20);
        for (seconds, list) in [(10, "lib.rs:\nold.rs:\n"), (30, "lib.rs:\nnew.rs:\n")] {
            write(&root.join(format!("raft-{seconds}.d")), list, seconds);
            write(&root.join(format!("libraft-{seconds}.rlib")), "", seconds);
        }
        let check = || check(&root.join("kv-1"), root, &[root.join("raft")]);
        assert_eq!(check(), Changes::default());
        fs::remove_file(root.join("new.rs")).unwrap();
        assert!(check().is_edited);
    }

    #[test]
    fn edits_and_restored_files_are_noticed() {
        for (of_test, of_lab) in [("deps", "deps"), ("build/kv/4/out", "build/my-raft/3/out")] {
            let folder = tempfile::tempdir().unwrap();
            let root = folder.path();
            let source = root.join("my lib.rs");
            let outputs = root.join(of_lab);
            fs::create_dir_all(root.join(of_test)).unwrap();
            let check = || check(&root.join(of_test).join("kv-4"), root, &[root.join("my-raft")]);
            let build = |seconds| {
                write(&outputs.join("my_raft-1.d"), "out: my\\ lib.rs\n\nmy\\ lib.rs:\n", seconds);
                write(&outputs.join("libmy_raft-1.rlib"), "", seconds);
            };
            write(&source, "first", 10);
            build(20);
            assert_eq!(check(), Changes::default());
            write(&source, "first", 25);
            assert_eq!(check(), Changes::default(), "only the time is new");
            write(&source, "second", 25);
            write(&outputs.join("my_raft-2.d"), "my\\ lib.rs:\n", 26);
            assert_eq!(check(), Changes { missed: Vec::new(), is_edited: true });
            for is_noted in [true, false].into_iter().filter(|it| *it || cfg!(unix)) {
                if !is_noted {
                    build(30);
                }
                write(&source, "backup", 5);
                assert_eq!(check().missed, std::slice::from_ref(&source));
                assert!(modified(&source) > modified(&outputs.join("my_raft-1.d")));
            }
            write(&source, "from the future", 1 << 33);
            build(40);
            assert_eq!(check(), Changes::default());
        }
    }
}
