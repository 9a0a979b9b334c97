//! Copies what was built for a submission, so that its tests can run during the next build.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result};
use catalog::course::Lab;
use handout::contents::Item;
use tempfile::TempDir;
use toolbox::files::error_context;
use toolbox::runner::workspace::{Executable, Test};

use super::BuildWorkspace;

/// The binaries and sources of one submission, for the tests of one stage.
#[derive(Debug)]
pub(in crate::grader) struct Artifacts {
    pub(super) copy: TempDir,
    /// For each lab whose tests cannot run, the reason.
    pub(in crate::grader) problems: BTreeMap<String, String>,
}

/// What was built for one submission.
#[derive(Debug)]
pub(in crate::grader) struct Builds {
    pub(in crate::grader) public: Artifacts,
    /// Other users cannot read it before [`Artifacts::make_readable`].
    pub(in crate::grader) hidden: Artifacts,
    /// Whether the next build must wait for the runs. Without isolation, they start binaries from
    /// the build workspace, and could read the hidden tests there.
    pub(in crate::grader) blocks_next_build: bool,
}

impl Artifacts {
    /// Makes the copy readable by the user account that runs the tests.
    pub(in crate::grader) fn make_readable(&self) -> Result<()> {
        let folder = self.copy.path();
        crate::platform::set_world_access(folder, true)
            .with_context(|| error_context("change", folder))
    }
}

impl BuildWorkspace {
    /// Makes a private folder with the sources and the manifests, which the tester reads to explain
    /// a failure.
    pub(super) fn copy_sources(&self, items: &[Item]) -> Result<Artifacts> {
        let copy = tempfile::tempdir_in(self.copies_dir())
            .and_then(|copy| crate::platform::set_world_access(copy.path(), false).map(|()| copy));
        let copy = copy.with_context(|| error_context("write", &self.copies_dir()))?;
        let is_read = |item: &&Item| {
            self.handout.lab_at(&item.path).is_some() || item.path.iter().count() == 1
        };
        for item in items.iter().filter(is_read) {
            item.write(&copy.path().join("labs")).map_err(Error::msg)?;
        }
        // Some limits and checks depend on the year, which the tester reads from this file.
        let record = copy.path().join("labs").join(handout::record::NAME);
        let year = serde_json::json!({ "year": self.handout.edition.year });
        fs::write(&record, year.to_string()).with_context(|| error_context("write", &record))?;
        Ok(Artifacts { copy, problems: BTreeMap::new() })
    }

    /// Hard-links a lab's tests and the binaries that they start into the copy. The next build
    /// creates new files, and leaves these unchanged.
    pub(super) fn link_binaries(&self, lab: &Lab, built: &Artifacts) -> Result<()> {
        for Executable { path, .. } in self.executables_of(lab) {
            ensure_hard_link(path, &self.path_in_copy(built, path))?;
        }
        Ok(())
    }

    /// Returns the binaries that the tests of a lab start.
    pub(super) fn helper_binaries(&self, lab: &Lab) -> Vec<&Path> {
        let programs = self.executables_of(lab).iter().filter(|it| !it.is_test());
        programs.map(|program| &*program.path).collect()
    }

    /// Returns the folder with a copy, and where the tests must see it.
    pub(in crate::grader) fn bind_mount(&self, built: &Artifacts) -> [PathBuf; 2] {
        [built.copy.path().to_owned(), self.root.clone()]
    }

    /// Returns a test with the paths at which it finds the files of a copy.
    pub(in crate::grader) fn relocate_test(&self, built: &Artifacts, test: &Test) -> Test {
        if self.sandbox.is_isolated() {
            return test.clone();
        }
        let [binary, folder] =
            [&test.binary, &test.folder].map(|at| self.path_in_copy(built, at).into());
        Test { binary, folder, ..test.clone() }
    }

    pub(super) fn path_in_copy(&self, built: &Artifacts, path: &Path) -> PathBuf {
        built.copy.path().join(path.trim_prefix(&self.root))
    }
}

pub(super) fn ensure_hard_link(from: &Path, to: &Path) -> Result<()> {
    let linked = fs::create_dir_all(to.parent().expect("a file is in a folder"))
        .and_then(|()| if to.exists() { Ok(()) } else { fs::hard_link(from, to) });
    linked.with_context(|| error_context("copy", from))
}
