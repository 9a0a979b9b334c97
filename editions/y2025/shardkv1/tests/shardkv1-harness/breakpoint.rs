//! Stops a controller at one of its calls, as a debugger stops a program.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrt::sync::{Condvar, Mutex};
use labrt::time::Instant;
use tester::unstable::Shared;

use super::puts::Puts;
use super::{Gid, STORE};

/// What the threads of a controller may do.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// They run.
    Running,
    /// They run until they have made this many calls.
    Counting(u64),
    /// They run until they call a group other than this one.
    Visiting(Gid),
    /// The next call waits. It goes to this group.
    Stopped(Gid),
}

/// Decides before each call of a controller whether the controller goes on.
pub(crate) struct Breakpoint {
    state: Mutex<State>,
    changed: Condvar,
    /// How often the controller has called each group.
    calls: Mutex<BTreeMap<Gid, u64>>,
    pub(crate) puts: Shared<Puts>,
    is_wrong_version: fn(&[u8]) -> bool,
}

impl Breakpoint {
    /// Creates a breakpoint that is off.
    pub(crate) fn new(is_wrong_version: fn(&[u8]) -> bool) -> Arc<Self> {
        Arc::new(Breakpoint {
            state: Mutex::new(State::Running),
            changed: Condvar::new(),
            calls: Mutex::default(),
            puts: Shared::default(),
            is_wrong_version,
        })
    }

    /// Returns an end that asks the breakpoint before each call. It leads to the group `gid`.
    pub(crate) fn watch(self: &Arc<Self>, end: &ClientEnd, gid: Gid) -> ClientEnd {
        ClientEnd::new(WatchedEnd { end: end.transport(), gid, breakpoint: Arc::clone(self) })
    }

    fn set(&self, state: State) {
        *self.state.lock() = state;
        self.changed.notify_all();
    }

    /// Lets the controller make `calls` more calls. The next call then waits.
    pub(crate) fn stop_after(&self, calls: u64) {
        self.set(State::Counting(calls));
    }

    /// Lets the controller call the group `gid`. Any other call then waits. Has no effect if
    /// the controller has completed its work since one of its threads stopped.
    pub(crate) fn stop_after_visit(&self, gid: Gid) {
        let mut state = self.state.lock();
        if matches!(*state, State::Stopped(_)) {
            *state = State::Visiting(gid);
            self.changed.notify_all();
        }
    }

    /// Waits until the controller has stopped, or until [`resume`](Self::resume). If it has
    /// stopped, returns the group that it is about to call.
    pub(crate) fn wait(&self) -> Option<Gid> {
        let mut state = self.state.lock();
        loop {
            match *state {
                State::Running => return None,
                State::Stopped(gid) => return Some(gid),
                State::Counting(_) | State::Visiting(_) => self.changed.wait(&mut state),
            }
        }
    }

    /// Lets the controller run.
    pub(crate) fn resume(&self) {
        self.set(State::Running);
    }

    /// Returns how many calls to a group the controller has begun.
    pub(crate) fn calls_to(&self, gid: Gid) -> u64 {
        self.calls.lock().get(&gid).copied().unwrap_or(0)
    }

    /// Counts a call to group `gid`, and blocks it while the controller is stopped.
    fn pass(&self, gid: Gid) {
        *self.calls.lock().entry(gid).or_default() += 1;
        let mut state = self.state.lock();
        match *state {
            State::Visiting(visited) if gid == visited => {}
            State::Counting(0) | State::Visiting(_) => {
                *state = State::Stopped(gid);
                self.changed.notify_all();
            }
            State::Counting(calls) => *state = State::Counting(calls - 1),
            _ => {}
        }
        while matches!(*state, State::Stopped(_)) {
            self.changed.wait(&mut state);
        }
    }
}

/// An end of a controller.
struct WatchedEnd {
    end: Arc<dyn Transport>,
    gid: Gid,
    breakpoint: Arc<Breakpoint>,
}

impl Transport for WatchedEnd {
    fn call(
        &self,
        method: MethodName<'_>,
        argument: Payload,
        deadline: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        self.breakpoint.pass(self.gid);
        if self.gid != STORE {
            self.breakpoint.puts.with(Puts::note_call_to_group);
        }
        let reply = self.end.call(method, argument.clone(), deadline)?;
        if self.gid == STORE && method.as_str() == "KVServer.Put" {
            let Breakpoint { puts, is_wrong_version, .. } = &*self.breakpoint;
            puts.with(|puts| puts.note_put(argument, reply.clone(), *is_wrong_version));
        }
        Ok(reply)
    }
}
