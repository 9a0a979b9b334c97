//! A barrier with the API of std.

use std::panic::RefUnwindSafe;

use crate::monitor::Monitor;
use crate::sim::ThreadOperation;
use crate::thread::process::stop_if_crashed;

/// A reusable barrier at which a fixed number of threads wait for each other.
#[derive(Debug)]
pub struct Barrier {
    threads: usize,
    /// How many threads have ever arrived.
    arrivals: Monitor<usize>,
}

impl RefUnwindSafe for Barrier {}

/// Whether a thread was the last to reach a [`Barrier`].
#[derive(Debug)]
pub struct BarrierWaitResult(bool);

impl BarrierWaitResult {
    /// Returns true for one thread of each round.
    pub fn is_leader(&self) -> bool {
        self.0
    }
}

impl Barrier {
    /// Creates a barrier for this number of threads.
    pub const fn new(threads: usize) -> Self {
        Barrier { threads, arrivals: Monitor::new(0) }
    }

    /// Waits until all threads have arrived.
    #[track_caller]
    pub fn wait(&self) -> BarrierWaitResult {
        let own = self.arrivals.update(|arrivals| {
            *arrivals += 1;
            *arrivals
        });
        let last = own.next_multiple_of(self.threads.max(1));
        self.arrivals.wait(ThreadOperation::Barrier, None, |arrivals| *arrivals >= last);
        stop_if_crashed();
        BarrierWaitResult(own == last)
    }
}
