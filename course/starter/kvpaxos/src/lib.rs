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
//! 3. First let the tests pass on a network that loses nothing: `cargo test -p kvpaxos
//!    basic_3B`. Each failure names the first `todo!` that the test has reached.
//! 4. Run all tests: `cargo test -p kvpaxos 3B`. Then run them with many seeds:
//!    `LAB_RUNS=100 cargo test -p kvpaxos 3B`.
//!
//! # How a server executes an operation
//!
//! Each instance of Paxos is a position in the common order of all operations. The server
//! proposes its operation for the first instance that it has not executed, and waits for the
//! decision. Another server may have proposed an operation for the same instance. If that one
//! wins, the server executes it, and tries the next instance.
//!
//! * Gets need an instance too. The other servers may have executed Puts that this server
//!   does not know of.
//! * To recognise its own operation, the server needs an id in the operation.
//! * A server that was cut off has missed decisions. If it proposes something for an instance
//!   that is decided already, Paxos tells it the decision.
//! * To wait for a decision, call `status` again and again. Wait 10 ms before the second
//!   call, and double the pause up to 100 ms. Stop waiting when the server is killed.
//!
//! # What the tests need
//!
//! Keep the names and types of all public functions of [`KvPaxos`] and [`Clerk`].
//! Everything else is yours to change.
//!
//! * To the clients, all servers together must look like one server: if an operation
//!   returns before another operation starts, the later operation sees the effect of
//!   the earlier one.
//! * Each Put and Append takes effect exactly once, also if the clerk has sent it to several
//!   servers. What you store to recognise repeated requests must stay small.
//! * Call `done` when a server has executed an instance. Otherwise Paxos keeps all values.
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

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::server::KvPaxos;
