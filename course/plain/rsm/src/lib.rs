//! A plain replicated state machine: one file, one lock, and callers that poll.
//!
//! The package `rsm` is the reference solution of this layer. It relies on messages
//! in which the reference Raft reports each change of the leadership. This crate
//! solves lab 4A of the 2025 course on `plain-raft`, whose messages are only commands
//! and snapshots. `rsm.rs` corresponds to the Go course's `rsm.go`. Both crates pass
//! the same test files:
//!
//! ```text
//! cargo test -p plain-tests --test rsm 4A
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[allow(unused_imports)]
#[macro_use]
extern crate labstd as std;

mod rsm;

pub use crate::rsm::{NotLeader, Rsm, StateMachine};
