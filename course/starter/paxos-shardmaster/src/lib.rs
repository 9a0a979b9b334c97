//! Your shard master: it decides which group of servers serves which shard.
//!
//! The keys are divided into shards. The shard master has a numbered list of
//! configurations. Each [`Config`] gives every shard to a group. An administrator adds
//! and removes groups, or moves a single shard; each of these changes adds a
//! configuration to the list. The shard master itself runs on several servers, on top of
//! your Paxos, as in part 3B.
//!
//! # Where to start
//!
//! 1. Your Paxos must pass all its tests: `cargo test -p paxos`.
//! 2. Read `common.rs` (the configuration and the messages), `client.rs` (the clerk, which
//!    is complete) and `server.rs`, where you write your code. The comments `Your data here`
//!    and `Your code here`, and each `todo!`, mark what you write.
//! 3. Follow the plan in `book/src/labs/paxos-shardmaster.md`.
//!
//! # What the tests need
//!
//! Keep [`N_SHARDS`], [`Config`], and the names and types of all public functions of
//! [`ShardMaster`] and [`Clerk`]. Everything else is yours to change.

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
pub use crate::common::{Config, N_SHARDS};
pub use crate::server::ShardMaster;
