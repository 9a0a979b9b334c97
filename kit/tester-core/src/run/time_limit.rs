//! The time limit of a test.
//!
//! Since 2018, the course limits each test to two minutes. Earlier tests have only the timeout of
//! `go test`. Waiting that long would make every hang expensive, so their limit starts at two
//! minutes too, and progress extends it.

use labrt::time::Duration;

use crate::run::context::Context;

/// The course's limit since 2018.
const DEFAULT_LIMIT: Duration = Duration::from_secs(120);

/// The default timeout of `go test`.
const MAX_LIMIT: Duration = Duration::from_secs(600);

/// How long a test may continue after its last progress.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The time limit of one run. All times count from the start of the run.
#[derive(Default)]
pub(super) struct TimeLimit {
    /// The limit that the test has set. Progress does not extend it.
    fixed: Option<Duration>,
    follows_progress: bool,
    extended: Duration,
    /// The start times of the clients' pending calls, oldest first.
    pending: Vec<Duration>,
}

impl TimeLimit {
    fn current(&self) -> Duration {
        self.fixed.unwrap_or(self.extended.max(DEFAULT_LIMIT))
    }

    fn call_begins(&mut self, start: Duration) {
        if self.follows_progress {
            self.pending.push(start);
        }
    }

    fn call_returns(&mut self, start: Duration) {
        self.pending.retain(|&other| other != start);
    }

    /// Records progress, and returns the new limit if it has changed.
    fn extend(&mut self, now: Duration) -> Option<Duration> {
        if !self.follows_progress {
            return None;
        }
        let before = self.current();
        // Busy clients must not prolong a test in which one client is stuck.
        let progress = self.pending.first().unwrap_or(&now);
        self.extended = MAX_LIMIT.min(Duration::from_secs(progress.as_secs()) + IDLE_TIMEOUT);
        (self.current() != before).then(|| self.current())
    }
}

impl Context {
    /// Sets the time limit of this test. Only a test of the course that takes longer
    /// than 120 seconds needs this.
    pub fn set_limit(&self, limit: Duration) {
        self.time_limit().with(|slot| slot.fixed = Some(limit));
        labrt::set_test_limit(Some(limit));
    }

    /// The time limit of this test.
    pub(crate) fn limit(&self) -> Duration {
        self.time_limit().with(|limit| limit.current())
    }

    /// The time limit without the extensions for progress.
    pub(crate) fn planned_limit(&self) -> Duration {
        self.time_limit().with(|limit| limit.fixed.unwrap_or(DEFAULT_LIMIT))
    }

    /// Lets the test run for up to ten minutes while it makes progress.
    #[doc(hidden)]
    pub fn extend_limit_on_progress(&self) {
        self.time_limit().with(|limit| limit.follows_progress = true);
    }

    /// Records progress. Each counted operation and each new part does this too.
    #[doc(hidden)]
    pub fn note_progress(&self) {
        if let Some(limit) = self.time_limit().with(|limit| limit.extend(labrt::time::peek())) {
            labrt::set_test_limit(Some(limit));
        }
    }

    /// Records that a client begins a call, and returns its [time](Self::history_time).
    #[doc(hidden)]
    pub fn call_begins(&self) -> i64 {
        let start = self.history_time();
        self.time_limit().with(|limit| limit.call_begins(Duration::from_nanos(start as u64)));
        self.note_progress();
        start
    }

    /// Records the return of the call that began at `start`.
    #[doc(hidden)]
    pub fn call_returns(&self, start: i64) {
        self.time_limit().with(|limit| limit.call_returns(Duration::from_nanos(start as u64)));
        self.note_progress();
    }

    /// Makes a call that no history records, such as a change of the configuration. While it is
    /// pending, other clients do not extend the time limit.
    #[doc(hidden)]
    pub fn await_call(&self, call: impl FnOnce()) {
        let start = self.call_begins();
        call();
        self.call_returns(start);
    }

    /// Removes the limit for the rest of the run.
    pub(super) fn lift_limit(&self) {
        self.time_limit().with(|limit| limit.follows_progress = false);
        labrt::set_test_limit(None);
    }
}
