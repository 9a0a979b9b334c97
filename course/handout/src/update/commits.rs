//! Lists the versions of files in the commits of a repository, and reads their contents.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use super::STATE_DIR;
use crate::files::{checkout, git};

/// How Git's mode of a regular file begins. Links and submodules have other modes.
pub(super) const FILE_MODE: &[u8] = b"100";

/// One version of a file.
pub(super) struct Version {
    pub(super) path: PathBuf,
    /// The commit that has introduced this version.
    pub(super) commit: String,
    pub(super) blob: String,
}

/// Runs Git in the top folder of a repository, or in a bare one.
pub(super) fn run(repository: &Path, arguments: &[&str], input: &str) -> Result<Vec<u8>, String> {
    // The setting `safe.bareRepository` may require the explicit name.
    let bare = (!repository.join(".git").exists()).then_some(&"--git-dir=.");
    git::run(repository, bare.into_iter().chain(arguments), input)
}

/// The versions of all regular files, and the removals, whose blobs are empty.
type Versions = (Vec<Version>, Vec<Version>);

/// Returns the versions in the history of the current branch, the latest first.
pub(super) fn versions_of_head(repository: &Path) -> Result<Versions, String> {
    let list = ["rev-list", "--topo-order", "--ignore-missing", "HEAD", "--"];
    versions(repository, &String::from_utf8_lossy(&run(repository, &list, "")?))
}

/// Returns the versions that some commits introduce. Each line of `commits` has one, and optionally
/// the parent to compare it with.
pub(super) fn versions(repository: &Path, commits: &str) -> Result<Versions, String> {
    let compare = ["diff-tree", "--stdin", "-r", "-m", "--root", "-z"];
    let output = run(repository, &compare, commits)?;
    let mut fields = output.split(|&byte| byte == 0);
    let mut commit = String::new();
    let mut versions = Vec::new();
    let mut removed = Vec::new();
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
            removed.push(Version { path, commit: commit.clone(), blob: String::new() });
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
pub(super) fn read_blobs(
    repository: &Path,
    versions: &[Version],
) -> Result<BTreeMap<String, Vec<u8>>, String> {
    let names = BTreeSet::from_iter(versions.iter().map(|version| &version.blob));
    let input = String::from_iter(names.iter().map(|name| format!("{name}\n")));
    let output = run(repository, &["cat-file", "--batch=%(objectsize)"], &input)?;
    let mut rest = &output[..];
    let mut blobs = BTreeMap::new();
    for name in names {
        let header = rest.split(|&byte| byte == b'\n').next().unwrap_or_default();
        let size = String::from_utf8_lossy(header).parse();
        let size = size.map_err(|_| format!("the repository lacks the object {name}"))?;
        let (contents, after) = rest[header.len() + 1..].split_at(size);
        blobs.insert(name.clone(), contents.to_vec());
        rest = &after[1..];
    }
    Ok(blobs)
}
