//! A replicated state machine on Paxos.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use bytes::Bytes;
use labrpc::{ClientEnd, Service, codec};
use parking_lot::{Condvar, Mutex};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::paxos::Paxos;
use crate::state::Fate;

/// A deterministic state machine: the part of a service that is the same on
/// every server. The same operations in the same order must lead to the same
/// state.
pub trait StateMachine: Send + 'static {
    /// The operations that the servers agree on.
    type Op: Serialize + DeserializeOwned + Send;

    /// The result of an operation.
    type Reply: Send;

    /// Executes one operation.
    fn apply(&mut self, op: Self::Op) -> Self::Reply;
}

/// How often a server looks for decisions that it has not executed.
const CATCH_UP_INTERVAL: Duration = Duration::from_millis(100);

/// Identifies an operation among all operations of all servers. It is a random
/// number.
type Ticket = u64;

/// One server's copy of a replicated state machine.
///
/// The value of each instance of Paxos is a batch of operations. The server
/// executes the batches in the order of the instances, also if it gets no
/// requests itself.
pub struct Replica<S: StateMachine> {
    paxos: Arc<Paxos>,
    executed: Mutex<Executed<S>>,
    /// A thread holds this lock while it proposes batches and executes the decisions.
    turn: Mutex<()>,
    calls: Mutex<Calls<S>>,
    /// Wakes the callers when a batch is executed.
    answered: Condvar,
}

/// The calls of `submit` on this server.
struct Calls<S: StateMachine> {
    /// The operations of the next batch.
    queue: Vec<(Ticket, S::Op)>,
    /// The replies that their callers have not taken yet.
    replies: BTreeMap<Ticket, S::Reply>,
    /// Whether one of the callers proposes a batch. The others wait for it.
    is_proposing: bool,
}

/// What the server has executed so far.
struct Executed<S> {
    /// The first instance that is not executed yet.
    next: u64,
    /// The state after all instances before `next`.
    machine: S,
}

impl<S: StateMachine> Replica<S> {
    /// Starts a server. `machine` is the state before the first operation. See
    /// [`Paxos::make`] for the other arguments.
    pub fn make(peers: Vec<ClientEnd>, me: usize, machine: S) -> Arc<Self> {
        Self::resume(Paxos::make(peers, me), 0, machine)
    }

    /// Starts a server again. `machine` is the state before instance `next`. The
    /// server executes this instance and all later ones.
    pub fn resume(paxos: Arc<Paxos>, next: u64, machine: S) -> Arc<Self> {
        let replica = Arc::new(Replica {
            paxos,
            executed: Mutex::new(Executed { next, machine }),
            turn: Mutex::default(),
            calls: Mutex::new(Calls {
                queue: Vec::new(),
                replies: BTreeMap::new(),
                is_proposing: false,
            }),
            answered: Condvar::new(),
        });
        let follower = Arc::clone(&replica);
        thread::spawn(move || follower.keep_up());
        replica
    }

    /// Returns the service that the other servers call.
    pub fn paxos_service(&self) -> Service {
        self.paxos.service()
    }

    /// Returns this server's Paxos.
    pub fn paxos(&self) -> &Arc<Paxos> {
        &self.paxos
    }

    /// Executes an operation on all servers, and returns its reply. Waits as
    /// long as no majority of the servers can communicate. Returns `None` if
    /// this server is killed; the operation may still be executed.
    pub fn submit(&self, op: S::Op) -> Option<S::Reply> {
        let ticket: u64 = rand::random();
        let mut calls = self.calls.lock();
        calls.queue.push((ticket, op));
        while !self.paxos.is_killed() {
            if let Some(reply) = calls.replies.remove(&ticket) {
                return Some(reply);
            }
            if calls.is_proposing {
                self.answered.wait(&mut calls);
                continue;
            }
            // Propose the operations of all callers that wait.
            let batch = std::mem::take(&mut calls.queue);
            calls.is_proposing = true;
            drop(calls);
            let replies = self.execute(&batch);
            calls = self.calls.lock();
            calls.replies.extend(replies.into_iter().flatten());
            calls.is_proposing = false;
            self.answered.notify_all();
        }
        None
    }

    /// Reads the state of this server. It may be older than that of other
    /// servers.
    pub fn read<R>(&self, read: impl FnOnce(&S) -> R) -> R {
        read(&self.executed.lock().machine)
    }

    /// Returns a copy of this server's state, and the first instance that this
    /// state does not include.
    pub fn copy(&self) -> (u64, S)
    where
        S: Clone,
    {
        let executed = self.executed.lock();
        (executed.next, executed.machine.clone())
    }

    /// Replaces the state of this server by a [copy](Self::copy) of another
    /// server's state. Has no effect if the copy is not newer.
    ///
    /// A server needs a copy if no server knows the decision of its next instance
    /// any more. This happens only after servers have lost their disks.
    ///
    /// This server cannot know which of its own operations the copy includes. So an
    /// operation that is in progress here may be executed twice.
    pub fn install(&self, next: u64, machine: S) {
        let mut executed = self.executed.lock();
        if next > executed.next {
            *executed = Executed { next, machine };
            drop(executed);
            // This wakes a thread that waits for an instance before `next`.
            self.paxos.done(next - 1);
        }
    }

    /// The first instance that this server has not executed.
    pub fn next(&self) -> u64 {
        self.executed.lock().next
    }

    /// Calls `show` with the [next](Self::next) instance and the state, so that a test can
    /// compare the replicas. Does nothing if the lock is held. `show` must not wait.
    pub fn show_replica(&self, show: impl FnOnce(u64, &S)) {
        if let Some(executed) = self.executed.try_lock() {
            show(executed.next, &executed.machine);
        }
    }

    /// Stops this server. Returns immediately.
    pub fn kill(&self) {
        self.paxos.kill();
    }

    /// Proposes a batch for the next instance, until it wins one. Executes the
    /// batches that win the instances before.
    fn execute(&self, batch: &Vec<(Ticket, S::Op)>) -> Option<Vec<(Ticket, S::Reply)>> {
        let _turn = self.turn.lock();
        let own = Bytes::from(codec::encode(batch));
        while !self.paxos.is_killed() {
            let next = self.next();
            self.paxos.start(next, own.clone());
            let Some(decided) = self.paxos.wait(next) else {
                // Another thread has to install a newer state, or the server is killed.
                thread::sleep(CATCH_UP_INTERVAL);
                continue;
            };
            let replies = self.apply(next, &decided);
            if replies.is_some() && decided == own {
                return replies;
            }
        }
        None
    }

    /// Executes the batch that has won an instance. Returns `None` if `install` has
    /// replaced the state in the meantime.
    fn apply(&self, seq: u64, decided: &[u8]) -> Option<Vec<(Ticket, S::Reply)>> {
        let batch: Vec<(Ticket, S::Op)> =
            codec::decode(decided).expect("every value is a batch of operations");
        let mut executed = self.executed.lock();
        if executed.next != seq {
            return None;
        }
        let machine = &mut executed.machine;
        let replies = batch.into_iter().map(|(ticket, op)| (ticket, machine.apply(op))).collect();
        executed.next += 1;
        drop(executed);
        self.paxos.done(seq);
        Some(replies)
    }

    /// Executes what the other servers have agreed on, until the server is
    /// killed. Without this, a server without requests would need all instances,
    /// and no server could forget them.
    fn keep_up(&self) {
        let mut missing = None;
        while !self.paxos.is_killed() {
            thread::sleep(CATCH_UP_INTERVAL);
            // If another thread has the turn, it executes the decisions.
            let Some(_turn) = self.turn.try_lock() else { continue };
            let mut next = self.next();
            while let Fate::Decided(value) = self.paxos.status(next) {
                self.apply(next, &value);
                next = self.next();
            }
            // An instance that stays open may be decided, but the message was lost. Propose an
            // empty batch to find out.
            let open = (self.paxos.max() >= Some(next)).then_some(next);
            while open.is_some() && open == missing && self.paxos.max() >= Some(next) {
                self.paxos.start(next, codec::encode(&Vec::<(Ticket, S::Op)>::new()));
                let Some(value) = self.paxos.wait(next) else { break };
                self.apply(next, &value);
                next = self.next();
            }
            missing = open;
        }
    }
}
