//! Reads the Git repository that contains a workspace. An update never writes to it.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::path::{Path, PathBuf};

use super::changes;
use super::commits::{self, Version, run};
use super::source::Published;
use crate::files::{checkout, git};
use crate::workspace::record::{self, Record};

/// A file as a commit or another worktree has it.
pub(super) struct ChangedFile {
    /// The path in the workspace.
    pub(super) path: PathBuf,
    /// Git's name of the contents, or an empty text if the file is removed.
    pub(super) blob: String,
    pub(super) contents: Option<Vec<u8>>,
    /// Where the user finds it, such as `the branch origin/x`.
    pub(super) place: String,
}

pub(super) struct Repository {
    pub(super) top: PathBuf,
    /// The workspace's path in the repository. It is empty unless the workspace is a subfolder.
    prefix: PathBuf,
}

impl Repository {
    /// Returns `None` for a download, which has no repository.
    pub(super) fn of(workspace: &Path) -> Option<Self> {
        let full = dunce::canonicalize(workspace).ok()?;
        let top = full.ancestors().find(|folder| folder.join(".git").exists())?;
        Some(Repository { top: top.to_owned(), prefix: full.strip_prefix(top).ok()?.to_owned() })
    }

    /// Returns an error for a file with conflict markers, which would count as edited, and stay.
    pub(super) fn check_conflicts(&self) -> Result<(), String> {
        let workspace = self.top.join(&self.prefix);
        let arguments = ["ls-files".as_ref(), "--unmerged".as_ref(), &*workspace];
        let unmerged = git::run(&self.top, arguments, "")
            .map_err(|error| format!("cannot ask Git for unresolved conflicts: {error}"))?;
        match String::from_utf8_lossy(&unmerged).lines().find_map(|line| line.split_once('\t')) {
            Some((_, file)) => Err(format!(
                "{file} has an unresolved conflict: first resolve those that `git status` lists"
            )),
            None => Ok(()),
        }
    }

    /// Returns the files of the workspace that the current branch has ever had.
    pub(super) fn committed_files(&self) -> Result<BTreeSet<PathBuf>, String> {
        let (versions, _) = commits::versions_of_head(&self.top)?;
        Ok(versions.iter().filter_map(|version| self.in_workspace(&version.path)).collect())
    }

    /// Returns what the stashes, the other worktrees and the local and remote branches have changed,
    /// as far as the current branch lacks it.
    pub(super) fn other_work(
        &self,
        published: &Published,
        is_wanted: impl Fn(&Path) -> bool,
    ) -> Result<Vec<ChangedFile>, String> {
        let wanted = |path: &Path| self.in_workspace(path).filter(|path| is_wanted(path));
        let branch = "--format=%(objectname) the branch %(refname:lstrip=2)";
        let mut tips = run(&self.top, &["for-each-ref", branch, "refs/heads", "refs/remotes"], "")?;
        tips.extend(run(&self.top, &["stash", "list", "--format=%H %gd"], "")?);
        let mut tips = String::from_utf8_lossy_owned(tips);
        let mut work = Vec::new();
        let mut place = String::new();
        for line in
            run(&self.top, &["worktree", "list", "--porcelain"], "")?.split(|&it| it == b'\n')
        {
            if let Some(commit) = line.strip_prefix(b"HEAD ") {
                tips += &format!("{} {place}\n", String::from_utf8_lossy(commit));
            } else if let Some(folder) = line.strip_prefix(b"worktree ") {
                let folder = checkout::path_from_bytes(folder);
                place = format!("the worktree {}", printing::escaped_name(&folder));
                // A deleted worktree stays in the list.
                if let Ok(folder) = dunce::canonicalize(folder)
                    && folder != self.top
                    && folder.join(".git").exists()
                {
                    work.extend(uncommitted_work(&folder, &place, wanted).map_err(|error| {
                        format!("{place}: {error} (after a move, run `git worktree repair`)")
                    })?);
                }
            }
        }
        let tips = Vec::from_iter(tips.lines().filter_map(|line| line.split_once(' ')));
        work.extend(self.committed_work(&tips, published, wanted)?);
        Ok(work)
    }

    /// Returns the changes in the histories of some commits, apart from the class's. Each tip comes
    /// with its place. `wanted` returns a file's path in the workspace.
    fn committed_work(
        &self,
        tips: &[(&str, &str)],
        published: &Published,
        wanted: impl Fn(&Path) -> Option<PathBuf>,
    ) -> Result<Vec<ChangedFile>, String> {
        let of_class =
            Vec::from_iter(published.remotes.iter().map(|it| format!("--remotes={it}/*")));
        let mut list = vec!["rev-list", "--parents", "--topo-order", "--ignore-missing", "--stdin"];
        list.extend(["--not", "HEAD"]);
        list.extend(of_class.iter().map(String::as_str).chain(["--"]));
        let input = String::from_iter(tips.iter().map(|(tip, _)| format!("{tip}\n")));
        let listed = String::from_utf8_lossy_owned(run(&self.top, &list, &input)?);
        let mut places = BTreeMap::from_iter(tips.iter().copied());
        let mut first_parents = BTreeMap::new();
        let mut pairs = String::new();
        for line in listed.lines() {
            let commits = Vec::from_iter(line.split(' '));
            // Each commit comes before its parents, so its place is known.
            let place = places[commits[0]];
            for parent in &commits[1..] {
                places.entry(parent).or_insert(place);
            }
            // Only first parents count. A stash's third one lacks all files but the untracked ones.
            first_parents.extend(commits.get(1).map(|parent| (commits[0], *parent)));
            pairs += &(commits[..commits.len().min(2)].join(" ") + "\n");
        }
        let (mut versions, removed) = commits::versions(&self.top, &pairs)?;
        let record_path = self.prefix.join(record::NAME);
        versions.retain(|version| version.path == record_path || wanted(&version.path).is_some());
        let blobs = commits::read_blobs(&self.top, &versions)?;
        let mut records = BTreeMap::new();
        for Version { commit, blob, .. } in versions.iter().filter(|it| it.path == record_path) {
            // A damaged record explains no change.
            records.extend(Record::parse(&blobs[blob], record::NAME).map(|it| (&**commit, it)));
        }
        let mut work = Vec::new();
        for Version { path, commit, blob } in &versions {
            let Some(path) = wanted(path) else { continue };
            // The commit of an update has the hashes of its new files.
            if records.get(&**commit).and_then(|record| record.hash_of(&path)) != Some(blob) {
                let contents = Some(blobs[blob].clone());
                let place = places[&**commit].into();
                work.push(ChangedFile { path, blob: blob.clone(), contents, place });
            }
        }
        for Version { path, commit, .. } in &removed {
            let Some(path) = wanted(path) else { continue };
            // A solution may lack a file of its skeleton.
            let lab = path.iter().next().unwrap_or_default().to_string_lossy();
            let history = successors(Some(&**commit), |it| first_parents.get(it).copied());
            if !history.filter_map(|it| records.get(it)).any(|record| record.is_solved(&lab)) {
                let place = places[&**commit].into();
                work.push(ChangedFile { path, blob: String::new(), contents: None, place });
            }
        }
        work.retain(|file| !published.changes.contains(&(file.path.clone(), file.blob.clone())));
        Ok(work)
    }

    fn in_workspace(&self, path: &Path) -> Option<PathBuf> {
        path.strip_prefix(&self.prefix).ok().map(Path::to_owned)
    }
}

/// Returns the files of a worktree that differ from its last commit, also the untracked ones.
fn uncommitted_work(
    worktree: &Path,
    place: &str,
    wanted: impl Fn(&Path) -> Option<PathBuf>,
) -> Result<Vec<ChangedFile>, String> {
    let status = ["status", "--porcelain", "-z", "--no-renames", "--untracked-files=all"];
    let mut work = Vec::new();
    for entry in run(worktree, &status, "")?.split(|&byte| byte == 0) {
        // An entry is `XY PATH`.
        let name = checkout::path_from_bytes(entry.get(3..).unwrap_or_default());
        let Some(path) = wanted(&name) else { continue };
        let contents = changes::read(&worktree.join(&name))?;
        let mut blob = Vec::new();
        if contents.is_some() {
            blob = git::run(worktree, ["hash-object".as_ref(), "--".as_ref(), &*name], "")?;
        }
        let blob = String::from_utf8_lossy(&blob).trim().to_owned();
        work.push(ChangedFile { path, blob, contents, place: place.into() });
    }
    Ok(work)
}
