//! The course's tests of lab 3A of 2013 to 2015, except the one that measures
//! memory, and torture tests.
//!
//! `cargo test -p paxos 3A` runs exactly the course's tests. `cargo test -p paxos
//! _X` runs our own, harder tests. They work with any Paxos that passes the course's
//! tests.
//!
//! The feature `fixtures` adds the tests of what only this crate has.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

mod agreement;
mod forgetting;
#[cfg(feature = "fixtures")]
mod frames;
mod harness;
mod late;
mod mine;
#[cfg(feature = "fixtures")]
mod misuse;
mod partition;
mod play;
#[cfg(feature = "fixtures")]
mod rejoin;
#[cfg(feature = "fixtures")]
mod replica;
mod rpc_count;
#[cfg(feature = "fixtures")]
mod rule_checks;
mod scenarios;
mod services;
mod sweeps;
mod torture;

tester::unstable::parts![("3A", 11)];
