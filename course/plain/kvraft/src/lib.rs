//! A plain key/value service: a server and a clerk, directly on Raft's apply
//! channel.
//!
//! The package `kvraft` is the reference solution of the lab, on the package
//! `rsm`. This crate solves the same lab on `plain-raft`, like a student of the
//! courses up to 2024: `server.rs` corresponds to the Go course's `server.go`,
//! and `clerk.rs` to `client.go`. Both crates pass the same test files:
//!
//! ```text
//! cargo test -p plain-tests --test kvraft 3A
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
mod server;

pub use crate::clerk::Clerk;
pub use crate::server::KvServer;
