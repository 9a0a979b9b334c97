//! Carries the calls of one controller or clerk, and holds or loses some of them.
//!
//! Each call for a group goes to its leader. So a change has the same calls with every seed,
//! although a group has three servers.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrt::sync::{Condvar, Mutex};
use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use tester::Context;
use tester::unstable::Shared;

use super::journal::{Job, Journal};
use crate::{Gid, STORE, ms};

/// How long a caller waits until it learns that a message is lost.
const LOSS_TIMEOUT: Duration = ms(10);

/// What all callers of a case share.
#[derive(Clone)]
pub(super) struct Wires {
    pub(super) context: Context,
    /// The ends to the store and to the leaders.
    pub(super) routes: Arc<Shared<BTreeMap<Gid, ClientEnd>>>,
    pub(super) journal: Arc<Shared<Journal>>,
}

/// A request of a controller or a clerk.
#[derive(Clone)]
pub struct Call {
    pub(super) gid: Gid,
    method: String,
    pub(super) argument: Payload,
}

impl Call {
    /// Returns whether the callee is a group, and not the store.
    pub fn is_to_group(&self) -> bool {
        self.gid != STORE
    }

    /// Returns whether this is a get.
    pub fn is_get(&self) -> bool {
        self.method() == "Get"
    }

    /// Returns whether this is a step of a move, or a put. A get may only look for the leader.
    pub fn writes_to_group(&self) -> bool {
        self.is_to_group() && !self.is_get()
    }

    /// Returns the name of the method without its service.
    pub(super) fn method(&self) -> &str {
        self.method.rsplit('.').next().unwrap_or_default()
    }

    pub(super) fn callee(&self) -> String {
        if self.is_to_group() { format!("group {}", self.gid) } else { "store".to_owned() }
    }
}

/// The message of a call that the network loses.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Loss {
    Request,
    Reply,
}

/// Where a caller stops. An index counts the calls of its job from 0.
#[derive(Clone, PartialEq, Eq)]
pub enum Stop {
    /// The caller does not stop.
    Never,
    /// Before the call with this index.
    Before(usize),
    /// Before the first write to a group.
    BeforeGroup,
    /// Before the call that follows the first write to a group.
    AfterGroup,
    /// Before a call to a group that it has already asked, and that is then in the list.
    BeforeRetry(Vec<Gid>),
    /// After the call with this index, whose request is lost.
    RequestLost(usize),
    /// After the call with this index, whose reply is lost.
    ReplyLost(usize),
    /// After the first write to a group, whose reply is lost.
    GroupReplyLost,
}

struct State {
    /// Calls outside of a job, such as those of a constructor, are not in the journal.
    job: Option<Job>,
    /// The calls of the job.
    calls: Vec<Call>,
    stop: Stop,
    /// The call that waits at the stop.
    held: Option<Call>,
    is_busy: bool,
}

impl State {
    fn must_hold(&self, call: &Call) -> bool {
        match &self.stop {
            Stop::Before(index) => self.calls.len() >= *index,
            Stop::BeforeGroup => call.writes_to_group(),
            Stop::AfterGroup => self.calls.iter().any(Call::writes_to_group),
            Stop::BeforeRetry(asked) => asked.contains(&call.gid),
            _ => false,
        }
    }

    /// Counts a call that goes through. Returns its message that is lost.
    fn pass(&mut self, call: &Call) -> Option<Loss> {
        let loss = match &mut self.stop {
            Stop::RequestLost(index) if *index == self.calls.len() => Some(Loss::Request),
            Stop::ReplyLost(index) if *index == self.calls.len() => Some(Loss::Reply),
            Stop::GroupReplyLost if call.writes_to_group() => Some(Loss::Reply),
            Stop::BeforeRetry(asked) if call.is_to_group() => {
                asked.push(call.gid);
                None
            }
            _ => None,
        };
        self.calls.push(call.clone());
        if loss.is_some() {
            self.stop = Stop::Before(self.calls.len());
        }
        loss
    }
}

/// A controller or a clerk, as the network sees it.
pub(super) struct Caller {
    pub(super) name: String,
    pub(super) wires: Wires,
    state: Mutex<State>,
    changed: Condvar,
}

impl Caller {
    pub(super) fn new(wires: &Wires, name: &str) -> Arc<Self> {
        let state =
            State { job: None, calls: Vec::new(), stop: Stop::Never, held: None, is_busy: false };
        Arc::new(Caller {
            name: name.to_owned(),
            wires: wires.clone(),
            state: Mutex::new(state),
            changed: Condvar::new(),
        })
    }

    /// Returns an end that leads to a group or to the store.
    pub(super) fn end(self: &Arc<Self>, gid: Gid) -> ClientEnd {
        ClientEnd::new(Wire { caller: Arc::clone(self), gid })
    }

    /// Begins a job, and returns it with its number.
    pub(super) fn begin(&self, mut job: Job, stop: Stop) -> Job {
        job.is_disturbed |= stop != Stop::Never;
        self.wires.journal.with(|it| it.begin(&mut job));
        *self.state.lock() =
            State { job: Some(job.clone()), calls: Vec::new(), stop, held: None, is_busy: true };
        job
    }

    pub(super) fn end_job(&self) {
        self.state.lock().is_busy = false;
        self.changed.notify_all();
    }

    /// Returns the latest job.
    pub(super) fn job(&self) -> Job {
        self.state.lock().job.clone().expect("the caller has begun a job")
    }

    /// Returns the calls of the latest job.
    pub(super) fn calls(&self) -> Vec<Call> {
        self.state.lock().calls.clone()
    }

    /// Returns the call that waits at the stop.
    pub(super) fn held(&self) -> Option<Call> {
        self.state.lock().held.clone()
    }

    /// Lets the calls go through until `stop`.
    pub(super) fn release(&self, stop: Stop) {
        let mut state = self.state.lock();
        state.stop = stop;
        state.held = None;
        self.changed.notify_all();
    }

    /// Waits until the job has stopped or ended. Returns `false` if `limit` passes first.
    pub(super) fn wait_until_idle(&self, limit: Duration) -> bool {
        let is_running = |state: &mut State| state.is_busy && state.held.is_none();
        let mut state = self.state.lock();
        self.changed.wait_while_for(&mut state, is_running, limit);
        !is_running(&mut state)
    }

    /// Sends a request, and records it.
    pub(super) fn send(
        &self,
        call: &Call,
        loss: Option<Loss>,
        deadline: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        let Wires { context, routes, journal } = &self.wires;
        let job = self.state.lock().job.clone();
        let entry = job.map(|job| journal.with(|it| it.add_call(&self.name, job, call, loss)));
        if let Some(text) = journal.with(|it| it.two_winners()) {
            context.report().explain_broken_rule(text);
        }
        let end = routes.with(|routes| routes.get(&call.gid).cloned());
        if let Some(end) = end.filter(|_| loss != Some(Loss::Request)) {
            let method = MethodName::parse(&call.method)?;
            let reply = end.transport().call(method, call.argument.clone(), deadline)?;
            if let Some(entry) = entry {
                journal.with(|it| it.add_reply(entry, reply.clone()));
            }
            if loss.is_none() {
                return Ok(reply);
            }
        }
        sleep(LOSS_TIMEOUT);
        Ok(None)
    }
}

struct Wire {
    caller: Arc<Caller>,
    gid: Gid,
}

impl Transport for Wire {
    fn call(
        &self,
        method: MethodName<'_>,
        argument: Payload,
        deadline: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        let call = Call { gid: self.gid, method: method.as_str().to_owned(), argument };
        let mut state = self.caller.state.lock();
        while state.must_hold(&call) {
            if state.held.is_none() {
                state.held = Some(call.clone());
                self.caller.changed.notify_all();
            }
            self.caller.changed.wait(&mut state);
        }
        let loss = state.pass(&call);
        drop(state);
        self.caller.send(&call, loss, deadline)
    }
}
