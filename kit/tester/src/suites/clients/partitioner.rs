//! Repeatedly splits a cluster into two random partitions.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrt::thread::sleep;
use labrt::time::Duration;

use crate::unstable::Wiring;
use crate::{Context, Helper};

/// The course's upper bound for the time of an election.
pub(crate) const ELECTION_TIMEOUT: Duration = Duration::from_secs(1);

/// A thread that partitions the servers at random, about once a second. When
/// the thread stops, the servers stay in their last partition.
#[must_use = "the partitioner runs until `stop` is called"]
pub struct Partitioner {
    stop: Arc<AtomicBool>,
    thread: Helper<()>,
}

impl Partitioner {
    #[track_caller]
    pub(super) fn start(context: &Context, wiring: Arc<Wiring>) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let (stopped, test) = (Arc::clone(&stop), context.clone());
        let thread = context.spawn("partitioner", move || {
            while !stopped.load(Ordering::Relaxed) {
                partition_at_random(&test, &wiring);
                sleep(ELECTION_TIMEOUT + Duration::from_millis(labrt::rng().below(200)));
            }
        });
        Partitioner { stop, thread }
    }

    /// Stops and joins the thread. It first finishes its pause, which can take over a second.
    pub fn stop(self) {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join();
    }
}

fn partition_at_random(context: &Context, wiring: &Wiring) {
    let (heads, tails): (Vec<usize>, Vec<usize>) =
        (0..wiring.servers().len()).partition(|_| labrt::rng().chance(1, 2));
    wiring.partition(context, &[&heads, &tails]);
}
