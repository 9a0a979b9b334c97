//! Reads all versions of a class's files from a temporary clone of its repository.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::address::Address;
use super::commits::{self, FILE_MODE, Version, is_workspace_file, run};
use super::repository::Repository;
use super::source::{Published, Source};
use super::{login, state_dir};
use crate::files::item::Item;
use crate::files::originals::ROOT_MANIFEST;
use crate::files::{checkout, git};
use crate::workspace::record::{self, Record};

const PROGRAM_MODE: &[u8] = b"100755";

/// How the text begins that a commit has in place of a file in Git LFS. A student could not push
/// such a pointer, because they lack its object.
const LFS_POINTER: &[u8] = b"version https://git-lfs.github.com/spec/";

/// Clones the repository, and reads its default branch. `own_record` is the text of the student's `.handout.json`.
pub(super) fn fetch(
    address: &Address,
    own_record: &[u8],
    workspace: &Path,
) -> Result<Source, String> {
    let folder =
        Repository::of(workspace).map_or(workspace.to_owned(), |repository| repository.top);
    state_dir::with_scratch(workspace, |scratch| {
        let clone = login::clone(address, &folder, scratch)?;
        read(&clone, own_record, published(&clone, address.remotes(workspace))?)
    })
}

fn published(clone: &Path, remotes: BTreeSet<String>) -> Result<Published, String> {
    let all = run(clone, &["rev-list", "--all", "--"], "")?;
    let (versions, removed) = commits::versions(clone, &String::from_utf8_lossy(&all))?;
    let changes = versions.into_iter().chain(removed).map(|it| (it.path, it.blob)).collect();
    Ok(Published { remotes, changes })
}

fn read(clone: &Path, own_record: &[u8], published: Published) -> Result<Source, String> {
    let (all, removed) = commits::versions_of_head(clone)?;
    let blobs = commits::read_blobs(clone, &all)?;
    let mut skipped = BTreeSet::new();
    // An empty repository has no HEAD.
    let latest =
        if all.is_empty() { BTreeMap::new() } else { latest_files(clone, &blobs, &mut skipped)? };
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
    let removed = removed.into_iter().map(|version| version.path).collect();
    Ok(Source { record, latest, versions, skipped, removed, changed, published })
}

fn latest_files(
    clone: &Path,
    blobs: &BTreeMap<String, Vec<u8>>,
    skipped: &mut BTreeSet<PathBuf>,
) -> Result<BTreeMap<PathBuf, Item>, String> {
    let mut files = BTreeMap::new();
    for row in run(clone, &["ls-tree", "-r", "-z", "HEAD"], "")?.split(|&byte| byte == 0) {
        let fields = Vec::from_iter(row.splitn(4, |byte| b" \t".contains(byte)));
        let [mode, _, blob, path] = fields[..] else { continue };
        let path = checkout::path_from_bytes(path);
        let contents = blobs.get(&*String::from_utf8_lossy(blob)).filter(|contents| {
            mode.starts_with(FILE_MODE)
                && is_workspace_file(&path)
                && !contents.starts_with(LFS_POINTER)
        });
        let Some(contents) = contents.cloned() else {
            let name = printing::escaped_name(&path);
            printing::error_line!("warning: an update cannot copy the class's {name}");
            skipped.insert(path);
            continue;
        };
        // An upload from a browser loses the permissions.
        let is_program = mode == PROGRAM_MODE || checkout::is_script(&contents);
        files.insert(path.clone(), Item { path, contents, is_students: false, is_program });
    }
    Ok(files)
}
