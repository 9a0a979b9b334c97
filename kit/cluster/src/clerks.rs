//! Runs the lab's clerks, which never give up, within a time limit.

use std::sync::Arc;

use anyhow::Result;
use labrt::sync::Mutex;
use labrt::time::Duration;
use labrt::{channel, thread};

use crate::lab::{Clerk, Controller, Reply, Request};
use crate::layout::Layout;
use crate::link::Caller;

/// The clerks of the commands.
pub(crate) struct Clerks {
    layout: Layout,
    /// Servers remember each clerk forever, so commands reuse them.
    idle: Mutex<Vec<(Arc<Caller>, Clerk)>>,
}

/// Why a clerk has no result.
pub(crate) enum NoResult {
    TimedOut,
    Panicked(String),
}

impl Clerks {
    pub(crate) fn new(layout: &Layout) -> Self {
        Clerks { layout: layout.clone(), idle: Mutex::default() }
    }

    pub(crate) fn call(
        &self,
        key: &str,
        request: Request,
        limit: Duration,
    ) -> Result<Reply, NoResult> {
        let (caller, clerk) = self.idle.lock().pop().unzip();
        let caller = caller.unwrap_or_else(|| Caller::clerk(&self.layout));
        let (ends, make, key) = (caller.ends(&self.layout), self.layout.lab.clerk, key.to_owned());
        let (reply, clerk) = within(limit, &caller, move || {
            let clerk = clerk.unwrap_or_else(|| make(ends));
            (clerk(&key, &request), clerk)
        })?;
        self.idle.lock().push((caller, clerk));
        Ok(reply)
    }

    /// Runs a job with a new clerk of the controller.
    pub(crate) fn control<R: Send + 'static>(
        &self,
        limit: Duration,
        job: impl FnOnce(&dyn Controller) -> R + Send + 'static,
    ) -> Result<R, NoResult> {
        let make = self.layout.lab.sharding.as_ref().expect("the caller has checked the lab").clerk;
        let caller = Caller::clerk(&self.layout);
        let ends = caller.ends(&self.layout);
        within(limit, &caller, move || job(&*make(ends)))
    }
}

fn within<R: Send + 'static>(
    limit: Duration,
    caller: &Caller,
    job: impl FnOnce() -> R + Send + 'static,
) -> Result<R, NoResult> {
    let (done, result) = channel::bounded(1);
    thread::go("clerk", move || _ = done.send(labrt::catch_panic(job)));
    let result = result.recv_timeout(limit).map_err(|_| NoResult::TimedOut);
    result.and_then(|result| result.map_err(NoResult::Panicked)).inspect_err(|_| caller.abandon())
}
