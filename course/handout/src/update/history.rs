//! Reads all versions of a class's files from a temporary clone of its repository.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use serde_json::Value;

use super::STATE_DIR;
use super::address::Address;
use super::source::Source;
use crate::files::item::Item;
use crate::files::originals::ROOT_MANIFEST;
use crate::files::{checkout, git};
use crate::workspace::record::{self, Record};

/// How Git's mode of a regular file begins. Links and submodules have other modes.
const FILE_MODE: &[u8] = b"100";
const PROGRAM_MODE: &[u8] = b"100755";

/// One version of a file.
struct Version {
    path: PathBuf,
    /// The commit that has introduced this version.
    commit: String,
    blob: String,
}

/// Clones the repository, and reads its default branch. `own_record` is the text of the student's `.handout.json`.
pub(super) fn fetch(address: &Address, own_record: &[u8]) -> Result<Source, String> {
    git::with_temp_folder(|clone| {
        let arguments = ["clone", "--quiet", "--bare", "--", address.for_git(), "."];
        git::run_with_all_errors(clone, arguments, "").map_err(|error| {
            let error = Vec::from_iter(error.split_whitespace()).join(" ");
            let error = address.hide_token(&error);
            format!("cannot fetch the class's repository: {}", error.replace("fatal: ", ""))
        })?;
        read(clone, own_record)
    })
}

fn read(clone: &Path, own_record: &[u8]) -> Result<Source, String> {
    let (all, removed) = list_versions(clone)?;
    let blobs = read_blobs(clone, &all)?;
    // An empty repository has no HEAD.
    let latest = if all.is_empty() { BTreeMap::new() } else { latest_files(clone, &blobs)? };
    for name in [record::NAME, ROOT_MANIFEST] {
        if !latest.contains_key(Path::new(name)) {
            return Err(format!(
                "this is not the repository of a class: its default branch has no {name} in \
                 the top folder"
            ));
        }
    }
    let record = &latest[Path::new(record::NAME)];
    let record = Record::parse(&record.contents, &format!("the class's {}", record::NAME))?;

    // An editor may have formatted the student's record.
    let parse = |text| serde_json::from_slice::<Value>(text).ok();
    let mut records = all.iter().filter(|version| version.path == Path::new(record::NAME));
    let mut changed = None;
    if let Some(base) = records.rfind(|it| parse(&blobs[&it.blob]) == parse(own_record)) {
        let compare = ["diff-tree", "-r", "-z", "--name-only", &base.commit, "HEAD", "--"];
        changed = Some(BTreeSet::from_iter(git::parse_paths(&run(clone, &compare, "")?)));
    }
    let mut versions: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for Version { path, blob, .. } in all {
        versions.entry(path).or_default().push(checkout::with_lf(&blobs[&blob]));
    }
    Ok(Source { record, latest, versions, removed, changed })
}

/// Names the clone explicitly, because the setting `safe.bareRepository` may require that.
fn run(clone: &Path, arguments: &[&str], input: &str) -> Result<Vec<u8>, String> {
    git::run(clone, [&["--git-dir=."], arguments].concat(), input)
}

/// Returns the versions of all regular files, the latest first, and the files that a commit has removed.
fn list_versions(clone: &Path) -> Result<(Vec<Version>, BTreeSet<PathBuf>), String> {
    let commits = run(clone, &["rev-list", "--topo-order", "--ignore-missing", "HEAD", "--"], "")?;
    let compare = ["diff-tree", "--stdin", "-r", "-m", "--root", "-z"];
    let output = run(clone, &compare, &String::from_utf8_lossy(&commits))?;
    let mut fields = output.split(|&byte| byte == 0);
    let mut commit = String::new();
    let mut versions = Vec::new();
    let mut removed = BTreeSet::new();
    while let Some(field) = fields.next() {
        // A commit is followed by two fields for each change: `:MODE MODE BLOB BLOB STATUS`, and
        // the path.
        let field = String::from_utf8_lossy(field);
        let [_, mode, _, blob, status] = Vec::from_iter(field.split(' '))[..] else {
            commit = field.into_owned();
            continue;
        };
        let path = checkout::path_from_bytes(fields.next().unwrap_or_default());
        if status == "D" {
            removed.insert(path);
        } else if mode.as_bytes().starts_with(FILE_MODE) && is_workspace_file(&path) {
            versions.push(Version { path, commit: commit.clone(), blob: blob.to_owned() });
        }
    }
    Ok((versions, removed))
}

/// Returns whether a path is inside a workspace, and outside the folders of Git and of the update.
pub(super) fn is_workspace_file(path: &Path) -> bool {
    path.components().all(|component| {
        let is_reserved = |name| component.as_os_str().eq_ignore_ascii_case(name);
        matches!(component, Component::Normal(_)) && !is_reserved(".git") && !is_reserved(STATE_DIR)
    })
}

/// Returns the contents of these versions, by the names of their blobs.
fn read_blobs(clone: &Path, versions: &[Version]) -> Result<BTreeMap<String, Vec<u8>>, String> {
    let names = BTreeSet::from_iter(versions.iter().map(|version| &version.blob));
    let input = String::from_iter(names.iter().map(|name| format!("{name}\n")));
    let output = run(clone, &["cat-file", "--batch=%(objectsize)"], &input)?;
    let mut rest = &output[..];
    let mut blobs = BTreeMap::new();
    for name in names {
        let header = rest.split(|&byte| byte == b'\n').next().unwrap_or_default();
        let size = String::from_utf8_lossy(header).parse();
        let size = size.map_err(|_| format!("the class's repository lacks the object {name}"))?;
        let (contents, after) = rest[header.len() + 1..].split_at(size);
        blobs.insert(name.clone(), contents.to_vec());
        rest = &after[1..];
    }
    Ok(blobs)
}

fn latest_files(
    clone: &Path,
    blobs: &BTreeMap<String, Vec<u8>>,
) -> Result<BTreeMap<PathBuf, Item>, String> {
    let mut files = BTreeMap::new();
    for row in run(clone, &["ls-tree", "-r", "-z", "HEAD"], "")?.split(|&byte| byte == 0) {
        let fields = Vec::from_iter(row.splitn(4, |byte| b" \t".contains(byte)));
        let [mode, _, blob, path] = fields[..] else { continue };
        let path = checkout::path_from_bytes(path);
        if !mode.starts_with(FILE_MODE) || !is_workspace_file(&path) {
            let name = printing::escaped_name(&path);
            printing::error_line!("warning: an update cannot copy the class's {name}");
            continue;
        }
        let contents = blobs[&*String::from_utf8_lossy(blob)].clone();
        // An upload from a browser loses the permissions.
        let is_program = mode == PROGRAM_MODE || checkout::is_script(&contents);
        files.insert(path.clone(), Item { path, contents, is_students: false, is_program });
    }
    Ok(files)
}
