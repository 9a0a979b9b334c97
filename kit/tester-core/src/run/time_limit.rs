//! The time limit of a test.
//!
//! Since 2018, the course limits each test to two minutes. Earlier tests have only the timeout of
//! `go test`. Waiting that long would make every hang expensive, so their limit starts at two
//! minutes too, and progress extends it.

use labrt::time::Duration;

/// The course's limit since 2018.
const USUAL: Duration = Duration::from_secs(120);

/// The default timeout of `go test`.
const LONGEST: Duration = Duration::from_secs(600);

/// How long a test may continue after its last progress.
const PATIENCE: Duration = Duration::from_secs(60);

/// The time limit of one run. All times count from the start of the run.
#[derive(Default)]
pub(crate) struct TimeLimit {
    /// The limit that the test has set. Progress does not extend it.
    pub(crate) fixed: Option<Duration>,
    pub(crate) follows_progress: bool,
    extended: Duration,
    /// The start times of the clients' pending calls, oldest first.
    pending: Vec<Duration>,
}

impl TimeLimit {
    /// Returns the limit without extensions.
    pub(crate) fn planned(&self) -> Duration {
        self.fixed.unwrap_or(USUAL)
    }

    pub(crate) fn current(&self) -> Duration {
        self.fixed.unwrap_or(self.extended.max(USUAL))
    }

    pub(crate) fn call_begins(&mut self, start: Duration) {
        if self.follows_progress {
            self.pending.push(start);
        }
    }

    pub(crate) fn call_returns(&mut self, start: Duration) {
        self.pending.retain(|&other| other != start);
    }

    /// Records progress, and returns the new limit if it has changed.
    pub(crate) fn extend(&mut self, now: Duration) -> Option<Duration> {
        if !self.follows_progress {
            return None;
        }
        let before = self.current();
        // Busy clients must not prolong a test in which one client is stuck.
        let progress = self.pending.first().unwrap_or(&now);
        self.extended = LONGEST.min(Duration::from_secs(progress.as_secs()) + PATIENCE);
        (self.current() != before).then(|| self.current())
    }
}
