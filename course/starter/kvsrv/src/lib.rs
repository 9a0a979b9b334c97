//! Your key/value server: one server that executes each request exactly once.
//!
//! Clients call [`Clerk`], which sends requests to [`KvServer`]. The network may lose
//! a request or a reply. The clerk then has to send the request again, but the server
//! must not execute it again.
//!
//! # Where to start
//!
//! 1. Read `common.rs` (the messages), `client.rs` (the clerk) and `server.rs`. The
//!    comments `Your data here` and `Your code here`, and each `todo!`, mark what you
//!    write.
//! 2. Run the tests. Each failure names the first `todo!` that the test has reached.
//! 3. First write a server for a network that loses no messages. The test `basic`
//!    then passes. After that, handle lost messages.
//!
//! | tests | command |
//! |---|---|
//! | operations on both kinds of network | `cargo test -p kvsrv --test kvsrv` |
//! | how much memory the server uses | `cargo test -p kvsrv --test memory` |
//!
//! The tests of memory use long values and many clients. So the server must keep only
//! the data that it needs to recognise repeated requests.
//!
//! # What the tests need
//!
//! Keep the names and types of [`KvServer::make`], [`KvServer::services`], and all
//! public functions of [`Clerk`]. Everything else is yours to change.
//!
//! Use the threads and the clock of `std`, `parking_lot`, `crossbeam_channel` and `rand` as
//! in any Rust program. The line `extern crate labstd as std` in `lib.rs` lets the tests run
//! them in a simulator, which repeats a run from its seed.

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
pub use crate::server::KvServer;
