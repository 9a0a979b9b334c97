//! A thread pool for small jobs outside simulations. Spawning takes as long as a short test.

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "outside all runs")]

use real_crossbeam_channel::{Sender, unbounded};

use crate::run::locks::Shared;

type Job = Box<dyn FnOnce() + Send>;

static IDLE_THREADS: Shared<Vec<Sender<Job>>> = Shared::new(Vec::new());

/// Starts a job at once. Returns `None` if the system cannot start a thread.
pub fn spawn(job: Job) -> Option<()> {
    IDLE_THREADS.with(Vec::pop).or_else(new_thread)?.send(job).ok()
}

fn new_thread() -> Option<Sender<Job>> {
    let (sender, jobs) = unbounded::<Job>();
    let own = sender.clone();
    let work = move || {
        for job in jobs {
            job();
            IDLE_THREADS.with(|idle| idle.push(own.clone()));
        }
    };
    std::thread::Builder::new().spawn(work).ok().map(|_| sender)
}
