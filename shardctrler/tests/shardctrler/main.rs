//! The course's tests of the shard controller (part 4A), and harder tests,
//! whose names end in `X`.
//!
//! Ported from `shardctrler/test_test.go` of MIT 6.824, 2021 to 2023, and of
//! 6.5840, 2024. What differs:
//!
//! 1. The tests of minimal transfers check the shards of the groups that are
//!    present, as the course did up to 2017. Since 2018 the course checks
//!    groups that have already left, which own no shards.
//! 2. One test checks that all servers have the same list. It shuts the leader
//!    down and waits for the next leader. The Go test does not wait, and checks
//!    only once.
//!
//! These tests need only what `harness.rs` lists. The feature `fixtures` adds the
//! tests that need the source files of this crate.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

mod basic;
#[cfg(feature = "fixtures")]
mod broken;
mod harness;
mod history;
mod mine;
mod model;
mod multi;
#[cfg(feature = "fixtures")]
mod refusals;
mod stale;
mod sweeps;
mod walk;

tester::unstable::parts![("4A", 3), ("X", 8)];
