//! A plain key/value server with versions, and a lock on it.
//!
//! The package `kvsrv1` is the reference solution of the lab. This crate solves the same
//! lab as a student of the course would: it is the skeleton `starter/kvsrv1`, filled in.
//! Both crates pass the same test files:
//!
//! ```text
//! cargo test -p plain-tests --test kvsrv1
//! cargo test -p plain-tests --test kvsrv1-memory
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
pub mod lock;
pub mod rpc;
mod server;

pub use crate::client::{Clerk, KvClerk};
pub use crate::rpc::{KvError, Version};
pub use crate::server::KvServer;
