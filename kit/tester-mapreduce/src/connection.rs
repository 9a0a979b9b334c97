//! The connection of a simulated worker to its coordinator. The connection loses,
//! delays and repeats calls.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrt::channel;
use labrt::sync::Mutex;
use labrt::thread::{self, Process};
use labrt::time::{Duration, Instant};

use crate::env::{Faults, LONGEST};
use crate::job::DONE_INTERVAL;
use crate::journal::{self, What, Who};
use crate::program::Program;

type Reply = Result<Option<Payload>, CallError>;

/// A call on its way to the coordinator.
#[derive(Clone)]
pub struct Call {
    method: String,
    argument: Payload,
}

/// The calls that workers made right after they had worked on a task. Most of these
/// calls report how the task ended.
pub(crate) type Reports = Arc<Mutex<Vec<Call>>>;

/// The coordinator of a job, as a connection sees it.
#[derive(Clone)]
pub(crate) struct Host {
    /// A reliable way to the coordinator. This file adds the faults.
    pub(crate) end: ClientEnd,
    pub(crate) caller: Who,
    pub(crate) coordinator: Arc<Program>,
}

impl Host {
    /// Delivers a call. Returns `None` if the coordinator ends before it replies.
    pub(crate) fn deliver(&self, call: Call) -> Reply {
        self.deliver_until(call, || false)
    }

    /// Delivers a call, and asks `breaks` after each 100 ms without a reply. If the
    /// connection breaks, returns `None` while the coordinator still handles the call.
    fn deliver_until(&self, call: Call, breaks: impl Fn() -> bool) -> Reply {
        let (sender, reply) = channel::bounded(1);
        let host = self.clone();
        self.go_in_network(move || {
            thread::sleep(Duration::from_micros(labrt::rng().below(2000)));
            if !host.coordinator.has_ended() {
                // Ignore an error: the worker may have stopped waiting for the reply.
                let _ = sender.send(host.hand_over(call));
            }
        });
        while !self.coordinator.has_ended() {
            match reply.recv_timeout(Duration::from_millis(100)) {
                Ok(reply) => return reply,
                Err(channel::RecvTimeoutError::Timeout) if !breaks() => {}
                Err(_) => break,
            }
        }
        Ok(None)
    }

    /// Gives a call to the coordinator, and notes it in the journal.
    fn hand_over(&self, Call { method, argument }: Call) -> Reply {
        let noted = journal::Call {
            method: short_name(&method),
            argument: argument.content().unwrap_or_default().to_owned(),
            sent: argument.message().unwrap_or_default() as f64 / 1e9,
            reply: None,
            states: None,
        };
        let machine = &self.coordinator.machine;
        let before = machine.note_state();
        let step = machine.journal.with(|journal| journal.add(self.caller, What::Call(noted)));
        let reply = self.end.transport().call(MethodName::parse(&method)?, argument, None)?;
        let states = before.zip(machine.note_state()).filter(|(before, after)| before != after);
        machine.journal.with(|journal| {
            if let (What::Call(call), Some(reply)) = (&mut journal.steps[step].what, &reply) {
                call.reply = Some((journal::now(), reply.content().unwrap_or_default().to_owned()));
                call.states = states;
            }
        });
        Ok(reply)
    }

    /// Delivers a call after a delay of up to 15 seconds, and ignores the reply.
    fn deliver_late(&self, call: Call) {
        self.deliver_after(Duration::from_millis(labrt::rng().below(LONGEST)), call);
    }

    pub(crate) fn deliver_after(&self, delay: Duration, call: Call) {
        let host = self.clone();
        self.go_in_network(move || {
            thread::sleep(delay);
            let _ = host.deliver(call);
        });
    }

    /// Starts a job that goes on if the calling worker crashes.
    fn go_in_network(&self, job: impl FnOnce() + Send + 'static) {
        Process::new().run(|| thread::go(self.caller.to_string(), job));
    }
}

/// Returns the name of a method without its service.
fn short_name(method: &str) -> String {
    method.rsplit('.').next().unwrap_or(method).to_owned()
}

/// The connection of a worker.
pub(crate) struct Connection {
    pub(crate) host: Host,
    pub(crate) worker: Arc<Program>,
    pub(crate) faults: Arc<Faults>,
    /// Whether the reply to a report may take until `done` has been called again.
    pub(crate) holds_replies: bool,
    /// Whether the worker has worked on a task since its last call. If so, its next
    /// call is probably a report.
    pub(crate) worked: Arc<AtomicBool>,
    pub(crate) reports: Reports,
}

impl Transport for Connection {
    fn call(&self, method: MethodName<'_>, argument: Payload, _: Option<Instant>) -> Reply {
        let call = Call { method: method.to_string(), argument };
        let is_report = self.worked.swap(false, Relaxed);
        if is_report {
            self.reports.lock().push(call.clone());
            if let Some(stalls) = self.worker.machine.stalls.get() {
                stalls.note_report(self.host.clone(), call.clone());
            }
        }
        if !self.faults.strike(if is_report { 3 } else { 15 }) {
            let reply = self.host.deliver_until(call, || self.faults.strike(150));
            if is_report && self.holds_replies && labrt::rng().chance(1, 2) {
                thread::sleep(DONE_INTERVAL);
            }
            return reply;
        }
        let name = short_name(&call.method);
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
            3 => {
                self.host.deliver(call)?;
                self.worker.crash(&format!("before it got the reply to {name}"));
            }
            4 => self.worker.crash(&format!("before it sent {name}")),
            // The call is lost.
            _ => {}
        }
        thread::sleep(Duration::from_millis(labrt::rng().below(100)));
        Ok(None)
    }
}

/// The end that a worker gets. It notes each call that fails, whichever fault is the reason.
pub(crate) struct Noted {
    pub(crate) end: ClientEnd,
    pub(crate) worker: Arc<Program>,
}

impl Transport for Noted {
    fn call(&self, method: MethodName<'_>, argument: Payload, deadline: Option<Instant>) -> Reply {
        self.worker.crash_if_it_rewrote();
        let name = short_name(method.as_str());
        let reply = self.end.transport().call(method, argument, deadline)?;
        if reply.is_none() {
            self.worker.note(What::Unanswered(name));
        }
        Ok(reply)
    }
}
