//! A fault-tolerant key/value service on Paxos (Lab 3B of MIT 6.824 in 2013 to
//! 2015).
//!
//! Several servers keep copies of one map from keys to values, and [`paxos`] keeps
//! the copies the same. As long as a majority of the servers runs and can
//! communicate, clients see one server that never fails. Calls are linearizable:
//! each takes effect once, at one moment between its beginning and its end.
//!
//! ```no_run
//! # fn example(ends: Vec<labrpc::ClientEnd>) {
//! let clerk = kvpaxos::Clerk::new(ends);
//! clerk.put("fruit", "apple");
//! clerk.append("fruit", ", pear");
//! assert_eq!(clerk.get("fruit"), "apple, pear");
//! # }
//! ```
//!
//! # One call
//!
//! ```text
//!   Clerk                 KvPaxos                  paxos::Replica
//!     |   PutAppend(args)     |                          |
//!     |---------------------->|  submit(op)              |
//!     |                       |------------------------->| agree on the next instance
//!     |                       |                          | Store::apply, on every server
//!     |                       |<-------------------------|
//!     |<------- OK -----------|                          |
//! ```
//!
//! * All **servers** are equal: a clerk can send any request to any of them. The
//!   server proposes the operation for the first instance that it has not executed.
//!   If another server's operation wins this instance, it executes that one, and
//!   tries the next instance.
//! * The **clerk** stays with a server while it replies, and otherwise asks the
//!   next one. So a request may be executed on behalf of two servers.
//! * The **store** executes the operations. It remembers the number of each clerk's
//!   last change, and ignores a change that it has executed before. A read may be
//!   executed more than once: this does no harm.
//! * Reads go through Paxos too. A server that reads only its own map could miss a
//!   change that the other servers have agreed on.
//!
//! # Invariants
//!
//! * A server replies only after it has executed the operation, and all operations of
//!   earlier instances.
//! * All servers execute the same operations in the same order, so their stores are
//!   equal after each instance. This includes the numbers of the clerks' changes.
//! * A server tells Paxos that it is done with an instance as soon as it has executed
//!   the instance. So the memory use depends on the size of the map, and not on the
//!   number of operations.
//!
//! # What is left out
//!
//! The course's servers never restart, so they save nothing. The numbers of the clerks'
//! changes stay forever: about 16 bytes for each clerk that has ever written.
//!
//! # Source files
//!
//! `messages.rs` defines the calls. `clerk.rs` is the client's side and `server.rs` the
//! server's side. `store.rs` is the state machine.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
mod messages;
mod server;
mod store;

pub use crate::clerk::Clerk;
pub use crate::messages::{
    Change, GetArgs, KvError, KvPaxosClient, KvPaxosService, PutAppendArgs, Value, kv_paxos_service,
};
pub use crate::server::KvPaxos;
pub use crate::store::{Op, Store};
