//! Your key/value server, in which every key has a version, and your lock.
//!
//! Clients call a [`Clerk`], which sends requests to the [`KvServer`]. The version of a
//! key is the number of Puts since the key was created. A Put names the version that it
//! expects, and the server rejects the Put if the key has a different version:
//!
//! | the key | Put with version | the server | reply |
//! |---|---|---|---|
//! | does not exist | 0 | creates the key, at version 1 | ok |
//! | does not exist | other | does nothing | [`KvError::NoKey`] |
//! | has version v | v | stores the value, at version v + 1 | ok |
//! | has version v | other | does nothing | [`KvError::WrongVersion`] |
//!
//! # When the clerk does not know
//!
//! The network may lose a request or a reply. The clerk then has to send the request
//! again. If the server has executed the first copy of a Put, the key has a new version,
//! so the server rejects the second copy. It also rejects the second copy if the first
//! one was lost, and another client has changed the key. The clerk cannot know which of
//! the two has happened. So it returns [`KvError::Maybe`].
//!
//! If the server rejects the *first* copy, the Put has certainly changed nothing. Then
//! the clerk must return [`KvError::WrongVersion`].
//!
//! # Where to start
//!
//! 1. Read `rpc.rs` (the messages, which are complete), `client.rs` (the clerk),
//!    `server.rs` and `lock.rs`. The comments `Your data here` and `Your code here`, and
//!    each `todo!`, mark what you write.
//! 2. Run the tests. Each failure names the first `todo!` that the test has reached.
//! 3. First write a server and a clerk for a network that loses no messages. The test
//!    `reliable_put` then passes. Write the lock for the same network. After that, handle
//!    lost messages.
//!
//! | tests | command |
//! |---|---|
//! | the server and the clerk | `cargo test -p kvsrv1 service::` |
//! | the lock | `cargo test -p kvsrv1 lock::` |
//! | how much memory the server uses | `cargo test -p kvsrv1 --test memory` |
//!
//! # What the tests need
//!
//! Keep the names and types of [`KvServer::make`], [`KvServer::services`],
//! [`Clerk::new`], the trait [`KvClerk`], the errors and all public functions of
//! [`Lock`](lock::Lock). Everything else is yours to change. Later labs use `rpc.rs`.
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
pub mod lock;
pub mod rpc;
mod server;

pub use crate::client::{Clerk, KvClerk};
pub use crate::rpc::{KvError, Version};
pub use crate::server::KvServer;
