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
//! 1. Read Lamport, *Paxos Made Simple*, up to section 2.3. Find out what an acceptor must
//!    remember, and which value a proposer may propose.
//! 2. Read `paxos.rs` from top to bottom. Comments such as `Your data here` and `Your code
//!    here`, and each `todo!`, mark what you write.
//! 3. Let one peer agree on one instance with the others: `cargo test -p paxos basic_3A`.
//!    Each failure names the first `todo!` that the test has reached.
//! 4. Write `done`, `min` and `max`, and free the memory of old instances: `cargo test -p
//!    paxos forget`.
//! 5. Run all tests: `cargo test -p paxos 3A`. Then run them with many seeds. Some mistakes
//!    show only with rare timing, and each seed gives a different timing:
//!    `LAB_RUNS=100 cargo test -p paxos 3A`.
//!
//! # One instance
//!
//! Each peer has two roles: it proposes values, and it votes for proposals. A proposer works in
//! rounds, and each round has a number.
//!
//! 1. *Prepare*: the proposer asks all peers for a promise. A peer that promises will reject
//!    all lower numbers from now on. Its reply also contains the proposal that it has accepted
//!    last, if there is one.
//! 2. *Accept*: if a majority has promised, the proposer asks all peers to accept a value.
//!    Section 2.2 of the paper says which value this must be.
//! 3. *Decided*: if a majority has accepted, the value is decided, and the proposer tells all
//!    peers.
//!
//! If a proposer gets no majority, it begins another round, with a higher number.
//!
//! * Two rounds must never have the same number, also if different peers begin them.
//! * A peer calls its own acceptor directly, and not through the network. The network could
//!   lose the message, and in one test a peer can send but not receive.
//! * Two proposers can stop each other again and again. A random pause before the next
//!   attempt prevents this.
//! * Keep the instances separate. They run at the same time, and in any order.
//!
//! # What the tests need
//!
//! Keep the names and types of the public functions of [`Paxos`], and of [`Fate`].
//! Everything else is yours to change, including the messages between the peers.
//!
//! * `start`, `status`, `done`, `max`, `min` and `kill` must return immediately. `status`
//!   must not ask other peers.
//! * If nothing fails and only one peer proposes, an agreement of three peers may take
//!   nine messages at most: a prepare, an accept and a decided message for each peer.
//! * Each peer frees the memory of all instances below `min`. To learn what the other peers
//!   are done with, add this number to the messages that you send anyway.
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

mod paxos;

pub use crate::paxos::{Fate, Paxos, View};
