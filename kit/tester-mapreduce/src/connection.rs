//! Connects a simulated worker to its coordinator, and drops, delays and duplicates its calls.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrt::channel;
use labrt::sync::Mutex;
use labrt::thread::{self, Process};
use labrt::time::{Duration, Instant};

use crate::env::{Faults, LONGEST};
use crate::job::DONE_POLL_INTERVAL;
use crate::journal::{self, Actor, Event};
use crate::process::Program;

type Reply = Result<Option<Payload>, CallError>;

/// A call on its way to the coordinator.
#[derive(Clone)]
pub struct Call {
    method: String,
    argument: Payload,
}

/// The calls that workers made right after working on a task. Most report the task's outcome.
pub(crate) type TaskReports = Arc<Mutex<Vec<Call>>>;

/// Delivers one caller's RPCs to the coordinator.
#[derive(Clone)]
pub(crate) struct CoordinatorLink {
    /// A reliable connection to the coordinator. This module adds the faults.
    pub(crate) end: ClientEnd,
    pub(crate) caller: Actor,
    pub(crate) coordinator: Arc<Program>,
}

impl CoordinatorLink {
    /// Delivers a call. Returns `None` if the coordinator ends before it replies.
    pub(crate) fn deliver(&self, call: Call) -> Reply {
        self.deliver_until(call, || false)
    }

    /// Delivers a call, polling `breaks` every 100 ms until the reply arrives. If the connection
    /// breaks, returns `None` while the coordinator still handles the call.
    fn deliver_until(&self, call: Call, breaks: impl Fn() -> bool) -> Reply {
        let (sender, reply) = channel::bounded(1);
        let link = self.clone();
        self.spawn_detached(move || {
            thread::sleep(Duration::from_micros(labrt::rng().below(2000)));
            if !link.coordinator.has_ended() {
                // Ignore an error: the worker may have stopped waiting for the reply.
                let _ = sender.send(link.dispatch(call));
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

    /// Passes a call to the coordinator, and records it in the journal.
    fn dispatch(&self, Call { method, argument }: Call) -> Reply {
        let entry = journal::Call {
            method: strip_service_name(&method),
            argument: argument.content().unwrap_or_default().to_owned(),
            sent: argument.message().unwrap_or_default() as f64 / 1e9,
            reply: None,
            states: None,
        };
        let machine = &self.coordinator.machine;
        let before = machine.record_state();
        let step = machine.journal.with(|journal| journal.add(self.caller, Event::Call(entry)));
        let reply = self.end.transport().call(MethodName::parse(&method)?, argument, None)?;
        let states = before.zip(machine.record_state());
        machine.journal.with(|journal| {
            if let (Event::Call(call), Some(reply)) = (&mut journal.steps[step].what, &reply) {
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
        let link = self.clone();
        self.spawn_detached(move || {
            thread::sleep(delay);
            let _ = link.deliver(call);
        });
    }

    /// Spawns a thread that survives a crash of the calling worker.
    fn spawn_detached(&self, job: impl FnOnce() + Send + 'static) {
        Process::new().run(|| thread::go(self.caller.to_string(), job));
    }
}

fn strip_service_name(method: &str) -> String {
    method.rsplit('.').next().unwrap_or(method).to_owned()
}

/// A worker's connection to the coordinator, which injects RPC faults.
pub(crate) struct Connection {
    pub(crate) link: CoordinatorLink,
    pub(crate) worker: Arc<Program>,
    pub(crate) faults: Arc<Faults>,
    /// Whether the reply to a report may be delayed until after the next call of `done`.
    pub(crate) delays_replies: bool,
    /// Whether the worker ran a task since its last call, so that the next is probably a report.
    pub(crate) has_run_task: Arc<AtomicBool>,
    pub(crate) reports: TaskReports,
}

impl Transport for Connection {
    fn call(&self, method: MethodName<'_>, argument: Payload, _: Option<Instant>) -> Reply {
        let call = Call { method: method.to_string(), argument };
        let is_report = self.has_run_task.swap(false, Relaxed);
        if is_report {
            self.reports.lock().push(call.clone());
            if let Some(stalls) = self.worker.machine.stalls.get() {
                stalls.record_report(self.link.clone(), call.clone());
            }
        }
        if !self.faults.strike(if is_report { 3 } else { 15 }) {
            let reply = self.link.deliver_until(call, || self.faults.strike(150));
            if is_report && self.delays_replies && labrt::rng().chance(1, 2) {
                thread::sleep(DONE_POLL_INTERVAL);
            }
            return reply;
        }
        let name = strip_service_name(&call.method);
        match labrt::rng().below(6) {
            // The call arrives twice.
            0 => {
                self.link.deliver_late(call.clone());
                return self.link.deliver(call);
            }
            // The call arrives when the worker has stopped waiting.
            1 => self.link.deliver_late(call),
            // The reply is lost.
            2 => _ = self.link.deliver(call)?,
            3 => {
                self.link.deliver(call)?;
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

/// A worker's outermost transport. It records every failed call, whichever fault caused it.
pub(crate) struct RecordingTransport {
    pub(crate) end: ClientEnd,
    pub(crate) worker: Arc<Program>,
}

impl Transport for RecordingTransport {
    fn call(&self, method: MethodName<'_>, argument: Payload, deadline: Option<Instant>) -> Reply {
        self.worker.crash_if_it_rewrote();
        let name = strip_service_name(method.as_str());
        let reply = self.end.transport().call(method, argument, deadline)?;
        if reply.is_none() {
            self.worker.note(Event::Unanswered(name));
        }
        Ok(reply)
    }
}
