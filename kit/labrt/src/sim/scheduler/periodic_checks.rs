//! Periodically checks a simulation for its time limit and deadlocks, and reseeds it on schedule.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use super::{Scheduler, report, wait_cycles};
use crate::rng::generator::RngStreams;
use crate::sim::Sim;

/// The time between checks, in virtual nanoseconds. Many programs act every 10 or 100 ms; this
/// interval avoids always sampling the same phase of their cycle.
const CHECK_INTERVAL_NANOS: u64 = 97_000_000;

/// How long a cycle through a channel or an RPC must last to count as a deadlock. The labs' tests
/// wait ten seconds for progress, so this report comes before their own failure.
const DEADLOCK_TIMEOUT_NANOS: u64 = 5_000_000_000;

impl Scheduler {
    /// Reports an exceeded time limit or a deadlock. Also applies the reseed points that are due.
    #[cold]
    pub(super) fn run_periodic_checks(&mut self) -> Option<report::Report> {
        let limit = self.limit_nanos.min(self.test_limit_nanos);
        if self.now > limit {
            return Some(report::time_limit(self));
        }
        while let Some((_, seed)) = self.reseed_points.pop_if(|(at, _)| *at < self.now) {
            self.streams = RngStreams::from_seed(seed);
        }
        let next_reseed = self.reseed_points.last().map_or(u64::MAX, |&(at, _)| at);
        self.next_check_nanos = limit.min(self.now + CHECK_INTERVAL_NANOS).min(next_reseed);
        self.last_check_nanos.store(self.now, Relaxed);
        self.slow_locks.sample(&self.threads);
        wait_cycles::find(self, DEADLOCK_TIMEOUT_NANOS)
            .map(|cycle| report::channel_or_rpc_cycle(&cycle))
    }
}

impl Sim {
    /// See [`crate::set_test_limit`].
    pub(crate) fn set_test_time_limit(&self, limit: u64) {
        let mut scheduler = self.scheduler.borrow_mut();
        scheduler.test_limit_nanos = limit;
        scheduler.next_check_nanos = scheduler.next_check_nanos.min(limit);
    }

    /// See [`crate::fork::set`].
    pub(crate) fn set_reseed_points(&self, mut reseed_points: Vec<(u64, u64)>) {
        reseed_points.sort_unstable_by(|one, other| other.cmp(one));
        let mut scheduler = self.scheduler.borrow_mut();
        scheduler.next_check_nanos =
            reseed_points.iter().map(|&(at, _)| at).fold(scheduler.next_check_nanos, u64::min);
        scheduler.reseed_points = reseed_points;
    }

    /// Returns the shared cell in which each check stores its time.
    pub(crate) fn last_check_nanos(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.scheduler.borrow().last_check_nanos)
    }
}
