//! A plain sharded key/value service whose controllers move the shards.
//!
//! The package `shardkv1` is the reference solution of the lab. This crate solves the same
//! lab on `plain-rsm`, as a student of the course would: it is the skeleton
//! `starter/shardkv1`, filled in. Both crates pass the same test files:
//!
//! ```text
//! cargo test -p plain-tests --test shardkv1 5A
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
#[path = "../../../../editions/y2025/shardkv1/src/shardcfg.rs"]
pub mod shardcfg;
mod shardctrler;
pub mod shardgrp;

pub use crate::client::Clerk;
pub use crate::shardctrler::{MakeEnd, ShardCtrler};
