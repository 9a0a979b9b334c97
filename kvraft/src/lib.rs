//! A fault-tolerant key/value service (Lab 3 of MIT 6.824, Lab 4 of 6.5840 in
//! 2024, parts A and B).
//!
//! Several servers keep copies of one map from keys to values, and Raft keeps
//! the copies the same. As long as a majority of the servers runs and can
//! communicate, clients see one server that never fails. Calls are
//! linearizable: each takes effect once, at one moment between its beginning
//! and its end. `Get` returns the value of a key, or an empty string if the key
//! has none. `Put` replaces the value, and `Append` adds to its end.
//!
//! The papers: Ongaro and Ousterhout, *In Search of an Understandable Consensus
//! Algorithm (Extended Version)*, 2014, sections 7 and 8; and Herlihy and Wing,
//! *Linearizability*, 1990, for the guarantee.
//!
//! ```no_run
//! # fn example(ends: Vec<labrpc::ClientEnd>) {
//! let clerk = kvraft::Clerk::new(ends);
//! clerk.put("fruit", "apple");
//! clerk.append("fruit", ", pear");
//! assert_eq!(clerk.get("fruit"), "apple, pear");
//! # }
//! ```
//!
//! # One call
//!
//! ```text
//!   Clerk                 KvServer                 rsm (and raft)
//!     |   PutAppend(request)  |                          |
//!     |---------------------->|  submit(op)              |
//!     |                       |------------------------->| replicate, commit
//!     |                       |                          | Store::apply, on every server
//!     |                       |<-------------------------|
//!     |<------- OK -----------|                          |
//! ```
//!
//! * The **clerk** does not know at first which server leads. A server that
//!   does not lead replies with `WrongLeader`, and the clerk asks the next
//!   server. The clerk stays with the server that executes its request. It
//!   retries until it gets a result, so a request may arrive many times.
//! * The **server** submits every call to the replicated state machine,
//!   including reads. A server must not answer a read from its own map alone.
//!   The other servers may have elected a new leader that this server does not
//!   know of. Then the map of this server can be out of date.
//! * The **store** executes the operations. It remembers each client's last
//!   write, and executes each write only once; see [`rsm::Sessions`]. A read
//!   may be executed more than once. This does no harm: the clerk only uses a
//!   result that was read between the beginning and the end of the call.
//! * A server that is cut off from its peers keeps its callers waiting. It
//!   cannot report success, because the operation is not committed. It cannot
//!   report failure either, because the operation may still be committed.
//!
//! # Invariants
//!
//! * A server replies with a result only after the operation is committed and
//!   this server has executed it.
//! * The map and the sessions change together, in the order of the log, and
//!   every snapshot has both. Without the sessions, a restarted server would
//!   execute a retried request a second time.
//! * If `max_raft_state` is `None`, there are no snapshots. If `max_raft_state`
//!   is a number, the size of Raft's saved state stays near that number of
//!   bytes, see [`rsm`].
//!
//! # What is left out
//!
//! * Sessions that expire: the store keeps a map entry of about 16 bytes for
//!   each clerk that has ever written. In real services a session expires after
//!   some time. The servers agree through the log on the moment when it
//!   expires.
//! * Reads without a log entry (section 8 of the paper).
//! * Replies that say which server leads: a server does not know the names that
//!   clerks use for its peers.
//!
//! # Source files
//!
//! `messages.rs` defines the RPCs. `clerk.rs` is the client's side and
//! `server.rs` the server's side. `store.rs` is the state machine.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
mod messages;
mod server;
mod store;

pub use crate::clerk::Clerk;
pub use crate::messages::{
    GetArgs, KvClient, KvError, KvService, PutAppendArgs, Value, WriteArgs, WriteKind, kv_service,
};
pub use crate::server::KvServer;
pub use crate::store::{Op, Store};
