//! Your key/value service: servers that execute the same operations, in the order that
//! your Paxos agrees on.
//!
//! Clients call [`Clerk`], which sends requests to the [`KvPaxos`] servers. All servers are
//! equal: each of them can handle any request. The server lets Paxos agree on the operation,
//! executes it, and replies.
//!
//! ```text
//!  Clerk -- request --> KvPaxos -- start(), status() --> Paxos  <-->  the other peers
//!        <-- reply ---
//! ```
//!
//! # Where to start
//!
//! 1. Your Paxos must pass all its tests: `cargo test -p paxos`.
//! 2. Read `common.rs` (the messages), `client.rs` (the clerk) and `server.rs`. The
//!    comments `Your data here` and `Your code here`, and each `todo!`, mark what you write.
//! 3. Follow the plan in `book/src/labs/kvpaxos.md`.
//!
//! # What the tests need
//!
//! Keep the names and types of all public functions of [`KvPaxos`] and [`Clerk`].
//! Everything else is yours to change.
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
pub use crate::server::KvPaxos;
