//! Your sharded key/value service: each group of servers serves some of the shards.
//!
//! Your shard master decides which group serves which shard. When it gives a shard to
//! another group, the data of the shard must move to the new group. Meanwhile clients continue
//! to read and write. Each group consists of several [`ShardKv`] servers on top of your Paxos,
//! as in part 3B.
//!
//! # Where to start
//!
//! 1. Your Paxos and your shard master must pass their tests: `cargo test -p paxos`, and
//!    `cargo test -p paxos-shardmaster`.
//! 2. Read `common.rs` (shards and messages), `client.rs` (the clerk, which is almost
//!    complete) and `server.rs`. The comments `Your data here` and `Your code here`, and
//!    each `todo!`, mark what you write.
//! 3. Follow the plan in `book/src/labs/paxos-shardkv.md`.
//!
//! # What the tests need
//!
//! Keep the names and types of [`MakeEnd`] and of all public functions of [`ShardKv`]
//! and [`Clerk`], and the rule that assigns each key to a shard. Everything else is
//! yours to change.
//!
//! * The function `make_end`, an argument of [`ShardKv::make`], is the only way to reach
//!   another group. A majority of each group is always alive.
//! * Call `done` when a server has executed an instance. MIT's handout requires this, but no
//!   test of this lab checks it.
//! * After `kill`, all threads of the server must end soon.
//!
//! <!-- only 2013 -->Your lab needs neither `append` nor `put_hash`.<!-- end -->
//! <!-- only 2014 -->Your lab has `put_hash` instead of `append`.<!-- end -->
//! <!-- only -2014 -->Only the torture tests call `append`.<!-- end -->
//! <!-- only 2015 -->Your lab does not need `put_hash`.<!-- end -->

// With this line, the compiler accepts missing documentation and unnecessary `pub`s.
#![allow(missing_docs, unreachable_pub)]
// Remove this line when your code is complete. The compiler then reports unused code.
#![allow(dead_code, unused_variables)]

// Keep this: it makes the threads, locks and clocks of `std` run in the simulator.
#[allow(unused_imports)]
#[macro_use]
extern crate labstd as std;
extern crate rand; // Makes the compiler suggest imports under this name.

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::common::MakeEnd;
pub use crate::server::ShardKv;
