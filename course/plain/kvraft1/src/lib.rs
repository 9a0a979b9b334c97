//! A plain fault-tolerant key/value service with versions.
//!
//! The package `kvraft1` is the reference solution of the lab. This crate solves the same
//! lab as a student of the course would: it is the skeleton `starter/kvraft1`, filled in,
//! on `plain-rsm` and `plain-raft`. Both crates pass the same test files:
//!
//! ```text
//! cargo test -p plain-tests --test kvraft1 4B
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
mod server;

pub use crate::client::Clerk;
pub use crate::server::KvServer;
