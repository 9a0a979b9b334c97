//! The state that callers and the applier share.

use std::sync::Arc;

use parking_lot::Mutex;

use crate::machine::StateMachine;
use crate::waiters::Waiters;

/// The state of one server, under one lock. The lock is never held during a
/// call into Raft.
pub(crate) struct Shared<S: StateMachine> {
    /// The state machine. When a caller has the reply to an operation, the
    /// state machine has applied that operation.
    pub(crate) machine: S,
    /// The last index that the state machine includes. After a start from a
    /// snapshot, it is unknown until Raft sends a command or a snapshot.
    pub(crate) applied: Option<u64>,
    /// The callers that wait for their operation to be executed.
    pub(crate) waiters: Waiters<S::Reply>,
}

impl<S: StateMachine> Shared<S> {
    /// Creates the state of a server without callers.
    pub(crate) fn locked(machine: S, applied: Option<u64>) -> Arc<Mutex<Self>> {
        Arc::new(Mutex::new(Shared { machine, applied, waiters: Waiters::new() }))
    }
}
