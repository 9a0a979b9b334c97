//! Tracks the tests beyond the course's that `lab next` asks for, and the skipped ones.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use catalog::course::Lab;
use printing::escaped_name;
use toolbox::past_runs::TestHistory;

/// The file in Cargo's target folder that has a line for each skipped test.
const SKIP_LIST_FILE: &str = "lab-skipped";

#[derive(Clone, Copy)]
pub(super) enum SuiteKind {
    /// The simulated versions of the course's tests, as far as they have failed.
    Twins,
    /// The torture (`_X`) tests that need only the finished parts.
    Torture,
}

/// Tests of a lab that must pass before the next part, unless the student skips them.
pub(super) struct Suite {
    pub(super) kind: SuiteKind,
    pub(super) lab: &'static Lab,
    /// The package in this workspace.
    pub(super) package: String,
    pub(super) tests: Vec<TestHistory>,
    /// The failed tests that `lab next` neither runs nor waits for.
    pub(super) skipped: Vec<TestHistory>,
}

impl Suite {
    pub(super) fn new(kind: SuiteKind, lab: &'static Lab, package: &str) -> Self {
        Suite { kind, lab, package: package.to_owned(), tests: Vec::new(), skipped: Vec::new() }
    }

    /// Returns the tests that have failed or have never run. A test that has passed stays passed
    /// after a change, or else each change would repeat all tests.
    pub(super) fn pending(&self) -> impl Iterator<Item = &TestHistory> {
        self.tests.iter().filter(|test| !test.has_passed())
    }

    /// Returns the tests that fail with the present code.
    pub(super) fn failing(&self) -> impl Iterator<Item = &TestHistory> {
        self.tests.iter().filter(|test| test.fails_now())
    }
}

/// The list of skipped tests. A skip holds until the student finishes another part.
pub(super) struct SkipList {
    file: PathBuf,
    /// Workspaces can share a target folder.
    workspace: String,
    text: String,
}

impl SkipList {
    pub(super) fn read(root: &Path, target: &Path) -> Self {
        let file = target.join(SKIP_LIST_FILE);
        let text = String::from_utf8_lossy_owned(fs::read(&file).unwrap_or_default());
        SkipList { file, workspace: escaped_name(root).into_owned(), text }
    }

    /// Returns whether a test has failed, and is skipped while this number of parts is finished.
    pub(super) fn contains(&self, package: &str, test: &TestHistory, finished: usize) -> bool {
        if test.failed == 0 {
            return false;
        }
        let own = self.entry_key(package, &test.name);
        let mut lines = self.text.lines().filter_map(|line| line.split_once(' '));
        lines.any(|(then, line)| line == own && then.parse().is_ok_and(|then| finished <= then))
    }

    pub(super) fn add(&self, package: &str, test: &str, finished: usize) -> Result<()> {
        let file = fs::File::options().create(true).append(true).open(&self.file);
        let line = format!("{finished} {}\n", self.entry_key(package, test));
        file.and_then(|mut file| file.write_all(line.as_bytes()))
            .with_context(|| format!("cannot write {}", escaped_name(&self.file)))
    }

    fn entry_key(&self, package: &str, test: &str) -> String {
        format!("{package} {test} {}", self.workspace)
    }
}
