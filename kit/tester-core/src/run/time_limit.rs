//! The time limit of a test.
//!
//! Since 2018, the course limits each test to two minutes. Earlier tests have only the timeout of
//! `go test`. Waiting that long would make every hang expensive, so their limit starts at two
//! minutes too, and progress extends it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use labrt::time::Duration;

use crate::run::context::{Context, nanos};
use crate::run::locks::Shared;

/// The course's limit since 2018.
const DEFAULT_LIMIT: Duration = Duration::from_mins(2);

/// The default timeout of `go test`.
const MAX_LIMIT: Duration = Duration::from_mins(10);

/// How long a test may continue after its last progress.
const IDLE_TIMEOUT: Duration = Duration::from_mins(1);

/// The time limit of one run. All times count from the start of the run.
#[derive(Default)]
pub struct TimeLimit {
    /// The limit that the test has set. Progress does not extend it.
    fixed_limit: Option<Duration>,
    extends_on_progress: bool,
    extended_limit: Duration,
    /// The descriptions of the clients' pending calls, by their start times.
    pub pending_calls: BTreeMap<Duration, String>,
    /// When the test last made progress.
    pub last_progress: Option<Duration>,
}

impl TimeLimit {
    fn current(&self) -> Duration {
        self.fixed_limit.unwrap_or(self.extended_limit.max(DEFAULT_LIMIT))
    }

    /// Records progress, and returns the new limit if it has changed.
    fn extend(&mut self, now: Duration) -> Option<Duration> {
        self.last_progress = Some(now);
        if !self.extends_on_progress {
            return None;
        }
        let before = self.current();
        // Busy clients must not prolong a test in which one client is stuck.
        let progress = self.pending_calls.keys().next().unwrap_or(&now);
        self.extended_limit = MAX_LIMIT.min(Duration::from_secs(progress.as_secs()) + IDLE_TIMEOUT);
        (self.current() != before).then(|| self.current())
    }
}

impl Context {
    /// Sets the time limit of this test. Only a test of the course that takes longer
    /// than 120 seconds needs this.
    pub fn set_limit(&self, limit: Duration) {
        self.progress().time_limit.with(|slot| slot.fixed_limit = Some(limit));
        labrt::set_test_limit(Some(limit));
    }
}

/// The operations and pending calls of a run, and the time limit that they extend. Clones refer to
/// the same run.
#[derive(Clone, Default)]
pub struct TestProgress {
    /// The limit, and the calls that it depends on.
    pub time_limit: Arc<Shared<TimeLimit>>,
    ops: Arc<AtomicU64>,
    unseen_work: Arc<Shared<Duration>>,
    last_history_time: Arc<Shared<i64>>,
}

impl TestProgress {
    /// Counts one finished operation, or agreement, for the `Passed` line.
    pub fn add_op(&self) {
        self.ops.fetch_add(1, Ordering::Relaxed);
        self.note_progress();
    }

    /// Raises the operation count to at least `ops`, for tests with numbered operations.
    pub fn raise_ops(&self, ops: u64) {
        if self.ops.fetch_max(ops, Ordering::Relaxed) < ops {
            self.note_progress();
        }
    }

    /// Adds the usual CPU time of work that the simulator cannot count, such as sorting large
    /// files. This has no effect on the run, but limits the further seeds of a course test.
    pub fn add_unseen_work(&self, time: Duration) {
        self.unseen_work.with(|sum| *sum += time);
    }

    /// The sum of the times given to [`add_unseen_work`](Self::add_unseen_work).
    pub fn unseen_work(&self) -> Duration {
        self.unseen_work.get()
    }

    /// The number of finished operations.
    pub fn ops(&self) -> u64 {
        self.ops.load(Ordering::Relaxed)
    }

    /// Returns the time of a call or a return for a history, in nanoseconds of the
    /// run's clock. Has no effect on the run.
    ///
    /// Each result is larger than the one before, by a nanosecond if the clock has not
    /// moved. The checker treats equal times as concurrent, so with the clock alone a read could
    /// miss a write that has just returned.
    pub fn history_time(&self) -> i64 {
        self.last_history_time.with(|latest| {
            *latest = nanos(labrt::time::peek()).max(*latest + 1);
            *latest
        })
    }

    /// The current time limit of this test.
    pub fn limit(&self) -> Duration {
        self.time_limit.with(|limit| limit.current())
    }

    /// The time limit without the extensions for progress.
    pub(crate) fn base_limit(&self) -> Duration {
        self.time_limit.with(|limit| limit.fixed_limit.unwrap_or(DEFAULT_LIMIT))
    }

    /// Lets the test run for up to ten minutes while it makes progress.
    pub fn extend_limit_on_progress(&self) {
        self.time_limit.with(|limit| limit.extends_on_progress = true);
    }

    /// Records progress. Each counted operation and each new part does this too.
    pub fn note_progress(&self) {
        if let Some(limit) = self.time_limit.with(|limit| limit.extend(labrt::time::peek())) {
            labrt::set_test_limit(Some(limit));
        }
    }

    /// Records that a client begins a call, and returns its [time](Self::history_time).
    pub fn call_begins(&self) -> i64 {
        self.described_call_begins("a call".to_owned())
    }

    /// Like [`call_begins`](Self::call_begins), with a description such as `get("k")`.
    pub fn described_call_begins(&self, description: String) -> i64 {
        let start = self.history_time();
        let time = Duration::from_nanos(start as u64);
        self.time_limit.with(|limit| limit.pending_calls.insert(time, description));
        self.note_progress();
        start
    }

    /// Records the return of the call that began at `start`.
    pub fn call_returns(&self, start: i64) {
        let time = Duration::from_nanos(start as u64);
        self.time_limit.with(|limit| limit.pending_calls.remove(&time));
        self.note_progress();
    }

    /// Makes a call that no history records, such as a change of the configuration. While it is
    /// pending, other clients do not extend the time limit.
    pub fn await_call(&self, call: impl FnOnce()) {
        let start = self.call_begins();
        call();
        self.call_returns(start);
    }

    pub(super) fn remove_limit(&self) {
        self.time_limit.with(|limit| limit.extends_on_progress = false);
        labrt::set_test_limit(None);
    }
}
