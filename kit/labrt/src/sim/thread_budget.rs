//! Limits the total number of threads across all simulations in the process.
//!
//! Each simulated thread's stack needs two memory mappings, and the kernel limits the mappings of a
//! process (`vm.max_map_count`). Without coordination, a simulation could fail because of the
//! threads of a parallel one, yet pass alone with the same seed.
//!
//! So a simulation that needs many threads waits until others have ended. One
//! simulation, the largest, may always have [`MAX_THREADS`] threads. All others
//! together share the rest of the limit. The largest simulation never waits, so
//! it ends, and then another one is the largest. The wait takes no virtual time.

use std::sync::Arc;
use std::time::Duration;

use lazy_static::lazy_static;
use parking_lot::{Condvar, Mutex};

use crate::watchdog::heartbeat::Heartbeat;

/// The maximum number of live threads of one simulation. A program that needs
/// more probably leaks threads.
pub(crate) const MAX_THREADS: usize = 20_000;

/// The number of threads that a simulation reserves at a time.
const QUOTA_BATCH_SIZE: usize = 64;

/// The kernel's usual limit on the mappings of a process.
const DEFAULT_MAX_MAPPINGS: usize = 65_530;

/// The mappings set aside for unused stacks and for the rest of the process.
const RESERVED_MAPPINGS: usize = 5_530;

/// How often a waiting simulation shows the watchdog that it is not stuck.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// How many threads each running simulation may have.
static QUOTAS: Mutex<Vec<(Arc<Heartbeat>, usize)>> = Mutex::new(Vec::new());

/// Notified when a simulation ends.
static SIMULATION_ENDED: Condvar = Condvar::new();

lazy_static! {
    /// The combined thread limit of all simulations except the largest.
    static ref MAX_SHARED_THREADS: usize = {
        let mappings = crate::platform::mapping_limit().unwrap_or(DEFAULT_MAX_MAPPINGS);
        (mappings.saturating_sub(RESERVED_MAPPINGS) / 2).saturating_sub(MAX_THREADS)
    };
}

/// The number of threads that one simulation may have now.
pub(crate) struct ThreadQuota {
    threads: usize,
    /// Identifies the simulation.
    heartbeat: Arc<Heartbeat>,
}

impl ThreadQuota {
    pub(crate) fn new(heartbeat: Arc<Heartbeat>) -> Self {
        ThreadQuota { threads: 0, heartbeat }
    }

    /// Reserves capacity for this many threads. Waits for other simulations to end if necessary.
    #[inline]
    pub(crate) fn reserve(&mut self, threads: usize) {
        if threads > self.threads {
            self.extend(threads.next_multiple_of(QUOTA_BATCH_SIZE));
        }
    }

    #[cold]
    fn extend(&mut self, threads: usize) {
        let mut quotas = QUOTAS.lock();
        loop {
            // A stuck simulation never ends, so do not wait for it: the tester
            // repeats its run to record it.
            quotas.retain(|(run, _)| !Arc::ptr_eq(run, &self.heartbeat) && !run.is_over());
            if fits_budget(threads, quotas.iter().map(|&(_, threads)| threads), *MAX_SHARED_THREADS)
            {
                break;
            }
            quotas.push((Arc::clone(&self.heartbeat), self.threads));
            SIMULATION_ENDED.wait_for(&mut quotas, HEARTBEAT_INTERVAL);
            self.heartbeat.beat();
        }
        quotas.push((Arc::clone(&self.heartbeat), threads));
        self.threads = threads;
    }

    /// Returns the threads to the budget. Call this after the simulation has released its stacks.
    pub(crate) fn release(&mut self) {
        QUOTAS.lock().retain(|(run, _)| !Arc::ptr_eq(run, &self.heartbeat));
        SIMULATION_ENDED.notify_all();
    }
}

/// Whether a simulation may have this many threads: all simulations except the largest must fit
/// into `shared` together. A lone simulation always fits.
fn fits_budget(threads: usize, others: impl Iterator<Item = usize>, shared: usize) -> bool {
    let (sum, largest) =
        others.fold((threads, threads), |(sum, largest), other| (sum + other, largest.max(other)));
    sum - largest <= shared
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_simulation_never_waits() {
        let fits_budget =
            |threads, others: &[usize]| fits_budget(threads, others.iter().copied(), 100);
        assert!(fits_budget(MAX_THREADS, &[]));
        assert!(fits_budget(MAX_THREADS, &[60, 40]));
        assert!(fits_budget(100, &[5000]));
        assert!(!fits_budget(101, &[5000]));
        assert!(!fits_budget(50, &[5000, 60]));
    }
}
