//! Reads the Git repository that contains a workspace. An update never writes to it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::commits::{self, Version, run};
use crate::files::git;

/// How the names of the settings begin that Git needs to reach a server.
const CONNECTION_SETTINGS: [&str; 7] =
    ["core.askpass", "core.sshcommand", "credential.", "http.", "protocol.", "ssh.", "url."];

/// A file as a commit has left it.
pub(super) struct ChangedFile {
    /// The path in the workspace.
    pub(super) path: PathBuf,
    /// Git's name of the contents, or an empty text if the commit has removed the file.
    pub(super) blob: String,
    pub(super) contents: Option<Vec<u8>>,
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

    /// Returns the options that give a clone into `folder` the settings of a fetch here. For
    /// example, an `includeIf` may select a different SSH key for this repository.
    pub(super) fn connection_options(&self, folder: &Path) -> Result<Vec<String>, String> {
        let list = ["config", "--list", "-z"];
        let general = String::from_utf8_lossy(&git::run(folder, list, "")?).into_owned();
        let own = String::from_utf8_lossy(&git::run(&self.top, list, "")?).into_owned();
        let mut options = Vec::new();
        for setting in own.split('\0') {
            // Git would send an `http.extraHeader` twice if it got it twice.
            let is_new = !general.split('\0').any(|known| known == setting);
            if is_new && CONNECTION_SETTINGS.iter().any(|name| setting.starts_with(name)) {
                options.extend(["-c".to_owned(), setting.replacen('\n', "=", 1)]);
            }
        }
        Ok(options)
    }

    /// Returns the files of the workspace that the current branch has ever had.
    pub(super) fn committed_files(&self) -> Result<BTreeSet<PathBuf>, String> {
        let (versions, _) = commits::versions_of_head(&self.top)?;
        Ok(versions.iter().filter_map(|version| self.in_workspace(&version.path)).collect())
    }

    /// Returns what the stashes and the other local branches have changed, as far as the current
    /// branch lacks these commits.
    pub(super) fn other_work(
        &self,
        is_wanted: impl Fn(&Path) -> bool,
    ) -> Result<Vec<ChangedFile>, String> {
        let stashes = run(&self.top, &["stash", "list", "--format=%H"], "")?;
        let list = [
            "rev-list",
            "--parents",
            "--ignore-missing",
            "--branches",
            "--stdin",
            "--not",
            "HEAD",
            "--",
        ];
        let listed = run(&self.top, &list, &String::from_utf8_lossy(&stashes))?;
        // Only first parents count. A stash's third one lacks all files but the untracked ones.
        let mut pairs = String::new();
        for line in String::from_utf8_lossy(&listed).lines() {
            pairs += &(Vec::from_iter(line.split(' ').take(2)).join(" ") + "\n");
        }
        let (mut versions, removed) = commits::versions(&self.top, &pairs)?;
        let wanted = |path: &Path| self.in_workspace(path).filter(|path| is_wanted(path));
        versions.retain(|version| wanted(&version.path).is_some());
        let blobs = commits::read_blobs(&self.top, &versions)?;
        let mut work = Vec::new();
        for Version { path, blob, .. } in versions {
            let contents = Some(blobs[&blob].clone());
            work.extend(wanted(&path).map(|path| ChangedFile { path, blob, contents }));
        }
        for path in removed.iter().filter_map(|path| wanted(path)) {
            work.push(ChangedFile { path, blob: String::new(), contents: None });
        }
        Ok(work)
    }

    fn in_workspace(&self, path: &Path) -> Option<PathBuf> {
        path.strip_prefix(&self.prefix).ok().map(Path::to_owned)
    }
}
