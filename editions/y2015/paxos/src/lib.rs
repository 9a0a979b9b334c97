//! Paxos (Lab 3A of MIT 6.824 in 2013 to 2015): peers agree on a sequence of
//! values.
//!
//! A service that has to survive the crash of its machine runs on several
//! servers, and all of them must execute the same operations in the same order.
//! Paxos agrees on that order. The sequence consists of *instances*, numbered
//! from 0, and the peers agree on one value for each instance. They make progress
//! while a majority of them runs and can communicate. They are always safe:
//! messages may be lost, late or repeated, and peers may crash, but no two peers
//! ever report different values for an instance.
//!
//! This is the algorithm of Lamport, *Paxos Made Simple*, 2001. The comments name
//! its sections.
//!
//! ```no_run
//! # fn example(ends: Vec<labrpc::ClientEnd>, me: usize) {
//! use paxos::Paxos;
//!
//! let paxos = Paxos::make(ends, me);
//! paxos.start(0, "x = 1");
//! if let Some(value) = paxos.wait(0) {
//!     println!("all peers execute {value:?} first");
//! }
//! paxos.done(0);
//! # }
//! ```
//!
//! # One instance
//!
//! Each peer has two roles. As a *proposer*, it wants its value to be chosen. As
//! an *acceptor*, it votes.
//!
//! ```text
//!   proposer                                          acceptors
//!      |--- Prepare(ballot) ----------------------------->| promise to refuse lower ballots
//!      |<-- Promise(the proposal accepted last, if any) --|
//!      | a majority has promised: choose a value          |
//!      |--- Accept(ballot, value) ----------------------->| accept, unless a higher ballot
//!      |<-- Accepted -------------------------------------| has a promise
//!      | a majority has accepted: the value is decided    |
//!      |--- Decided(ballot, value) ---------------------->| learn the decision
//! ```
//!
//! The proposer may choose its own value only if none of the promises reports a
//! proposal. Otherwise it must take the value of the reported proposal with the
//! highest ballot, because this value may be decided already. If another proposer
//! interferes, the proposer waits for a random time and tries again with a higher
//! ballot.
//!
//! Instances do not depend on each other. Any number of them can run at the same
//! time, and in any order.
//!
//! # Forgetting
//!
//! The service on a peer calls [`Paxos::done`] when it needs an instance no longer.
//! Every message carries this number, so the peers learn it from each other. A
//! peer frees an instance when all peers are done with it. If one peer is dead, the
//! others therefore keep all later instances: the dead peer may only be slow, and
//! ask for them.
//!
//! # Invariants
//!
//! * An acceptor accepts nothing below its highest promise, and its promises only
//!   grow (`acceptor.rs`).
//! * Two proposals never have the same ballot, because a ballot contains the number
//!   of its proposer (`messages.rs`).
//! * If a majority has accepted a proposal, every later proposal has the same value
//!   (`proposer.rs`). This is the core of Paxos. `acceptor.rs` asserts what follows
//!   from it: an instance has one decision.
//! * A peer saves its votes before it sends them (`paxos.rs`).
//!
//! # Source files
//!
//! | file | contents |
//! |---|---|
//! | `messages` | what the peers send to each other |
//! | `acceptor` | the votes of one instance |
//! | `proposer` | the rounds of one instance |
//! | `state` | all instances of a peer, and what it may forget |
//! | `rejoin` | how a peer continues after it has lost its disk, with a proof |
//! | `paxos` | the public methods, and the threads |
//! | `storage` | what a peer saves |
//! | `replica` | a replicated state machine on top of Paxos |
//! | `fuzz` | tests the rules under a hostile network |
//!
//! Read them in this order. The rules are in `acceptor`, `proposer` and `state`.
//! They use no threads, locks or clocks. Only `Paxos::step` runs them: it locks the
//! state, runs one rule, saves what has changed, releases the lock, and then sends
//! the messages. So a peer never holds its lock during a call.
//!
//! # What is left out
//!
//! * A leader. Every proposer runs both phases for every instance, as in the course.
//!   With a leader ("Multi-Paxos"), the first phase runs once for all later
//!   instances. `docs/paxos-beside-raft.md` measures the difference.
//! * Changes of the group.
//! * Snapshots inside Paxos. A peer that was away must learn all instances that it has
//!   missed. Only a service can copy its state instead, see [`Replica::install`].

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod acceptor;
#[cfg(test)]
mod fuzz;
mod messages;
mod paxos;
mod proposer;
mod rejoin;
mod replica;
mod state;
mod storage;
mod view;

pub use crate::acceptor::Acceptor;
pub use crate::messages::{
    Answer, Ballot, PaxosClient, PaxosService, Proposal, Reply, Request, Step, paxos_service,
};
pub use crate::paxos::Paxos;
pub use crate::replica::{Replica, StateMachine};
pub use crate::state::Fate;
pub use crate::storage::{Limits, Saved, Storage};
pub use crate::view::View;
