//! The course's tests of a replicated state machine, lab 4 of 2025 and 2026: part
//! 4A, and the test of part 4C.
//!
//! `cargo test -p rsm 4A` runs exactly the tests of part A. `cargo test -p rsm _X`
//! runs our own, harder tests.
//!
//! The tests work with any crate that has the items listed in `harness.rs`. The
//! feature `fixtures` adds the tests that need the source files of this crate.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

#[cfg(feature = "fixtures")]
mod broken;
mod client;
#[cfg(feature = "fixtures")]
mod compaction;
mod counter;
#[cfg(feature = "fixtures")]
mod detection;
#[cfg(feature = "fixtures")]
mod guarantees;
mod harness;
mod mine;
mod partition;
mod referee;
mod restart;
mod snapshots;
mod submit;
mod sweeps;
mod torture;

tester::unstable::parts![("4A", 7), ("4C", 1)];
