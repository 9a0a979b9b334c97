//! Hashes the sources of labs, to detect outdated test results.

#![expect(clippy::disallowed_types, reason = "files have real times")]

#[doc(alias = "freshness")]
pub mod built;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs;
use std::hash::{DefaultHasher, Hasher};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use serde::{Deserialize, Serialize};

use crate::batch::Batch;

/// The macros that make the compiler read an additional file, as the attribute `path` does.
const INCLUDE_MACROS: [&str; 3] = ["include", "include_str", "include_bytes"];

/// Source hashes by lab folder. The default means unknown code, which never counts as current.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Code(BTreeMap<PathBuf, String>);

/// The current source hashes of a workspace, computed once per lab.
#[derive(Debug)]
pub struct Present {
    root: PathBuf,
    labs: RefCell<BTreeMap<PathBuf, LabHash>>,
}

impl Present {
    /// Creates an empty cache for the workspace at `root`.
    pub fn at(root: &Path) -> Self {
        Present { root: root.to_owned(), labs: RefCell::default() }
    }

    /// Returns the code of the labs in these folders.
    pub fn code(&self, labs: &[PathBuf]) -> Code {
        let labs = labs.iter().map(|lab| lab.trim_prefix(&self.root));
        Code(labs.map(|lab| (lab.to_owned(), self.lab_hash(lab).hash)).collect())
    }

    /// Returns whether a batch ran the current code. Legacy batches have only a timestamp, which is
    /// compared with the modification times in `labs`.
    pub fn has(&self, batch: &Batch, labs: &[PathBuf]) -> bool {
        match &batch.code {
            Some(code) => self.has_code(code),
            None => labs.iter().all(|lab| self.lab_hash(lab).last_modified <= Some(batch.began)),
        }
    }

    /// Returns whether these are the hashes of the current code.
    pub fn has_code(&self, Code(hashes): &Code) -> bool {
        !hashes.is_empty() && hashes.iter().all(|(lab, hash)| self.lab_hash(lab).hash == *hash)
    }

    fn lab_hash(&self, lab: &Path) -> LabHash {
        let mut labs = self.labs.borrow_mut();
        labs.entry(self.root.join(lab)).or_insert_with_key(|folder| LabHash::read(folder)).clone()
    }
}

#[derive(Clone, Debug)]
struct LabHash {
    hash: String,
    last_modified: Option<SystemTime>,
}

impl LabHash {
    fn read(folder: &Path) -> Self {
        let mut files = rust_files(folder);
        // The student's own tests change no other result.
        files.retain(|it| !(it.ends_with("mine.rs") && it.starts_with(folder.join("tests"))));
        let sources = read_with_includes(folder, files);
        #[expect(deprecated, reason = "std specifies the algorithm of no other hasher")]
        let mut hash = std::hash::SipHasher::new();
        let mut last_modified = None;
        for (file, contents) in with_scenarios(folder, sources) {
            // The path of a file outside the lab would change if the workspace moves.
            let name = file.strip_prefix(folder).map_or_default(Path::to_string_lossy);
            hash.write(
                format!("{} {}\n", printing::with_slashes(&name), contents.len()).as_bytes(),
            );
            hash.write(&contents);
            last_modified = last_modified.max(modified_time(&file));
        }
        LabHash { hash: format!("{:016x}", hash.finish()), last_modified }
    }
}

type FileContents = BTreeMap<PathBuf, Vec<u8>>;

/// Returns a hash of each source of a lab: its manifest, its Rust files, and what these include.
/// Other files, such as the logs of its tests, do not count.
pub fn sources(lab: &Path) -> BTreeMap<PathBuf, u64> {
    let files = with_scenarios(lab, read_with_includes(lab, rust_files(lab)));
    files.into_iter().map(|(file, contents)| (file, hash_of(&contents))).collect()
}

/// Adds the scenarios that a source names. A macro of the tester includes them.
fn with_scenarios(lab: &Path, mut sources: FileContents) -> FileContents {
    let code = String::from_iter(sources.values().map(|it| String::from_utf8_lossy(it)));
    let quoted = Vec::from_iter(code.split('"'));
    for file in dir_entries(&lab.join("scenarios")) {
        let name = file.file_stem().unwrap_or_default().to_string_lossy();
        if file.extension() == Some("scenario".as_ref()) && quoted.contains(&&*name) {
            let contents = fs::read(&file).unwrap_or_default();
            sources.insert(file, contents);
        }
    }
    sources
}

fn read_with_includes(lab: &Path, mut files: Vec<PathBuf>) -> FileContents {
    files.push(lab.join("Cargo.toml"));
    let mut sources = BTreeMap::new();
    while let Some(file) = files.pop() {
        if sources.contains_key(&file) || !file.is_file() {
            continue;
        }
        let contents = fs::read(&file).unwrap_or_default();
        for name in included_names(&String::from_utf8_lossy(&contents)) {
            // A name with a slash in front may follow `env!("CARGO_MANIFEST_DIR")`.
            let candidates = [file.with_file_name(name), lab.join(name.trim_start_matches('/'))];
            files.extend(candidates.iter().find_map(|path| resolve_path(lab, path)));
        }
        sources.insert(file, contents);
    }
    sources
}

/// Returns the string literals that may name an included file.
fn included_names(code: &str) -> impl Iterator<Item = &str> {
    // This crate is not optimised, so only the search for a single character is fast.
    let is_macro = |at: &usize| INCLUDE_MACROS.iter().any(|name| code[..*at].ends_with(name));
    let macros = code.match_indices('!').map(|(at, _)| at).filter(is_macro);
    let paths =
        code.match_indices('#').map(|(at, _)| at).filter(|&at| code[at..].starts_with("#[path"));
    let starts = macros.chain(paths).map(|at| &code[at..]);
    let calls = starts.filter_map(|rest| rest.split([';', ']']).next());
    calls.flat_map(|call| call.split('"').skip(1).step_by(2))
}

/// Returns the path of a file without `..`. It begins with the lab's folder if the file is there.
fn resolve_path(lab: &Path, file: &Path) -> Option<PathBuf> {
    let file = file.canonicalize().ok().filter(|file| file.is_file())?;
    let own = file.strip_prefix(lab.canonicalize().ok()?).map(|name| lab.join(name));
    Some(own.unwrap_or(file))
}

fn rust_files(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for path in dir_entries(folder) {
        // Editors keep files such as `.#raft.rs`, and Cargo marks its target folders.
        if path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b".")) {
            continue;
        }
        if path.extension() == Some("rs".as_ref()) {
            files.push(path);
        } else if (!path.is_symlink() || path.ends_with("src"))
            && !path.join("CACHEDIR.TAG").exists()
        {
            files.extend(rust_files(&path));
        }
    }
    files
}

fn hash_of(contents: &[u8]) -> u64 {
    let mut hash = DefaultHasher::new();
    hash.write(contents);
    hash.finish()
}

fn dir_entries(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}

fn modified_time(path: &Path) -> Option<SystemTime> {
    path.metadata().ok()?.modified().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_hash_is_siphash_2_4() {
        let lab = tempfile::tempdir().unwrap();
        fs::write(lab.path().join("lib.rs"), "code").unwrap();
        // OpenSSL's result for "lib.rs 4\ncode" and a key of zeros.
        assert_eq!(LabHash::read(lab.path()).hash, "f5900f7017e8b482");
    }

    #[test]
    fn only_the_contents_of_what_is_compiled_count() {
        let root = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = root.path().join("raft").join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
            Present::at(root.path()).code(&["raft".into()])
        };
        let library = r#"include!("limit.in"); #[path = "../../common.rs"] mod a; include!("lib.rs");
            scenario_test!(late_X, rules = "raft:1", Lab, "late");
            const A: &str = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/a.txt"));"#;
        let mut code = write("src/lib.rs", library);
        assert_eq!(write("src/lib.rs", library), code);
        for (name, counts) in [
            ("src/limit.in", true),
            ("../common.rs", true),
            ("a.txt", true),
            ("Cargo.toml", true),
            ("scenarios/late.scenario", true),
            ("scenarios/saved.scenario", false),
            ("tests/raft/main.rs", true),
            ("tests/raft/mine.rs", false),
            ("src/debug.log", false),
            ("src/.#lib.rs", false),
            ("out/CACHEDIR.TAG", false),
            ("out/made.rs", false),
        ] {
            for text in ["one", "two"] {
                let before = std::mem::replace(&mut code, write(name, text));
                assert_eq!(code != before, counts, "{name}");
            }
        }
    }
}
