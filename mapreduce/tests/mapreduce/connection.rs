//! The connection of a simulated worker to its coordinator. The connection loses,
//! delays and repeats calls.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrt::channel::{self, Sender};
use labrt::sync::Mutex;
use labrt::thread::{self, Process, ThreadName};
use labrt::time::{Duration, Instant};

use crate::env::{Ending, Faults, LONGEST, crash};

/// A call on its way to the coordinator.
#[derive(Clone)]
pub(crate) struct Call {
    method: String,
    argument: Payload,
}

/// The calls that workers made right after they had worked on a task. Most of these
/// calls report how the task ended.
pub(crate) type Reports = Arc<Mutex<Vec<Call>>>;

/// The coordinator of a job, as connections see it.
#[derive(Clone)]
pub(crate) struct Host {
    /// A reliable way to the coordinator. This file adds the faults.
    end: ClientEnd,
    /// Who calls, for the trace.
    caller: ThreadName,
    /// Whether the coordinator's process has ended.
    is_gone: Arc<AtomicBool>,
}

impl Host {
    pub(crate) fn new(end: ClientEnd, caller: String, is_gone: Arc<AtomicBool>) -> Self {
        Host { end, caller: caller.into(), is_gone }
    }

    /// Delivers a call. Returns `None` if the coordinator's process ends before it
    /// replies.
    pub(crate) fn deliver(&self, call: Call) -> Result<Option<Payload>, CallError> {
        self.deliver_until(call, || false)
    }

    /// Delivers a call, and asks `breaks` after each 100 ms without a reply. If the
    /// connection breaks, returns `None` while the coordinator still handles the call.
    fn deliver_until(
        &self,
        call: Call,
        breaks: impl Fn() -> bool,
    ) -> Result<Option<Payload>, CallError> {
        let (sender, reply) = channel::bounded(1);
        let (end, is_gone) = (self.end.transport(), Arc::clone(&self.is_gone));
        let Call { method, argument } = call;
        go_in_network(self.caller.clone(), move || {
            thread::sleep(Duration::from_micros(labrt::rng().below(2000)));
            if !is_gone.load(Relaxed) {
                // Ignore an error: the worker may have stopped waiting for the reply.
                let _ = sender
                    .send(MethodName::parse(&method).and_then(|m| end.call(m, argument, None)));
            }
        });
        while !self.is_gone.load(Relaxed) {
            match reply.recv_timeout(Duration::from_millis(100)) {
                Ok(reply) => return reply,
                Err(channel::RecvTimeoutError::Timeout) if !breaks() => {}
                Err(_) => break,
            }
        }
        Ok(None)
    }

    /// Delivers a call after a delay of up to 15 seconds, and ignores the reply.
    fn deliver_late(&self, call: Call) {
        let (host, delay) = (self.clone(), labrt::rng().below(LONGEST));
        go_in_network(self.caller.clone(), move || {
            thread::sleep(Duration::from_millis(delay));
            let _ = host.deliver(call);
        });
    }
}

/// Starts a job that goes on if the calling worker crashes.
fn go_in_network(name: ThreadName, job: impl FnOnce() + Send + 'static) {
    Process::new().run(|| thread::go(name, job));
}

/// The connection of a worker.
pub(crate) struct Connection {
    pub(crate) host: Host,
    pub(crate) faults: Arc<Faults>,
    /// Whether the worker has worked on a task since its last call. If so, its next
    /// call is probably a report.
    pub(crate) worked: Arc<AtomicBool>,
    pub(crate) reports: Reports,
    pub(crate) ended: Sender<Ending>,
}

impl Transport for Connection {
    fn call(
        &self,
        method: MethodName<'_>,
        argument: Payload,
        _: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        let call = Call { method: method.to_string(), argument };
        let is_report = self.worked.swap(false, Relaxed);
        if is_report {
            self.reports.lock().push(call.clone());
        }
        if !self.faults.strike(if is_report { 3 } else { 15 }) {
            return self.host.deliver_until(call, || self.faults.strike(150));
        }
        match labrt::rng().below(6) {
            // The call arrives twice.
            0 => {
                self.host.deliver_late(call.clone());
                return self.host.deliver(call);
            }
            // The call arrives when the worker has stopped waiting.
            1 => self.host.deliver_late(call),
            // The reply is lost.
            2 => _ = self.host.deliver(call)?,
            // The worker crashes before it gets the reply.
            3 => {
                self.host.deliver(call)?;
                crash(&self.ended);
            }
            // The worker crashes before it sends the call.
            4 => crash(&self.ended),
            // The call is lost.
            _ => {}
        }
        thread::sleep(Duration::from_millis(labrt::rng().below(100)));
        Ok(None)
    }
}
