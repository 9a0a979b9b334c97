//! Your key/value service: servers that execute the same operations, in the order of
//! Raft's log.
//!
//! Clients call [`Clerk`], which sends requests to the [`KvServer`]s. The leader's
//! server passes each operation to your Raft. When Raft has committed the operation,
//! every server executes it, and the leader's server replies.
//!
//! ```text
//!  Clerk -- request --> KvServer -- start() --> Raft  <-->  the Rafts of other servers
//!        <-- reply ---           <- ApplyMsg --
//! ```
//!
//! # Where to start
//!
//! 1. Your Raft must pass its tests. It needs its snapshots only for part 3B.
//! 2. Read section 8 of the Raft paper.
//! 3. Read `common.rs` (the messages), `client.rs` (the clerk) and `server.rs`. The
//!    comments `Your data here` and `Your code here`, and each `todo!`, mark what you
//!    write.
//! 4. Run the tests of part 3A. Each failure names the first `todo!` that the test has
//!    reached.
//!
//! # The parts
//!
//! | part | what you write | tests |
//! |---|---|---|
//! | 3A | the service, correct in spite of crashes and lost messages | `cargo test -p kvraft 3A` |
//! | 3B | snapshots, so that Raft's log stays small | `cargo test -p kvraft 3B` |
//!
//! `LAB_RUNS=10 cargo test -p kvraft 3A` runs each test with ten seeds.
//!
//! # What the tests need
//!
//! Keep the names and types of all public functions of [`KvServer`] and [`Clerk`].
//! Everything else is yours to change.
//!
//! * To the clients, all servers together must look like one server: if an operation
//!   returns before another operation starts, the later operation sees the effect of
//!   the earlier one.
//! * Each Put and Append takes effect exactly once.
//! * An operation must take less than 33 ms on average. So your Raft must send a new
//!   entry immediately, and not with the next heartbeat.
//! * After `kill`, all threads of the server must end soon.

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
