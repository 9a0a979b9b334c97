//! Checks the freshness of a test binary: whether it was built from the current sources.
//!
//! Cargo rebuilds only if a source is newer than the build, so it misses a restored backup. The
//! compiler lists the sources of `NAME-HASH` in the dep-info file `NAME-HASH.d`. The first check
//! after a build stores their hashes next to that file, and later checks compare them.
//!
//! A lab's sources are its Rust files, the files that they include, and its `Cargo.toml`. If Cargo
//! has missed a change, the check touches the file, and the tools build again. Under `cargo test`
//! the process fails instead of running the old code. The check leaves a mark for that file, so
//! each later process with the old code fails too. Before the hashes are stored, a `chmod` looks
//! like a restored file, and has the same effect.

#![expect(clippy::disallowed_methods, reason = "files have real times")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use super::{dir_entries, hash_of, modified_time, sources};

/// The source changes that a binary does not include.
#[derive(Debug, Default, PartialEq)]
pub struct Changes {
    /// The files whose change Cargo may have missed. They have now been touched if possible, so the
    /// next build sees them.
    pub missed: Vec<PathBuf>,
    /// Why the binary must not run.
    pub error: Option<String>,
    /// Whether a source was saved during or after the build.
    pub is_edited: bool,
}

/// The file times of a build when a batch begins. A batch starts binaries by their paths, so after a
/// rebuild it would test different code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timestamps {
    binary: PathBuf,
    labs: Vec<PathBuf>,
    sources: FileTimes,
    dep_infos: FileTimes,
}

type FileTimes = BTreeMap<PathBuf, Option<SystemTime>>;

impl Timestamps {
    /// Reads the times of a test binary, and of the sources and programs in these lab folders.
    pub fn read(binary: &Path, labs: &[PathBuf]) -> Self {
        Timestamps {
            binary: binary.to_owned(),
            labs: labs.to_owned(),
            sources: file_times(labs.iter().flat_map(|lab| sources(lab).into_keys())),
            dep_infos: executable_dep_infos(binary, labs),
        }
    }

    /// Checks that the binaries still have the same code. The compiler writes a dep-info file before
    /// it replaces the binary, so a check after a run covers the whole run.
    ///
    /// # Errors
    ///
    /// If a source was edited, and the test binary or a program was built again.
    pub fn check(&self) -> io::Result<()> {
        let is_edited = self.sources.iter().any(|(file, time)| modified_time(file) != *time);
        if is_edited && executable_dep_infos(&self.binary, &self.labs) != self.dep_infos {
            return Err(io::Error::other(
                "the code was edited and rebuilt while its tests were running, so this batch \
                 ends early; run it again",
            ));
        }
        Ok(())
    }
}

fn file_times(files: impl IntoIterator<Item = PathBuf>) -> FileTimes {
    files.into_iter().map(|file| (file.clone(), modified_time(&file))).collect()
}

/// Returns the dep-info files of a test binary, and of the programs of these labs.
fn executable_dep_infos(binary: &Path, labs: &[PathBuf]) -> FileTimes {
    let mut files = dep_info_files(binary.parent().unwrap_or(binary), labs);
    files.retain(|file| is_executable(file));
    files.push(binary.with_extension("d"));
    file_times(files)
}

fn is_executable(dep_info: &Path) -> bool {
    dep_info.with_extension(std::env::consts::EXE_EXTENSION).exists()
}

/// The outputs of one call of the compiler.
struct Unit {
    dep_info: PathBuf,
    /// When the compiler wrote `dep_info`.
    read: SystemTime,
    /// The crate's root comes first.
    sources: Vec<PathBuf>,
    changed: Vec<PathBuf>,
    /// Whether the contents of the changed sources are known to differ.
    is_certain: bool,
}

impl Unit {
    fn read(dep_info: PathBuf, root: &Path) -> Option<Self> {
        let read = modified_time(&dep_info)?;
        let text = fs::read_to_string(&dep_info).ok()?;
        let names = text.lines().filter(|line| !line.starts_with('#'));
        let names = names.filter_map(|line| line.strip_suffix(':'));
        let sources = Vec::from_iter(names.map(|name| root.join(name.replace("\\ ", " "))));
        let (changed, is_certain) = changed_since(&dep_info, read, &sources);
        Some(Unit { dep_info, read, sources, changed, is_certain })
    }

    /// Returns whether Cargo will build it again.
    fn is_dirty(&self) -> bool {
        self.sources.iter().any(|source| modified_time(source).is_none_or(|time| time > self.read))
    }

    /// Makes a source newer than the build, unless it is read-only.
    fn touch(&self, source: &Path) {
        // The clock of the file system may be ahead of ours.
        let time = SystemTime::now().max(self.read + Duration::from_millis(1));
        let file = File::options().append(true).open(source).or_else(|_| File::open(source));
        let _ = file.and_then(|it| it.set_modified(time));
    }
}

/// Returns the file whose time says when Cargo has last missed a change of a source. All binaries
/// of a build share it.
fn mark(binary: &Path, source: &Path) -> PathBuf {
    let built = binary.parent().unwrap_or(binary);
    let shared = if built.ends_with("out") { built.join("../../..") } else { built.to_owned() };
    shared.join(format!("{:x}.missed", hash_of(source.as_os_str().as_encoded_bytes())))
}

/// Compares a test binary with the labs in these folders of the workspace at `root`.
pub fn check(binary: &Path, root: &Path, labs: &[PathBuf]) -> Changes {
    let own = binary.with_extension("d");
    let linked = modified_time(&own);
    let mut dep_infos = vec![own.clone()];
    dep_infos.extend(binary.parent().into_iter().flat_map(|built| dep_info_files(built, labs)));
    let mut units = Vec::from_iter(dep_infos.into_iter().filter_map(|it| Unit::read(it, root)));
    units.sort_by_key(|unit| std::cmp::Reverse(unit.read));
    let mut changes = Changes::default();
    // A lab has one build per feature set. Cargo has refreshed the one that the binary needs.
    let mut in_newer_build = BTreeSet::new();
    let mut missed = Vec::new();
    for unit in &units {
        if unit.is_dirty() {
            // An older build may list a file that is gone.
            let is_superseded = unit.dep_info != own && in_newer_build.contains(&unit.sources[0]);
            let has_edit = unit.changed.iter().any(|source| !in_newer_build.contains(source));
            changes.is_edited |= has_edit && !is_superseded;
        } else if !unit.changed.is_empty() {
            // The marks come first, because a touched file looks like an edit to other processes.
            for source in &unit.changed {
                let _ = fs::write(mark(binary, source), "\n");
            }
            missed.push(unit);
        }
        in_newer_build.extend(&unit.sources);
    }
    for unit in &missed {
        unit.changed.iter().for_each(|source| unit.touch(source));
        changes.missed.extend_from_slice(&unit.changed);
    }
    for unit in &units {
        let Some(source) = unit.changed.first() else { continue };
        // A mark counts until Cargo has rebuilt the unit or the binary.
        let built = linked.max(Some(unit.read));
        let is_marked = missed.iter().any(|it| it.dep_info == unit.dep_info)
            || unit.changed.iter().any(|source| modified_time(&mark(binary, source)) >= built);
        // The binary uses no library that is newer than itself.
        let may_be_used = linked.is_none_or(|it| unit.read <= it) || is_executable(&unit.dep_info);
        if !is_marked || !may_be_used || !(unit.is_certain || unit.is_dirty()) {
            continue;
        }
        let has = if unit.is_certain { "has" } else { "may have" };
        let name = printing::escaped_name(source.trim_prefix(root));
        let advice = if unit.is_dirty() { "test again" } else { "run `cargo clean`" };
        changes.error = Some(format!("Cargo {has} missed a change of {name}: {advice}"));
        // If the binary does not use this unit after all, nothing else would rebuild it.
        if let Some(own) = units.iter().find(|it| it.dep_info == own && unit.is_dirty()) {
            own.sources.iter().take(1).for_each(|crate_root| own.touch(crate_root));
        }
        break;
    }
    changes
}

/// Returns the sources that may have changed since the compiler read them, and whether that is
/// certain. Before the first check has stored their hashes, a `chmod` looks like a change.
fn changed_since(dep_info: &Path, read: SystemTime, sources: &[PathBuf]) -> (Vec<PathBuf>, bool) {
    let texts = Vec::from_iter(sources.iter().map(|source| fs::read(source).ok()));
    let hashes = Vec::from_iter(texts.iter().map(|it| hash_of(it.as_deref().unwrap_or_default())));
    let hash_file = dep_info.with_extension("hashes");
    let stored = serde_json::from_slice(&fs::read(&hash_file).unwrap_or_default()).ok();
    let stored: Option<(SystemTime, Vec<u64>)> = stored.filter(|(time, _)| *time == read);
    let built = change_time(dep_info);
    let mut changed = Vec::new();
    for (at, source) in sources.iter().enumerate() {
        let is_changed = match &stored {
            Some((_, then)) => then.get(at) != Some(&hashes[at]),
            None => !source.exists() || change_time(source) > built,
        };
        if is_changed {
            changed.push(source.clone());
        }
    }
    if stored.is_none() && changed.is_empty() {
        let _ = fs::write(hash_file, serde_json::to_vec(&(read, hashes)).unwrap_or_default());
    }
    (changed, stored.is_some() && texts.iter().all(Option::is_some))
}

/// Returns when a file was written or moved. No program can set this time.
#[cfg(unix)]
fn change_time(file: &Path) -> Option<(i64, i64)> {
    use std::os::unix::fs::MetadataExt;
    file.metadata().ok().map(|metadata| (metadata.ctime(), metadata.ctime_nsec()))
}

/// Falls back to the modification time, unless that is in the future.
#[cfg(not(unix))]
fn change_time(file: &Path) -> Option<SystemTime> {
    modified_time(file).filter(|time| *time <= SystemTime::now())
}

/// Returns the `NAME-HASH.d` file of each library and binary built from these labs. Cargo keeps all
/// outputs in `deps`, or in its newer layout each in `PACKAGE/HASH/out`. There, the name of a
/// program has no hash.
fn dep_info_files(built: &Path, labs: &[PathBuf]) -> Vec<PathBuf> {
    let mut files = dir_entries(built);
    // The prefix and suffix of each crate's output file.
    let mut outputs = BTreeMap::new();
    let crate_name = |name: &std::ffi::OsStr| name.to_string_lossy().replace('-', "_");
    for lab in labs {
        let package = lab.file_name().unwrap_or_default();
        if built.ends_with("out") {
            for unit in dir_entries(&built.join("../../..").join(package)) {
                files.extend(dir_entries(&unit.join("out")));
            }
        }
        for binary in dir_entries(&lab.join("src/bin")) {
            let name = crate_name(binary.file_stem().unwrap_or_default());
            outputs.insert(name, ("", std::env::consts::EXE_SUFFIX));
        }
        outputs.insert(crate_name(package), ("lib", ".rlib"));
    }
    // `cargo check` also writes a dep-info file, but no library or binary.
    let has_output = |dep_info: &Path| {
        let unit = dep_info.file_name()?.to_str()?.strip_suffix(".d")?;
        let (start, end) = outputs.get(unit.split('-').next()?)?;
        Some(dep_info.with_file_name(format!("{start}{unit}{end}")).exists())
    };
    files.retain(|file| has_output(file) == Some(true));
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sleeps first, so that each write gets a later ctime.
    fn write(path: &Path, text: &str, seconds: u64) {
        std::thread::sleep(Duration::from_millis(20));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
        let time = SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
        File::options().append(true).open(path).unwrap().set_modified(time).unwrap();
    }

    #[test]
    fn only_an_edit_with_a_rebuild_of_an_executable_ends_a_batch() {
        let old_layout = ["deps/tests-1", "deps/mrworker-2", "deps/mr-3", "deps/libmr-3.rlib"];
        let new_layout =
            ["mr/1/out/tests-1", "mr/2/out/mrworker", "mr/3/out/mr-3", "mr/3/out/libmr-3.rlib"];
        for layout in [old_layout, new_layout] {
            let [tests, worker, library, rlib] = layout.map(|it| Path::new("build").join(it));
            let [lib_rs, worker_rs] = ["mr/src/lib.rs", "mr/src/bin/mrworker.rs"].map(Path::new);
            let [tests_d, worker_d, library_d] =
                [&tests, &worker, &library].map(|it| it.with_extension("d"));
            let worker = worker.with_extension(std::env::consts::EXE_EXTENSION);
            for (changed, is_same_code) in [
                ([lib_rs, &library_d], true),
                ([&tests_d, &worker_d], true),
                ([lib_rs, &tests_d], false),
                ([worker_rs, &worker_d], false),
            ] {
                let folder = tempfile::tempdir().unwrap();
                let root = folder.path();
                for file in [lib_rs, worker_rs, &tests_d, &worker_d, &worker, &library_d, &rlib] {
                    write(&root.join(file), "", 10);
                }
                let timestamps = Timestamps::read(&root.join(&tests), &[root.join("mr")]);
                changed.iter().for_each(|file| write(&root.join(file), "", 20));
                assert_eq!(timestamps.check().is_ok(), is_same_code, "{changed:?}");
            }
        }
    }

    #[test]
    fn a_source_of_only_an_older_build_does_not_count() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        write(&root.join("lib.rs"), "mod new;", 20);
        write(&root.join("new.rs"), "fn moved() {}", 20);
        for (seconds, dep_info) in [(10, "lib.rs:\nold.rs:\n"), (30, "lib.rs:\nnew.rs:\n")] {
            write(&root.join(format!("raft-{seconds}.d")), dep_info, seconds);
            write(&root.join(format!("libraft-{seconds}.rlib")), "", seconds);
        }
        let check = || check(&root.join("kv-1"), root, &[root.join("raft")]);
        assert_eq!(check(), Changes::default());
        fs::remove_file(root.join("new.rs")).unwrap();
        assert!(check().is_edited);
    }

    #[test]
    fn a_build_with_other_features_fails_a_binary_only_until_that_is_rebuilt() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        let check = || check(&root.join("kv-1"), root, &[root.join("raft")]).error;
        write(&root.join("main.rs"), "", 10);
        write(&root.join("other.rs"), "first", 10);
        write(&root.join("raft-2.d"), "other.rs:\n", 20);
        write(&root.join("libraft-2.rlib"), "", 20);
        write(&root.join("kv-1.d"), "main.rs:\n", 30);
        assert_eq!(check(), None);
        write(&root.join("other.rs"), "restored", 10);
        assert!(check().is_some());
        assert!(modified_time(&root.join("main.rs")) > modified_time(&root.join("kv-1.d")));
        write(&root.join("kv-1.d"), "main.rs:\n", 1 << 33);
        assert_eq!(check(), None);
    }

    #[test]
    fn a_restored_file_fails_each_binary_that_has_it() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        let fails = |binary| check(&root.join(binary), root, &[]).error.is_some();
        write(&root.join("shared.rs"), "first", 10);
        for binary in ["one-1", "two-2"] {
            write(&root.join(binary).with_extension("d"), "shared.rs:\n", 20);
            assert!(!fails(binary));
        }
        write(&root.join("shared.rs"), "restored", 10);
        assert_eq!(["one-1", "two-2"].map(fails), [true, true]);
    }

    #[test]
    fn edits_and_restored_files_are_noticed() {
        for (test_dir, lab_dir) in [("deps", "deps"), ("build/kv/4/out", "build/my-raft/3/out")] {
            let folder = tempfile::tempdir().unwrap();
            let root = folder.path();
            let source = root.join("my lib.rs");
            let outputs = root.join(lab_dir);
            fs::create_dir_all(root.join(test_dir)).unwrap();
            let check = || check(&root.join(test_dir).join("kv-4"), root, &[root.join("my-raft")]);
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
            assert_eq!(check(), Changes { is_edited: true, ..Changes::default() });
            for has_hashes in [true, false].into_iter().filter(|it| *it || cfg!(unix)) {
                if !has_hashes {
                    build(30);
                }
                write(&source, "backup", 5);
                let has = if has_hashes { "has" } else { "may have" };
                let error = Some(format!("Cargo {has} missed a change of my lib.rs: test again"));
                let missed = vec![source.clone()];
                assert_eq!(check(), Changes { missed, error: error.clone(), is_edited: false });
                assert_eq!(check().error, error, "a later process of this build");
                assert!(modified_time(&source) > modified_time(&outputs.join("my_raft-1.d")));
            }
            write(&source, "from the future", 1 << 33);
            build(40);
            assert_eq!(check(), Changes::default());
        }
    }
}
