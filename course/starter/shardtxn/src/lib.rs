//! Your sharded key/value service with transactions: calls that read and write several
//! keys at one instant, even if the keys belong to different groups.
//!
//! The groups agree with *two-phase commit*. One group, the coordinator, asks the others
//! to lock their keys. If all of them agree, it tells them to write the new values.
//! Otherwise it tells them to release the locks, and tries again.
//!
//! # Where to start
//!
//! 1. Your `shardkv` must pass its tests, including both challenges:
//!    `cargo test -p shardkv`.
//! 2. Copy the code of your `shardkv` into the files here. `common.rs`, `client.rs` and
//!    `server.rs` have the same parts as in that lab, and new ones for transactions. The
//!    comments `Your data here` and `Your code here`, and each `todo!`, mark what you write.
//! 3. Start with transactions whose keys belong to one group. They need no locks, because
//!    the group executes one log entry at a time.
//!
//! | what you write | tests |
//! |---|---|
//! | transactions in one group | `cargo test -p shardtxn single_basic_T` |
//! | two-phase commit | `cargo test -p shardtxn T -- --skip constant --skip search` |
//! | transactions while shards move | `cargo test -p shardtxn T` |
//!
//! # What the tests need
//!
//! Keep the types in `common.rs` that are marked with "Do not change", and the names and
//! types of all public functions of [`ShardTxn`] and [`Clerk`]. Everything else is yours
//! to change.
//!
//! * A group never waits for a lock while it applies its log. If a key is locked, it
//!   refuses the request, and the client or the coordinator tries again after a random
//!   time. So there is no deadlock.
//! * Locks, votes and decisions are in the groups' logs. After a crash of all its servers,
//!   a group still knows them.
//! * A transaction takes effect exactly once, even if it was aborted before, and even if
//!   its shards move to another group before the client asks again.
//! * A group does not hand over a shard while one of its keys is locked. But it must hand
//!   over the shard in the end, even if there are always new transactions.

// With this line, the compiler accepts missing documentation and unnecessary `pub`s.
#![allow(missing_docs, unreachable_pub)]
// Remove this line when your code is complete. The compiler then reports unused code.
#![allow(dead_code, unused_variables)]

// Keep this: it makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::common::{Function, Functions, MAX_KEYS, MakeEnd, TxnError, Values, Writes};
pub use crate::server::ShardTxn;
