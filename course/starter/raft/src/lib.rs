//! Your Raft: a log of commands that is the same on every server.
//!
//! You write one file, `raft/src/raft.rs`, in four parts. You may add more files.
//!
//! # Where to start
//!
//! 1. Read sections 1 to 5 of the paper: Ongaro and Ousterhout, *In Search of an
//!    Understandable Consensus Algorithm (Extended Version)*. Figure 2 is your
//!    specification. Keep the figure open while you write, and follow each of its
//!    sentences.
//! 2. Read `raft.rs` from top to bottom. Comments such as `Your code here (2A)` mark
//!    what you write in each part. `todo!` marks functions that you must write; until
//!    then, they panic.
//! 3. Run the tests of part 2A. Each failure names the first `todo!` that the test
//!    has reached.
//!
//! # The parts
//!
//! | part | what you write | paper | tests |
//! |---|---|---|---|
//! | 2A | elections and heartbeats | 5.1, 5.2 | `cargo test -p raft 2A` |
//! | 2B | the log: `start`, new entries, the applier | 5.3, 5.4 | `cargo test -p raft 2B` |
//! | 2C | what survives a crash; faster repair of a log | 5.1, end of 5.3 | `cargo test -p raft 2C` |
//! | 2D | snapshots | 7 | `cargo test -p raft 2D` |
//!
//! After each part, run the tests of the earlier parts again. Then run all tests with
//! many seeds. Some mistakes show only with rare timing, and each seed gives another
//! timing:
//!
//! ```text
//! LAB_RUNS=100 cargo test -p raft 2A
//! ```
//!
//! # What the tests need
//!
//! The tests call the functions below. Keep their names and types. Everything else
//! is yours to change, including the messages between the servers.
//!
//! | function | purpose |
//! |---|---|
//! | [`Raft::make`] | starts a server, also after a crash |
//! | [`Raft::state`] | the server's term, and whether it is the leader |
//! | [`Raft::start`] | the service hands over a command |
//! | [`Raft::snapshot`] | the service hands over a snapshot of its state |
//! | [`Raft::kill`] | stops the server; all its threads must end soon after |
//! | [`raft_service`] | the handlers that the other servers call |
//! | [`ApplyMsg`] | what Raft sends back to the service |
//!
//! * `start`, `state` and `kill` must return immediately.
//! * Every entry of the log is a command from `start`, and the first one has index 1.
//!   So a new leader must not add an entry of its own.
//! * The service receives the commands in the order of their indexes, without gaps.
//!   After a restart without a snapshot, the service receives all commands again,
//!   from index 1.
//! * After a restart with a snapshot, the service itself restores the snapshot from
//!   the persister. Raft continues with the command after the snapshot.
//!
//! The tests also set limits for the timing. After a failure, the remaining servers
//! must elect a leader within five seconds. A leader may send at most about ten
//! heartbeats per second, which is fewer than in the paper. So your election timeout
//! must be longer than the 150 to 300 ms in the paper.
//!
//! Use the threads and the clock of `std`, `parking_lot`, `crossbeam_channel` and `rand` as
//! in any Rust program. The line `extern crate labstd as std` in `lib.rs` lets the tests run
//! them in a simulator, which repeats a run from its seed.
//!
//! To see what your servers do, write log lines like the one in [`Raft::make`], and
//! run one test with `VERBOSE=1`:
//!
//! ```text
//! VERBOSE=1 cargo test -p raft initial_election_2A -- --nocapture
//! ```

// With this line, the compiler accepts missing documentation and unnecessary `pub`s.
#![allow(missing_docs, unreachable_pub)]
// Remove this line when your code is complete. The compiler then reports unused code.
#![allow(dead_code, unused_variables)]

// Keep this: it makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod raft;

pub use crate::raft::{ApplyMsg, Raft, View, raft_service};
