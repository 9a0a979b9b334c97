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
//! 3. First let one group serve all shards: copy the idea from your `kvpaxos`. Then let the
//!    groups reject the keys of other groups, and last let the shards move.
//! 4. Run the tests: `cargo test -p paxos-shardkv 4B`. Each failure names the first `todo!`
//!    that the test has reached.
//!
//! # How a group changes its configuration
//!
//! The servers of a group must agree on the position of the change among the requests of the
//! clients. So the change is an operation of Paxos too. A request before it is executed with the
//! old configuration, and a request after it with the new one.
//!
//! * A group handles one configuration after the other, in the order of their numbers.
//! * At any time, at most one group may serve a shard.
//! * A clerk may send the same request to two groups, if the shard moves in between. The
//!   request must take effect once. Find out which data has to move with the shard.
//! * Two groups may have to give each other shards at the same time. Neither may wait for the
//!   other while it holds a lock that the other needs.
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

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::common::MakeEnd;
pub use crate::server::ShardKv;
