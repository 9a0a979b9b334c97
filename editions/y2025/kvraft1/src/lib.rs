//! A fault-tolerant key/value service with versions (Lab 4 of MIT 6.5840 in 2025 and
//! 2026, parts B and C).
//!
//! The service behaves like the single server of lab 2 ([`kvsrv1`]): a put names the
//! version that the key must have. But here several servers keep copies of the map, and
//! Raft keeps the copies the same. As long as a majority of the servers runs and can
//! communicate, clients see one server that never fails.
//!
//! The papers: Ongaro and Ousterhout, *In Search of an Understandable Consensus
//! Algorithm (Extended Version)*, 2014, sections 7 and 8; and Herlihy and Wing,
//! *Linearizability*, 1990, for the guarantee.
//!
//! ```no_run
//! use kvsrv1::{KvClerk, KvError};
//!
//! # fn example(ends: Vec<labrpc::ClientEnd>) {
//! let clerk = kvraft1::Clerk::new(ends);
//! assert_eq!(clerk.put("fruit", "apple", 0), Ok(()));
//! assert_eq!(clerk.get("fruit"), Ok(("apple".to_owned(), 1)));
//! assert_eq!(clerk.put("fruit", "pear", 0), Err(KvError::WrongVersion));
//! # }
//! ```
//!
//! # One call
//!
//! ```text
//!   Clerk                 KvServer                 rsm (and raft)
//!     |   Put(key, value, 3)  |                          |
//!     |---------------------->|  submit(op)              |
//!     |                       |------------------------->| replicate, commit
//!     |                       |                          | Map::apply, on every server
//!     |                       |<-------------------------|
//!     |<------- ok -----------|                          |
//! ```
//!
//! [`rsm`] is the replicated state machine of part 4A.
//!
//! The clerk does not know at first which server leads. A server that does not lead
//! replies with [`WrongLeader`](kvsrv1::KvError::WrongLeader), and the clerk asks the
//! next server. The clerk stays with the server that executes its request.
//!
//! # When a put may have taken effect
//!
//! The servers remember nothing about their clients. If a request arrives twice, the
//! second copy finds a newer version, and changes nothing. The cost is an unclear
//! answer. If the clerk has sent a put more than once, and a server rejects it because
//! of the version, an earlier copy may have taken effect. Then the clerk returns
//! [`Maybe`](kvsrv1::KvError::Maybe).
//!
//! With several servers, this also happens without lost messages:
//!
//! ```text
//!   clerk                     server 0                   server 1
//!     |--- put "x", 3 ---------->| leads, adds the put to the log
//!     |                          |------------------------->| has the put too
//!     |                          | no longer leads          | leads, commits the put
//!     |<------- WrongLeader -----|                          | the key has version 4
//!     |--- put "x", 3 ------------------------------------->| refuses
//!     |<------------------------------- WrongVersion -------|
//!     |    returns Maybe: the first put took effect
//! ```
//!
//! Usually a server that replies `WrongLeader` has not added the put to its log. But
//! the clerk cannot know this, so it counts every request as one that may take effect.
//!
//! # Invariants
//!
//! * A server replies with a result only after the operation is committed and this
//!   server has executed it. This is also true for reads, because a server cannot know
//!   whether the others have elected a new leader.
//! * All servers execute the same operations in the same order. So for each version of
//!   a key, exactly one put has written it.
//! * A snapshot contains the versions. Without them, a put that arrives again could take
//!   effect again.
//! * If [`KvServer::make`] gets no `max_raft_state`, there are no snapshots. If it gets a
//!   number, the size of Raft's saved state stays near that number of bytes, see [`rsm`].
//!
//! # What is left out
//!
//! * Reads without a log entry (section 8 of the Raft paper).
//! * Replies that say which server leads: a server does not know the names that clerks
//!   use for its peers.
//! * Protection from puts that name a version which the key does not have *yet*: see
//!   [`kvsrv1`]. So clients name versions that they have read.
//!
//! # Source files
//!
//! | file | contents |
//! |---|---|
//! | `clerk.rs` | the client's side |
//! | `server.rs` | the server, which submits every request to the state machine |
//! | `map.rs` | the state machine |
//!
//! The messages and the map itself are those of [`kvsrv1`].

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
mod map;
mod server;

pub use crate::clerk::Clerk;
pub use crate::map::{Map, Op};
pub use crate::server::KvServer;
