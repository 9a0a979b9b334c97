//! Runs the lab's clients (clerks) with a timeout, since they would otherwise retry forever.

use std::sync::Arc;

use anyhow::Result;
use labrt::sync::Mutex;
use labrt::time::Duration;
use labrt::{channel, thread};

use crate::client::Caller;
use crate::lab::{Clerk, Controller, Reply, Request};
use crate::layout::Layout;

/// The clerks that execute the user's commands.
pub(crate) struct ClerkPool {
    layout: Layout,
    /// Servers remember each clerk forever, so commands reuse them.
    idle: Mutex<Vec<(Arc<Caller>, Clerk)>>,
}

pub(crate) enum ClerkError {
    TimedOut,
    Panicked(String),
}

impl ClerkPool {
    pub(crate) fn new(layout: &Layout) -> Self {
        ClerkPool { layout: layout.clone(), idle: Mutex::default() }
    }

    pub(crate) fn call(
        &self,
        key: &str,
        request: Request,
        timeout: Duration,
    ) -> Result<Reply, ClerkError> {
        let (caller, clerk) = self.idle.lock().pop().unzip();
        let caller = caller.unwrap_or_else(|| Caller::for_clerk(&self.layout));
        let (ends, make, key) =
            (caller.client_ends(&self.layout), self.layout.lab.clerk, key.to_owned());
        let (reply, clerk) = run_with_timeout(timeout, &caller, move || {
            let clerk = clerk.unwrap_or_else(|| make(ends));
            (clerk(&key, &request), clerk)
        })?;
        self.idle.lock().push((caller, clerk));
        Ok(reply)
    }

    /// Runs a job with a new client of the shard controller.
    pub(crate) fn with_controller<R: Send + 'static>(
        &self,
        timeout: Duration,
        job: impl FnOnce(&dyn Controller) -> R + Send + 'static,
    ) -> Result<R, ClerkError> {
        let make = self.layout.lab.sharding.as_ref().expect("the caller has checked the lab").clerk;
        let caller = Caller::for_clerk(&self.layout);
        let ends = caller.client_ends(&self.layout);
        run_with_timeout(timeout, &caller, move || job(&*make(ends)))
    }
}

fn run_with_timeout<R: Send + 'static>(
    timeout: Duration,
    caller: &Caller,
    job: impl FnOnce() -> R + Send + 'static,
) -> Result<R, ClerkError> {
    let (done, result) = channel::bounded(1);
    thread::go("clerk", move || _ = done.send(labrt::catch_panic(job)));
    let result = result.recv_timeout(timeout).map_err(|_| ClerkError::TimedOut);
    result.and_then(|result| result.map_err(ClerkError::Panicked)).inspect_err(|_| caller.cancel())
}
