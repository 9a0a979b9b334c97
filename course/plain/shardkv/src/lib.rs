//! A plain sharded key/value service, directly on Raft's apply channel.
//!
//! The package `shardkv` is the reference solution of the lab, on the package `rsm`.
//! This crate solves the same lab on `plain-raft` and `plain-shardctrler`, as a student
//! of the course would: it is the skeleton `starter/shardkv`, filled in. It solves both
//! challenges too. Both crates pass the same test files:
//!
//! ```text
//! cargo test -p plain-tests --test shardkv 4B
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::common::MakeEnd;
pub use crate::server::ShardKv;
