//! The elastic thread pool, which runs RPC handlers.
//!
//! A job never waits in the queue for a busy worker. A pool of a fixed size
//! could deadlock: all its workers may run handlers that wait for a job, while
//! this job waits in the queue for a worker. A new thread for each job would
//! cost 50 to 200 us, but reusing an idle worker costs only a few us. So the
//! pool first tries to claim an idle worker for the job. If there is an idle
//! worker, the pool queues the job for it. Otherwise the pool starts a new
//! worker.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, unbounded};

use super::{RUN, RealRun};
use crate::sim::Job;

/// How long an idle worker waits for a job before it ends.
const IDLE_TIMEOUT: Duration = Duration::from_secs(5);

/// An elastic thread pool; see the module documentation.
pub(super) struct Pool {
    /// The number of idle workers that no job has claimed.
    idle: Arc<AtomicUsize>,
    jobs: Sender<Job>,
    queue: Receiver<Job>,
}

impl Pool {
    pub(super) fn new() -> Self {
        let (jobs, queue) = unbounded();
        Pool { idle: Arc::new(AtomicUsize::new(0)), jobs, queue }
    }

    /// Runs a job on an idle worker or on a new one. Returns an error if the
    /// system cannot start a new thread.
    pub(super) fn go(&self, run: &Arc<RealRun>, job: Job) -> io::Result<()> {
        if claim_idle_worker(&self.idle) {
            self.jobs.send(job).expect("the pool has its own receiver");
            return Ok(());
        }
        let (run, idle, queue) = (Arc::clone(run), Arc::clone(&self.idle), self.queue.clone());
        let worker = std::thread::Builder::new().name("pool".into()).spawn(move || {
            RUN.set(Some(run));
            run_worker(job, &idle, &queue);
        });
        worker.map(drop)
    }
}

/// Claims an idle worker by decrementing the count. An idle worker that wants
/// to end must first claim itself in the same way. So a worker that is claimed
/// for a job cannot end before it gets the job.
#[allow(deprecated, deprecated_in_future, reason = "try_update needs Rust 1.95")]
fn claim_idle_worker(idle: &AtomicUsize) -> bool {
    idle.fetch_update(Ordering::SeqCst, Ordering::SeqCst, |count| count.checked_sub(1)).is_ok()
}

/// Runs jobs until none arrives for [`IDLE_TIMEOUT`].
fn run_worker(first: Job, idle: &AtomicUsize, queue: &Receiver<Job>) {
    let mut job = first;
    loop {
        // Ignore an error: after a panic the hook has already recorded the
        // failure, and a call of `exit` is not a failure.
        let _ = catch_unwind(AssertUnwindSafe(job));
        idle.fetch_add(1, Ordering::SeqCst);
        job = match queue.recv_timeout(IDLE_TIMEOUT) {
            Ok(next) => next,
            Err(_) if claim_idle_worker(idle) => return,
            Err(_) => queue.recv().expect("a claimed worker gets its job"),
        };
    }
}
