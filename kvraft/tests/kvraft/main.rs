//! The course's tests of the key/value service: parts 3A and 3B.
//!
//! `cargo test -p kvraft 3A` runs exactly the tests of part A.
//!
//! Most tests are Go's `GenericTest` with different parameters. Its steps are in
//! `kit/tester/src/suites/kv/generic.rs`.
//!
//! The course's tests need only the methods listed in `harness.rs`. The feature
//! `fixtures` adds the tests that need the source files of this crate.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

#[cfg(feature = "fixtures")]
extern crate core as raft; // Hides the crate `raft`, because a student's lab may lack it.
#[cfg(feature = "fixtures")]
mod broken;
#[cfg(feature = "fixtures")]
mod detection;
#[cfg(feature = "fixtures")]
mod frames;
mod harness;
mod mine;
mod play;
mod scenarios;
mod service;
mod snapshots;
#[cfg(feature = "fixtures")]
mod spellings;
mod sweeps;
mod torture;

tester::unstable::parts![("3A", 14), ("3B", 9), ("2018", 8)];
