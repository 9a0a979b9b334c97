//! Your view service: it decides which server is the primary, and which is the backup.
//!
//! The servers of lab 2B *ping* the [`ViewServer`] once per [`PING_INTERVAL`]. The reply
//! is the current [`View`]. When a server fails, the view server begins a new view.
//!
//! # Where to start
//!
//! 1. Read `common.rs` (the view and the messages), `client.rs` (complete) and
//!    `server.rs`. The comments `Your data here` and `Your code here`, and each `todo!`,
//!    mark what you write.
//! 2. Follow the plan in `book/src/labs/viewservice.md`.
//! 3. Run the tests: `cargo test -p viewservice 2A`. The nine tests build on each other.
//!    Each test runs the steps of the earlier tests first, so begin with the first test
//!    that fails: `first_primary_2A`, `first_backup_2A`, `backup_takes_over_2A`,
//!    `restarted_server_becomes_backup_2A`, `idle_third_server_2A`,
//!    `restarted_primary_dead_2A`, `dead_backup_removed_2A`, `waits_for_ack_2A`,
//!    `uninitialized_not_primary_2A`.
//!
//! # What the tests need
//!
//! Keep the names and types of everything that is public, except the messages. Your
//! solution of lab 2B uses them too.

// With this line, the compiler accepts missing documentation and unnecessary `pub`s.
#![allow(missing_docs, unreachable_pub)]
// Remove this line when your code is complete. The compiler then reports unused code.
#![allow(dead_code, unused_variables)]

// Keep this: it makes the threads, locks and clocks of `std` run in the simulator.
#[allow(unused_imports)]
#[macro_use]
extern crate labstd as std;
extern crate rand; // Makes the compiler suggest imports under this name.

use std::time::Duration;

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::common::View;
pub use crate::server::ViewServer;

/// The time between two pings of a server. In Go: `PingInterval`.
pub const PING_INTERVAL: Duration = Duration::from_millis(100);

/// A server is dead if it has not pinged for this many intervals. In Go: `DeadPings`.
pub const DEAD_PINGS: u64 = 5;
