//! The state that a Paxos peer exposes to the tests' invariant checks.

use bytes::Bytes;

use crate::acceptor::Acceptor;
use crate::messages::Ballot;

/// A peer's state in one instance. The tests check invariants on it at each step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    /// The number of the instance.
    pub seq: u64,
    /// The highest number that the acceptor has promised, or `(0, 0)`. A number is a pair, such as
    /// a round and a peer. For a single number, use `(number, 0)`.
    pub promised: (u64, u64),
    /// The number and the value of the proposal that the acceptor has accepted last.
    pub accepted: Option<((u64, u64), Bytes)>,
    /// The decision, if this peer knows it.
    pub decided: Option<Bytes>,
}

impl View {
    pub(crate) fn new(seq: u64, acceptor: &Acceptor) -> Self {
        let number = |ballot: Ballot| (ballot.round, ballot.proposer);
        View {
            seq,
            promised: number(acceptor.promised),
            accepted: acceptor.accepted.as_ref().map(|it| (number(it.ballot), it.value.clone())),
            decided: acceptor.decision().map(|decision| decision.value.clone()),
        }
    }
}
