//! Your sharded key/value service with disks: servers that crash and return.
//!
//! The servers of lab 4 keep everything in memory, so a server that crashes must never
//! return. Now each server has a [`Disk`]. A server that returns with its disk must do no more
//! harm than a server that was cut off for some time. A server that returns with an *empty*
//! disk must copy what it needs from the other servers of its group.
//!
//! # Where to start
//!
//! 1. Your sharded service must pass its tests: `cargo test -p paxos-shardkv`.
//! 2. Copy your code. Your Paxos needs a disk too, so copy `paxos/src/paxos.rs` to this
//!    package, and your changes of `paxos-shardkv/src`. The tests here check your copies.
//! 3. Read `disk.rs`, which is complete, and `server.rs`, where the comments `Your code here`
//!    and each `todo!` mark what is new.
//! 4. Follow the plan in `book/src/labs/diskv.md`.
//!
//! # What the tests need
//!
//! Keep the trait [`Disk`], and the names and types of all public functions of [`DiskKv`],
//! [`Clerk`] and [`Directory`]. Everything else is yours to change.
//!
//! * Save nothing outside your disk. Limit the size of your files: a group with 1,000 bytes of
//!   data may use 20,000 bytes on all its disks together, two seconds after the last request.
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
#[path = "../../../../editions/y2015/diskv/src/disk.rs"]
mod disk;
mod server;

pub use crate::client::Clerk;
pub use crate::common::MakeEnd;
pub use crate::disk::{Directory, Disk, decode_key, encode_key};
pub use crate::server::DiskKv;
