//! A plain shard controller, directly on Raft's apply channel.
//!
//! The package `shardctrler` is the reference solution of the lab, on the package
//! `rsm`. This crate solves the same lab on `plain-raft`, as a student of the course
//! would: it is the skeleton `starter/shardctrler`, filled in. Both crates pass the same
//! test files:
//!
//! ```text
//! cargo test -p plain-tests --test shardctrler 4A
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::common::{Config, N_SHARDS};
pub use crate::server::ShardCtrler;
