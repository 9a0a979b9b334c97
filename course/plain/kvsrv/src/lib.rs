//! A plain key/value server that executes each write exactly once.
//!
//! The package `kvsrv` is the reference solution of the lab. This crate solves the
//! same lab as a student of the course would: it is the skeleton `starter/kvsrv`,
//! filled in. Both crates pass the same test files:
//!
//! ```text
//! cargo test -p plain-tests --test kvsrv
//! cargo test -p plain-tests --test kvsrv-memory
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::server::KvServer;
