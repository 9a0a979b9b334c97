//! Regular checks while the simulation runs.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use super::{Scheduler, cycle, report};
use crate::rng::generator::Streams;
use crate::sim::Sim;

/// The time between two checks, in virtual nanoseconds. Many programs do something
/// every 10 or 100 ms. With this number, the checks do not always see the same
/// moment of such a program.
const INTERVAL: u64 = 97_000_000;

/// How long threads must have waited for each other through a channel or a call, in
/// virtual nanoseconds. The tests of the labs wait ten seconds for progress, so the report
/// comes before their own failure.
const PATIENCE: u64 = 5_000_000_000;

impl Scheduler {
    /// Returns a report if the simulation cannot continue: its time limit has
    /// passed, or some threads wait for each other. Also makes the forks that are due.
    #[cold]
    pub(super) fn check(&mut self) -> Option<report::Report> {
        let limit = self.limit.min(self.test_limit);
        if self.now > limit {
            return Some(report::limit(self));
        }
        while let Some((_, seed)) = self.forks.pop_if(|(at, _)| *at < self.now) {
            self.streams = Streams::from_seed(seed);
        }
        let fork = self.forks.last().map_or(u64::MAX, |&(at, _)| at);
        self.next_check = limit.min(self.now + INTERVAL).min(fork);
        self.checked_at.store(self.now, Relaxed);
        self.slow_locks.look(&self.threads);
        cycle::find(self, PATIENCE).map(|cycle| report::lasting_cycle(self, &cycle))
    }
}

impl Sim {
    /// See [`crate::set_test_limit`].
    pub(crate) fn set_test_limit(&self, limit: u64) {
        let mut scheduler = self.scheduler.borrow_mut();
        scheduler.test_limit = limit;
        scheduler.next_check = scheduler.next_check.min(limit);
    }

    /// See [`crate::fork::set`].
    pub(crate) fn set_forks(&self, mut forks: Vec<(u64, u64)>) {
        forks.sort_unstable_by(|one, other| other.cmp(one));
        let mut scheduler = self.scheduler.borrow_mut();
        scheduler.next_check = forks.iter().map(|&(at, _)| at).fold(scheduler.next_check, u64::min);
        scheduler.forks = forks;
    }

    /// Returns the place where each check stores its time.
    pub(crate) fn checked_at(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.scheduler.borrow().checked_at)
    }
}
