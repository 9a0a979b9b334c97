//! Your fault-tolerant key/value service with versions.
//!
//! The service behaves like your server of lab 2, but it runs on several servers. Clients
//! call a [`Clerk`], which sends requests to the [`KvServer`]s. The leader's server passes
//! each request to your replicated state machine. Every server executes the request, and
//! the leader's server replies.
//!
//! ```text
//!  Clerk -- request --> KvServer -- submit() --> Rsm  <-->  the Rsms of other servers
//!        <-- reply ---           <-- reply -----
//! ```
//!
//! # Where to start
//!
//! 1. Your replicated state machine must pass its tests: `cargo test -p rsm`.
//! 2. Read `client.rs` (the clerk) and `server.rs`. The comments `Your data here` and
//!    `Your code here`, and each `todo!`, mark what you write. The messages are those of
//!    lab 2, in `kvsrv1::rpc`.
//! 3. Run the tests of part 4B. Each failure names the first `todo!` that the test has
//!    reached.
//!
//! # The parts
//!
//! | part | what you write | tests |
//! |---|---|---|
//! | 4B | the service, correct in spite of crashes and lost messages | `cargo test -p kvraft1 4B` |
//! | 4C | snapshots, so that Raft's log stays small | `cargo test -p kvraft1 4C` |
//!
//! `LAB_RUNS=10 cargo test -p kvraft1 4B` runs each test with ten seeds.
//!
//! # What the tests need
//!
//! Keep the names and types of all public functions of [`KvServer`] and [`Clerk`]. The
//! tests use the trait `KvClerk` and the errors of `kvsrv1`. Everything else is yours to
//! change.
//!
//! * To the clients, all servers together must look like one server: if a call returns
//!   before another call starts, the later call sees the effect of the earlier one. This
//!   is also true for a Get.
//! * A clerk returns `KvError::Maybe` for the same reason as in lab 2.
//! * A Put must take less than 33 ms on average, and always less than 500 ms. So your
//!   Raft must send a new entry immediately, and not with the next heartbeat.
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
mod server;

pub use crate::client::Clerk;
pub use crate::server::KvServer;
