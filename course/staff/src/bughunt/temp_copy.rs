//! Copies the workspace into a temporary folder, and applies and reverts patches there.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result};
use handout::contents::Item;
use handout::{git, sync};
use tempfile::TempDir;
use toolbox::files::error_context;
use toolbox::runner::workspace::Workspace;

use super::hunks;
use crate::copies;

/// A copy of the workspace in a temporary folder. Dropping this value removes the folder.
#[derive(Debug)]
pub(crate) struct TempCopy {
    folder: TempDir,
}

impl TempCopy {
    /// Copies the files of a working tree into a new folder in `parent`.
    pub(crate) fn copy(root: &Path, parent: Option<&Path>) -> Result<Self> {
        let parent = parent.map_or_else(std::env::temp_dir, Path::to_owned);
        let folder = tempfile::Builder::new().prefix("bughunt-").tempdir_in(&parent);
        let folder = folder.with_context(|| error_context("create a folder in", &parent))?;
        let tree = TempCopy { folder };
        fs::create_dir(tree.root()).with_context(|| error_context("create", &tree.root()))?;
        copies::copy_files(root, &tree.root())?;
        Ok(tree)
    }

    /// Returns the top folder of the copied workspace.
    pub(crate) fn root(&self) -> PathBuf {
        self.folder.path().join("tree")
    }

    pub(crate) fn target_dir(&self) -> PathBuf {
        self.folder.path().join("target")
    }

    /// Returns the workspace, which Cargo builds in a target folder of its own.
    pub(crate) fn workspace(&self) -> Workspace {
        let target = Some(self.target_dir());
        Workspace { target, ..Workspace::at(&self.root()) }
    }

    /// Copies the libraries that Cargo has built for another workspace, so that this
    /// tree need not build the dependencies again.
    pub(crate) fn reuse_build(&self, other: &Workspace) -> Result<()> {
        copies::copy_build_cache(other, &self.workspace())
    }

    pub(crate) fn apply(&self, patch: &str) -> Result<AppliedPatch> {
        let mut originals = Vec::new();
        for file in hunks::parse(patch) {
            let path = self.root().join(file.path);
            let contents = path.exists().then(|| fs::read(&path)).transpose();
            let contents = contents.with_context(|| error_context("read", &path))?;
            originals.push((path, contents));
        }
        git::apply(&self.root(), &[], patch).map_err(Error::msg)?;
        Ok(AppliedPatch { originals })
    }

    /// Mirrors this copy to `folder`. Writes only changed files, so Cargo rebuilds only those.
    pub(crate) fn sync_to(&self, folder: &Path) -> Result<()> {
        // Git lists the files, with those that a patch has added.
        git::run(&self.root(), ["init", "--quiet"], "").map_err(Error::msg)?;
        let mut items = Vec::new();
        for path in git::files(&self.root()).map_err(Error::msg)? {
            let source = self.root().join(&path);
            let contents = fs::read(&source).with_context(|| error_context("read", &source))?;
            let is_program = contents.starts_with(b"#!/");
            items.push(Item { path, contents, is_students: false, is_program });
        }
        sync::write(folder, &Vec::from_iter(&items)).map_err(Error::msg)
    }
}

/// A patch that has been applied to a copy.
pub(crate) struct AppliedPatch {
    /// The contents of its files before the patch. A new file has none.
    originals: Vec<(PathBuf, Option<Vec<u8>>)>,
}

impl AppliedPatch {
    /// Restores the original files. `git apply --reverse` might match at a different line.
    pub(crate) fn revert(self) -> Result<()> {
        for (path, contents) in self.originals {
            let restored = match contents {
                Some(contents) => fs::write(&path, contents),
                None => fs::remove_file(&path),
            };
            restored.with_context(|| error_context("restore", &path))?;
        }
        Ok(())
    }
}
