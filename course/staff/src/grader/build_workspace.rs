//! Builds submissions in a workspace that has the pristine tests, and one student's files in each
//! lab's `src` folder.
//!
//! The workspace stays in the target folder of this repository, so that Cargo builds the
//! simulator and the tester only once. The tests run from a copy of what was built, so the next
//! submission is built meanwhile.
//!
//! A student's code can read files while it is compiled, with `include_str!`, and while it runs. So
//! a secret is in the workspace only while the compiler needs it:
//!
//! * The hidden tests come in after the student's libraries and the public tests are built. They
//!   get binaries and a copy of their own.
//! * The solutions of `--with-solution` are built once. Then their files become empty.
//! * What was built from a lab is removed after each submission, and after our own solution.

mod artifacts;
mod compiler;
mod setup;
mod stages;

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Result;
use scripts::lab::handin::restrictions;
use scripts::lab::handin::submission::Submission;
use toolbox::runner::lock::Lock;
use toolbox::runner::workspace::{self, Executable, Test, Workspace};

use super::discovery;
use crate::sandbox::Sandbox;
pub(super) use artifacts::{Artifacts, Builds};
use catalog::course::Lab;
use handout::contents::{Handout, Item};

/// The digests of the solutions' files that have changed since a release handed them out.
const EARLIER_SOLUTIONS: &str = include_str!("build_workspace/earlier_solutions.txt");

/// Source files, with paths such as `raft/src/lib.rs`.
type Files = BTreeMap<PathBuf, Vec<u8>>;

#[derive(Debug)]
pub(super) struct BuildWorkspace {
    /// The folder with the workspace, its target folder and the copies.
    root: PathBuf,
    pub(super) handout: Handout,
    /// The files that a student's code may see.
    items: Vec<Item>,
    items_with_hidden: Vec<Item>,
    /// The files with the hidden tests and the solutions.
    pub(super) all_items: Vec<Item>,
    /// The labs as Cargo knows them.
    packages: Vec<workspace::Lab>,
    /// All tests of the labs that are graded.
    pub(super) tests: Vec<Test>,
    /// For each of these labs, the binaries that our solution has built.
    executables: BTreeMap<&'static str, Vec<Executable>>,
    /// Our solutions, as a student would hand them in.
    pub(super) solution: Submission,
    /// The files of each solution in this repository, as a student would copy them from there.
    published: Vec<Files>,
    /// The compiler's sandbox.
    sandbox: Sandbox,
    toolchain_dir: PathBuf,
    /// Prevents two graders from using one workspace.
    _lock: Option<Lock>,
}

/// Which tests are built and run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Public,
    Hidden,
}

impl BuildWorkspace {
    /// Returns the name that the package of a lab has in this year.
    pub(super) fn package_name(&self, package: &str) -> String {
        Lab::of(package).map_or(package.to_owned(), |lab| self.handout.edition.package(lab))
    }

    /// Returns the labs that a student must hand in.
    pub(super) fn student_labs(&self) -> impl Iterator<Item = &'static Lab> {
        let is_solved = |lab: &Lab| self.handout.solved.contains(&lab.package);
        self.handout.labs.iter().copied().filter(move |lab| !is_solved(lab))
    }

    /// Returns whether the code in the folder `lab` is the solution that `handout` gives out, one
    /// in [`EARLIER_SOLUTIONS`], or one from this repository.
    pub(super) fn is_kit_solution(&self, code: &Submission, lab: &str) -> bool {
        let mut solutions = self.published.iter().chain([&self.solution.files]);
        solutions.any(|solution| self.is_copy(code, lab, solution))
    }

    /// Only the files that the solution changes count. `lib.rs` does not count either: it only
    /// declares modules, and its documentation depends on the other labs of a workspace.
    fn is_copy(&self, code: &Submission, lab: &str, solution: &Files) -> bool {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace("\r\n", "\n");
        let mut has_match = false;
        for (path, ours) in solution.iter().filter(|(path, _)| path.starts_with(lab)) {
            let is_given = self.items.iter().any(|it| it.path == *path && it.contents == *ours);
            if is_given || path.ends_with("lib.rs") {
                continue;
            }
            let Some(theirs) = code.files.get(path).map(|theirs| text(theirs)) else {
                return false;
            };
            let digest = discovery::digest([theirs.as_bytes()]);
            if theirs != text(ours) && !EARLIER_SOLUTIONS.contains(&digest) {
                return false;
            }
            has_match = true;
        }
        has_match
    }

    fn write_sources(&self, code: &Submission, stage: Stage) -> Result<Vec<Item>> {
        let labs: Vec<String> =
            self.student_labs().map(|lab| self.package_name(lab.package)).collect();
        let items = if stage == Stage::Hidden { &self.items_with_hidden } else { &self.items };
        restrictions::write_workspace(&self.labs_dir(), items, code, &labs)
    }

    fn executables_of(&self, lab: &Lab) -> &[Executable] {
        self.executables.get(lab.package).map_or(&[], Vec::as_slice)
    }

    fn tests_of(&self, lab: &Lab) -> impl Iterator<Item = &Test> {
        self.tests.iter().filter(|test| test.package == lab.package)
    }

    fn cargo_packages(&self, lab: &Lab) -> Vec<workspace::Lab> {
        let name = self.package_name(lab.package);
        self.packages.iter().filter(|package| package.package == name).cloned().collect()
    }

    fn labs_dir(&self) -> PathBuf {
        self.root.join("labs")
    }

    fn target_dir(&self) -> PathBuf {
        self.root.join("target")
    }

    fn copies_dir(&self) -> PathBuf {
        self.root.join("copies")
    }

    /// Returns the workspace as Cargo knows it.
    pub(super) fn workspace(&self) -> Workspace {
        Workspace { target: Some(self.target_dir()), ..Workspace::at(&self.labs_dir()) }
    }
}

/// Returns the folder in which Cargo keeps the sources of dependencies.
fn cargo_home() -> PathBuf {
    let default = || std::env::home_dir().unwrap_or_default().join(".cargo");
    std::env::var_os("CARGO_HOME").map_or_else(default, PathBuf::from)
}
