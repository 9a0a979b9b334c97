//! What the tests of this process have found so far.

use std::collections::{BTreeMap, BTreeSet};

use record::name;

use crate::driver::own_tests;
use crate::driver::single_run::Test;
use crate::program::invocation::invocation;
use crate::program::test_name::TestName;
use crate::report::failure_groups::Failures;
use crate::report::outcome::FailedRun;
use crate::report::warnings::Warnings;
use tester_core::run::locks::{Once, Shared};

/// The state that the tests share. libtest does not expose its own.
#[derive(Default)]
pub(super) struct Suite {
    /// The tests that have called the tester, by their paths.
    has_finished: BTreeMap<String, bool>,
    /// The greatest path of a test that has started.
    last_started: String,
    /// The course tests that have passed, if the suite may stop early.
    pub(super) course_passes: Vec<TestName>,
    /// The course tests that have passed, if the output may end with a torture hint.
    pub(super) passed_paths: BTreeSet<String>,
    /// The number of runs of the course tests that may have further seeds.
    pub(super) course_runs: usize,
    /// The earliest part in which a course test or its twin has failed.
    pub(super) failed_part: Option<char>,
    /// Whether the timer of the early stop runs.
    pub(super) has_timer: bool,
    /// The failed runs whose replays wait for the last test.
    pub(super) postponed: Vec<(Test, FailedRun)>,
    pub(super) failures: Failures,
    pub(super) warnings: Warnings,
    /// The failed tests whose printed lines have been shown.
    shown_output: BTreeSet<String>,
    /// The tests that libtest runs in this process, once it has been asked.
    selected: Once<Vec<TestName>>,
}

/// Calls `access` with the suite of this process. libtest calls each test without an argument, so
/// the tests can share only a static.
pub(super) fn with<R>(access: impl FnOnce(&mut Suite) -> R) -> R {
    static SUITE: Once<Shared<Suite>> = Once::new();
    SUITE.get_or_init(Shared::default).with(access)
}

impl Suite {
    #[cfg(test)]
    pub(super) fn of(paths: &[&str]) -> Self {
        let selected = Vec::from_iter(paths.iter().map(|path| TestName::of("raft", path)));
        Suite { selected: selected.into(), ..Suite::default() }
    }

    pub(super) fn mark_started(&mut self, test: &TestName) {
        // A twin may have its verdict before its turn.
        self.has_finished.entry(test.path.clone()).or_insert(false);
        if test.path > self.last_started {
            self.last_started.clone_from(&test.path);
        }
    }

    pub(super) fn mark_finished(&mut self, test: &TestName) {
        self.has_finished.insert(test.path.clone(), true);
    }

    pub(super) fn is_running(&self, test: &TestName) -> bool {
        self.has_finished.get(&test.path) == Some(&false)
    }

    pub(super) fn selected(&self) -> &[TestName] {
        self.selected.get_or_init(|| {
            let package = invocation().package.as_deref().unwrap_or_default();
            invocation().selected_tests().iter().map(|path| TestName::of(package, path)).collect()
        })
    }

    /// Returns the tests that are running or have not started.
    pub(super) fn unfinished(&self) -> Vec<TestName> {
        let mut tests = self.selected().to_vec();
        tests.retain(|test| match self.has_finished.get(&test.path) {
            Some(has_finished) => !has_finished,
            // A plain `#[test]` never calls the tester. libtest starts tests in the order of their
            // paths, so `log::truncates` counts as finished when `raft::votes_2A` has started.
            None => test.path > self.last_started,
        });
        tests
    }

    /// Returns what libtest has captured, except the lines of failures without a report. libtest
    /// shows that only after its last test, so an earlier end must print this. `stuck` is a run that
    /// ends the process. No line is returned twice.
    pub(super) fn captured_output(&mut self, stuck: Option<&FailedRun>) -> String {
        let mut sections = Vec::new();
        for test in self.selected().iter().filter(|test| !self.failures.has(&test.path)) {
            sections.push((test.path.clone(), own_tests::take(&test.path)));
        }
        for FailedRun { run, .. } in self.failures.reported().into_iter().rev().chain(stuck) {
            let path = &run.test.path;
            if self.shown_output.insert(path.clone()) {
                sections.push((path.clone(), own_tests::take(path) + &run.printed.text));
            }
        }
        let mut output = String::new();
        for (test, text) in sections.iter().filter(|(_, text)| !text.is_empty()) {
            output += &format!("---- {test} stdout ----\n{}\n\n", text.trim_end());
        }
        output
    }
}

/// Returns whether a test comes with its lab: a course test, a twin or a torture test.
pub(super) fn is_provided(test: &TestName) -> bool {
    // A student's `log::tests::case_1` also seems to end in a tag.
    let is_own = test.is_student_test() || test.path.split("::").any(|module| module == "tests");
    (name::tag(&test.path).is_some() || test.is_twin()) && !is_own
}
