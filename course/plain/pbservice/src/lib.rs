//! A plain key/value service with a primary and a backup.
//!
//! The package `pbservice` is the reference solution of the lab. This crate solves the
//! same lab as a student of the course would: it is the skeleton `starter/pbservice`,
//! filled in. Both crates pass the same test file:
//!
//! ```text
//! cargo test -p plain-tests --test pbservice
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::common::MakeEnd;
pub use crate::server::PbServer;
