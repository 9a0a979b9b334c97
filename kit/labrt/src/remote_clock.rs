//! Exposes a simulation's virtual time to outside threads, and sets a test's time limit.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use crate::sim;

/// Lets a thread outside a run read its virtual time, without affecting the run.
#[derive(Clone, Debug)]
pub struct RemoteClock(Arc<AtomicU64>);

impl RemoteClock {
    /// Returns the clock of the caller's run; `None` in real mode.
    pub fn of_this_run() -> Option<Self> {
        sim::current().map(|sim| RemoteClock(sim.last_check_nanos()))
    }

    /// Returns the time of the run. The result may be a tenth of a second behind.
    pub fn read(&self) -> Duration {
        Duration::from_nanos(self.0.load(Relaxed))
    }
}

/// Sets or removes the time limit of the test that the caller's run executes. The limit
/// counts from the start of the run. The run fails at this limit or at
/// [`Config::limit`](crate::Config::limit), whichever comes first. In real mode the call has
/// no effect.
pub fn set_test_limit(limit: Option<Duration>) {
    if let Some(sim) = sim::current() {
        sim.set_test_time_limit(limit.map_or(u64::MAX, sim::nanos));
    }
}
