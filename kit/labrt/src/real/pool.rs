//! The elastic thread pool, which runs RPC handlers.
//!
//! A job goes to an idle worker if there is one, and to a new worker otherwise. A fixed-size pool
//! could deadlock: all its workers may run handlers that wait for a queued job. A new thread per
//! job would cost 50 to 200 us, while reusing an idle worker costs only a few.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, unbounded};

use super::{CURRENT_RUN, RealRun};
use crate::sim::Job;

/// How long an idle worker waits for a job before it ends.
const IDLE_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Pool {
    /// The number of idle workers that no job has claimed.
    idle_workers: Arc<AtomicUsize>,
    job_sender: Sender<Job>,
    job_receiver: Receiver<Job>,
}

impl Pool {
    pub(super) fn new() -> Self {
        let (job_sender, job_receiver) = unbounded();
        Pool { idle_workers: Arc::new(AtomicUsize::new(0)), job_sender, job_receiver }
    }

    /// Runs a job on an idle worker or on a new one. Returns an error if the
    /// system cannot start a new thread.
    pub(super) fn spawn(&self, run: &Arc<RealRun>, job: Job) -> io::Result<()> {
        if claim_idle_worker(&self.idle_workers) {
            self.job_sender.send(job).expect("the pool has its own receiver");
            return Ok(());
        }
        let (run, idle_workers, job_receiver) =
            (Arc::clone(run), Arc::clone(&self.idle_workers), self.job_receiver.clone());
        let worker = std::thread::Builder::new().name("pool".into()).spawn(move || {
            CURRENT_RUN.set(Some(run));
            run_worker(job, &idle_workers, &job_receiver);
        });
        worker.map(drop)
    }
}

/// Claims an idle worker by decrementing the count. An idle worker that wants
/// to end must first claim itself in the same way. So a worker that is claimed
/// for a job cannot end before it gets the job.
fn claim_idle_worker(idle_workers: &AtomicUsize) -> bool {
    idle_workers
        .try_update(Ordering::SeqCst, Ordering::SeqCst, |count| count.checked_sub(1))
        .is_ok()
}

/// Runs jobs until none arrives for [`IDLE_TIMEOUT`].
fn run_worker(first: Job, idle_workers: &AtomicUsize, job_receiver: &Receiver<Job>) {
    let mut job = first;
    loop {
        // Ignore errors: the hook has already recorded any panic, and `exit` is not a failure.
        let _ = catch_unwind(AssertUnwindSafe(job));
        idle_workers.fetch_add(1, Ordering::SeqCst);
        job = match job_receiver.recv_timeout(IDLE_TIMEOUT) {
            Ok(next) => next,
            Err(_) if claim_idle_worker(idle_workers) => return,
            Err(_) => job_receiver.recv().expect("a claimed worker gets its job"),
        };
    }
}
