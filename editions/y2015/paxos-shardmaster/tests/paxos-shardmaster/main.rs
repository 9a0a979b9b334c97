//! The course's tests of lab 4A of 2013 to 2015, and harder tests, whose names
//! end in `X`.
//!
//! Ported from `shardmaster/test_test.go` of MIT 6.824, 2015.
//! What differs: the tests of minimal transfers also check that the shards are spread
//! evenly. Otherwise a shard master that moves nothing would pass them.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

mod basic;
mod faults;
mod harness;
mod mine;
#[cfg(feature = "fixtures")]
mod search;
mod sweeps;
mod walk;

tester::unstable::parts![("4A", 3), ("X", 4)];
