//! Your key/value service with a primary and a backup.
//!
//! Clients call [`Clerk`], which sends requests to the primary. The primary executes each
//! request, and forwards it to the backup before it replies. Your view service decides
//! which [`PbServer`] is the primary, and which is the backup.
//!
//! ```text
//!  Clerk -- request --> primary -- request --> backup
//!        <-- reply ---          <-- reply ---
//! ```
//!
//! # Where to start
//!
//! 1. Your view service must pass its tests: `cargo test -p viewservice 2A`.
//! 2. Read `common.rs` (the messages), `client.rs` (the clerk) and `server.rs`. The
//!    comments `Your data here` and `Your code here`, and each `todo!`, mark what you
//!    write.
//! 3. Follow the plan in `book/src/labs/pbservice.md`.
//! 4. Run the tests: `cargo test -p pbservice 2B`. Each failure names the first `todo!`
//!    that the test has reached.
//!
//! # What the tests need
//!
//! Keep the names and types of [`MakeEnd`] and of all public functions of [`PbServer`] and
//! [`Clerk`]. Everything else is yours to change.
//!
//! * The function `make_end`, an argument of [`PbServer::make`] and [`Clerk::new`], is the
//!   only way to reach a server.
//! * After `kill`, all threads of the server must end soon.
//!
//! <!-- only 2013 -->Your lab needs neither `append` nor `put_hash`.<!-- end -->
//! <!-- only 2014 -->Your lab has `put_hash` instead of `append`.<!-- end -->
//! <!-- only -2014 -->Only the torture tests call `append`.<!-- end -->
//! <!-- only 2015 -->Your lab does not need `put_hash`.<!-- end -->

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
pub use crate::common::MakeEnd;
pub use crate::server::PbServer;
