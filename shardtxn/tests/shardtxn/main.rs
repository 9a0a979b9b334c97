//! Tests of transactions across the shards (tag `T`), and harder tests, whose names
//! end in `X`.
//!
//! No year of MIT 6.824 has tests of transactions. The tests with the tag `T` have the
//! steps and the limits of `ShardStorePart3Test` of the University of Washington
//! (dslabs, lab 4, part 3). What differs:
//!
//! 1. A shard depends on the first byte of a key, and there are always ten shards, as in
//!    `shardkv`.
//! 2. In the repeated tests, clients pause between two calls. If messages are lost, a call may
//!    take 10 seconds instead of 4, because the elections of a correct Raft can take that long.
//! 3. The five search tests run the same steps many times with random schedules, delays
//!    and losses, instead of a search through all states.
//! 4. Each test may take 120 seconds. The first four tests there have 5 or 10 seconds, but
//!    here the controller and each group first need an election.
//! 5. `put_get_isolation_T` ends with a restart of all servers, which must restore their snapshots.
//!
//! These tests need only what `harness.rs` lists. The feature `fixtures` adds the tests
//! that need the source files of this crate.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

// So the tester also keeps what a test in `mine.rs` prints.
#[allow(unused_imports)]
#[macro_use(dbg, eprint, eprintln, print, println)]
extern crate labstd;

mod basic;
mod crashes;
mod disorder;
mod harness;
mod leaders;
mod mine;
mod refusals;
mod repeated;
mod replicas;
mod restores;
mod search;
mod small;
#[cfg(feature = "fixtures")]
mod state;
mod sweeps;
#[cfg(feature = "fixtures")]
mod throughput;
mod walk;

#[allow(unused_imports, reason = "only a student's own tests need it")]
use shardtxn_harness::bank;

tester::unstable::parts![("T", 12), ("X", 32)];
