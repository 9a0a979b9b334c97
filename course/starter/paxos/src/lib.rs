//! Your Paxos: peers that agree on a sequence of values.
//!
//! The sequence consists of instances, numbered from 0. For each instance, the peers agree
//! on one value. Your key/value service will use this to execute the same operations in
//! the same order on all servers.
//!
//! You write one file, `paxos.rs`. You may add more files.
//!
//! # Where to start
//!
//! Follow the plan in `book/src/labs/paxos.md`, which explains the algorithm. In `paxos.rs`,
//! the comments `Your data here` and `Your code here`, and each `todo!`, mark what you write.
//! The first test is `cargo test -p paxos basic_3A`.
//!
//! # What the tests need
//!
//! Keep the names and types of the public functions of [`Paxos`], and of [`Fate`].
//! Everything else is yours to change, including the messages between the peers.
//!
//! * `start`, `status`, `done`, `max`, `min` and `kill` must return immediately. `status`
//!   must not ask other peers.
//! * Peers never restart. You need not save anything.
//! * After `kill`, all threads of the peer must end soon.
//!
//! Use the threads and the clock of `std`, `parking_lot`, `crossbeam_channel` and `rand` as
//! in any Rust program. The line `extern crate labstd as std` in `lib.rs` lets the tests run
//! them in a simulator, which repeats a run from its seed.
//!
//! To see what your peers do, write log lines like the one in [`Paxos::make`], and run one
//! test with `VERBOSE=1`:
//!
//! ```text
//! VERBOSE=1 cargo test -p paxos basic_3A -- --nocapture
//! ```

// With this line, the compiler accepts missing documentation and unnecessary `pub`s.
#![allow(missing_docs, unreachable_pub)]
// Remove this line when your code is complete. The compiler then reports unused code.
#![allow(dead_code, unused_variables)]

// Keep this: it makes the threads, locks and clocks of `std` run in the simulator.
#[allow(unused_imports)]
#[macro_use]
extern crate labstd as std;
extern crate rand; // Makes the compiler suggest imports under this name.

mod paxos;

pub use crate::paxos::{Fate, Paxos, View};
