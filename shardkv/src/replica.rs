//! The state that a server shares with its mover, the thread that hands shards
//! over: one server's copy of the group.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use crossbeam_channel::{Receiver, Sender};
use labrpc::Service;
use rsm::Rsm;

use crate::group::{Group, Machine, Op};
use crate::messages::{KvError, Value};

/// One server's copy of a group.
pub(crate) struct Replica<M: Machine> {
    /// The ids of server and group, for reports, such as `S1 G100`.
    name: String,
    rsm: Rsm<M>,
    /// Wakes the mover before its next poll.
    wake: Sender<()>,
    killed: AtomicBool,
}

impl<M: Machine> Replica<M> {
    /// Creates a copy of the group, and the channel that wakes its mover.
    pub(crate) fn new(name: String, rsm: Rsm<M>) -> (Arc<Self>, Receiver<()>) {
        // Capacity 1: one pending message is enough to wake the mover.
        let (wake, wakeups) = crossbeam_channel::bounded(1);
        (Arc::new(Replica { name, rsm, wake, killed: AtomicBool::new(false) }), wakeups)
    }

    /// Returns the name for reports.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Returns the service of the underlying Raft.
    pub(crate) fn raft_service(&self) -> Service {
        self.rsm.raft_service()
    }

    /// Describes the underlying Raft in one line, for reports. Never waits.
    pub(crate) fn describe_raft(&self) -> String {
        self.rsm.raft().describe()
    }

    /// Returns whether this server believes that it is its group's leader.
    pub(crate) fn is_leader(&self) -> bool {
        self.rsm.is_leader()
    }

    /// Replicates an operation, waits until it is executed here, and returns
    /// its reply.
    pub(crate) fn submit(&self, op: Op) -> Result<Value, KvError> {
        self.rsm.submit(&M::Op::from(op))?.into()
    }

    /// Returns the replicated state machine.
    pub(crate) fn rsm(&self) -> &Rsm<M> {
        &self.rsm
    }

    /// Calls `look` with this server's current copy of the group's state. The
    /// server executes no operation meanwhile, so `look` must be short.
    pub(crate) fn query<T>(&self, look: impl FnOnce(&Group) -> T) -> T {
        self.rsm.query(|machine| look(machine.as_ref()))
    }

    /// Calls `look` with the group's state without waiting, for reports: see
    /// [`Rsm::peek`].
    pub(crate) fn peek<T>(&self, look: impl FnOnce(&Group) -> T) -> Option<T> {
        self.rsm.peek(|machine| look(machine.as_ref()))
    }

    /// Makes the mover check whether there is something to do.
    pub(crate) fn wake_mover(&self) {
        // If the channel is full, an earlier message will wake the mover, so no new
        // message is needed.
        let _ = self.wake.try_send(());
    }

    /// Stops this copy and its mover. Returns immediately.
    pub(crate) fn kill(&self) {
        self.killed.store(true, Relaxed);
        self.rsm.kill();
        self.wake_mover();
    }

    /// Returns whether this copy was killed.
    pub(crate) fn is_killed(&self) -> bool {
        self.killed.load(Relaxed)
    }
}
