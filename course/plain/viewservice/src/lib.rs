//! A plain view service.
//!
//! The package `viewservice` is the reference solution of the lab. This crate solves the same
//! lab as a student of the course would: it is the skeleton `starter/viewservice`, filled in.
//! Both crates pass the same test file:
//!
//! ```text
//! cargo test -p plain-tests --test viewservice
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

use std::time::Duration;

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::common::View;
pub use crate::server::ViewServer;

/// The time between two pings of a server.
pub const PING_INTERVAL: Duration = Duration::from_millis(100);

/// A server is dead if it has not pinged for this many intervals.
pub const DEAD_PINGS: u64 = 5;
