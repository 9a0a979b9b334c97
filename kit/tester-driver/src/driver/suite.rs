//! Tracks which tests of this process have finished. libtest does not expose that.

use std::collections::BTreeMap;

use record::name;

use crate::driver::filter_hint;
use crate::program::test_name::TestName;
use tester_core::run::locks::{Once, Shared};

static STATE: Shared<State> =
    Shared::new(State { has_finished: BTreeMap::new(), last_started: String::new() });

struct State {
    /// The tests that have called the tester, by their paths.
    has_finished: BTreeMap<String, bool>,
    /// The greatest path of a test that has started.
    last_started: String,
}

pub(super) fn mark_started(test: &TestName) {
    STATE.with(|state| {
        // A twin may have its verdict before its turn.
        state.has_finished.entry(test.path.clone()).or_insert(false);
        if test.path > state.last_started {
            state.last_started.clone_from(&test.path);
        }
    });
}

pub(super) fn mark_finished(test: &TestName) {
    STATE.with(|state| state.has_finished.insert(test.path.clone(), true));
}

/// Returns the tests that libtest runs in this process. The first call asks libtest.
pub(super) fn selected() -> &'static [TestName] {
    static SELECTED: Once<Vec<TestName>> = Once::new();
    SELECTED.get_or_init(|| {
        let package = std::env::var("CARGO_PKG_NAME").unwrap_or_default();
        let name = |path| TestName { package: package.clone(), path, title: String::new() };
        filter_hint::selected_tests().into_iter().map(name).collect()
    })
}

/// Returns the tests that are running or have not started.
pub(super) fn unfinished() -> Vec<&'static TestName> {
    let mut tests = Vec::from_iter(selected());
    STATE.with(|state| {
        tests.retain(|test| match state.has_finished.get(&test.path) {
            Some(has_finished) => !has_finished,
            // A plain `#[test]` never calls the tester. libtest starts tests in the order of their
            // paths, so `log::truncates` counts as finished when `raft::votes_2A` has started.
            None => test.path > state.last_started,
        });
    });
    tests
}

/// Returns whether a test comes with its lab: a course test, a twin or a torture test.
pub(super) fn is_provided(test: &TestName) -> bool {
    // A student's `log::tests::case_1` also seems to end in a tag.
    let is_own = test.is_student_test() || test.path.split("::").any(|module| module == "tests");
    (name::tag(&test.path).is_some() || test.is_twin()) && !is_own
}
