//! Your lock service: two servers, of which one may fail.
//!
//! Clients lock and unlock locks by name. [`Clerk`] sends their requests to the primary,
//! and the primary forwards them to the backup. If the primary fails, the clerks send
//! their requests to the backup.
//!
//! # Where to start
//!
//! 1. Read `common.rs` (the messages), `client.rs` (the clerk) and `server.rs`. They work
//!    for a single server that only locks. The comments `Your data here` and `Your code
//!    here`, and each `todo!`, mark what you write.
//! 2. Follow the plan in `book/src/labs/lockservice.md`.
//!
//! The command for the tests is `cargo test -p lockservice L1`.
//!
//! # What the tests need
//!
//! Keep the names and types of all public functions of [`LockServer`] and [`Clerk`].
//! Everything else is yours to change.
//!
//! * At most one of the two servers fails. It never starts again.
//! * The network loses no messages. So a server that does not reply has failed.
//! * A client makes one call at a time, but several clients can make calls at the same
//!   time.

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
pub use crate::server::LockServer;
