//! A key/value server with versions, and a lock on it (Lab 2 of MIT 6.5840 in 2025
//! and 2026).
//!
//! One server stores strings under keys. Each key has a version: the number of puts
//! since the key was created. A put names the version that it expects, and the
//! server rejects the put if the key has a different version. The server never crashes,
//! but the network between the clerks and the server loses requests and replies.
//!
//! | the key | put with version | effect | reply |
//! |---|---|---|---|
//! | does not exist | 0 | creates the key, at version 1 | ok |
//! | does not exist | other | none | [`KvError::NoKey`] |
//! | has version v | v | stores the value, at version v + 1 | ok |
//! | has version v | other | none | [`KvError::WrongVersion`] |
//!
//! Every string is a key, also the empty string.
//!
//! # At most once, without memory
//!
//! In the edition of 2024 the server remembers the last request of each clerk, and
//! so recognises a request that arrives again. Here the version does this work: a
//! put that arrives again finds a newer version, and changes nothing. The server
//! remembers nothing about its clerks.
//!
//! The price is an ambiguous result. Suppose that a clerk gets no
//! reply and sends its put again, and then the server rejects the put:
//!
//! ```text
//!   clerk                       server            clerk A                    server
//!     |--- put "x", 3 ------------>| version 4      |--- put "x", 3 --/        | version 3
//!     |             /--- ok -------|                |       clerk B: put "y", 3 ->| version 4
//!     |--- put "x", 3 ------------>| version 4      |--- put "x", 3 ---------->| version 4
//!     |<----------- WrongVersion --|                |<--------- WrongVersion --|
//!           the first put took effect                     no put took effect
//! ```
//!
//! The clerk sees the same in both cases, so it returns [`KvError::Maybe`]. If the
//! first request is rejected, the put certainly had no effect, and the clerk returns
//! [`KvError::WrongVersion`].
//!
//! # The lock
//!
//! [`lock::Lock`] is a lock for clients on different machines. It uses only get and
//! put, and shows how a client handles [`KvError::Maybe`].
//!
//! # Invariants
//!
//! * The version of a key increases by one with each put that takes effect, and never
//!   changes otherwise.
//! * For each version of a key, exactly one put has written it.
//! * The server executes each request under one lock, so the service is linearizable.
//!
//! # What is left out
//!
//! Leases: if the holder of a lock crashes, nobody else gets the lock.
//!
//! One request can take effect after its clerk has returned an error: a put with a
//! version that the key does not have *yet*. A first copy of such a put may be
//! delayed until the key has reached that version. So clients name versions that
//! they have read.
//!
//! # Source files
//!
//! | file | contents |
//! |---|---|
//! | `rpc.rs` | the requests and replies, which later labs use too |
//! | `store.rs` | the keys with their values and versions, which later labs use too |
//! | `server.rs` | the server |
//! | `clerk.rs` | the client's side |
//! | `lock.rs` | the lock |

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
pub mod lock;
pub mod rpc;
mod server;
mod store;

pub use crate::clerk::{Clerk, KvClerk};
pub use crate::rpc::{KvError, Version};
pub use crate::server::KvServer;
pub use crate::store::Store;
