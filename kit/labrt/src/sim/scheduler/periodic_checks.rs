//! Periodically checks a running simulation for its time limit, deadlocks and pending forks.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use super::{Scheduler, report, wait_cycles};
use crate::rng::generator::Streams;
use crate::sim::Sim;

/// The time between checks, in virtual nanoseconds. Many programs act every 10 or 100 ms; this
/// interval avoids always sampling the same phase of their cycle.
const CHECK_INTERVAL: u64 = 97_000_000;

/// How long threads must have waited for each other through a channel or a call, in
/// virtual nanoseconds. The tests of the labs wait ten seconds for progress, so the report
/// comes before their own failure.
const DEADLOCK_TIMEOUT: u64 = 5_000_000_000;

impl Scheduler {
    /// Returns a report if the simulation has exceeded its time limit or has a deadlock. Also
    /// applies the forks that are due.
    #[cold]
    pub(super) fn check(&mut self) -> Option<report::Report> {
        let limit = self.limit.min(self.test_limit);
        if self.now > limit {
            return Some(report::time_limit(self));
        }
        while let Some((_, seed)) = self.forks.pop_if(|(at, _)| *at < self.now) {
            self.streams = Streams::from_seed(seed);
        }
        let fork = self.forks.last().map_or(u64::MAX, |&(at, _)| at);
        self.next_check = limit.min(self.now + CHECK_INTERVAL).min(fork);
        self.checked_at.store(self.now, Relaxed);
        self.slow_locks.sample(&self.threads);
        wait_cycles::find(self, DEADLOCK_TIMEOUT).map(|cycle| report::message_cycle(self, &cycle))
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

    /// Returns the shared cell in which each check stores its time.
    pub(crate) fn checked_at(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.scheduler.borrow().checked_at)
    }
}
