//! A lock service that survives the failure of one server (Lab 1 of MIT 6.824 in 2013).
//!
//! Clients lock and unlock locks by name. Both calls return at once, and say
//! whether they had an effect:
//!
//! | call | returns `true` if |
//! |---|---|
//! | `lock(name)` | the lock was free; the client holds it now |
//! | `unlock(name)` | the lock was held, by any client; it is free now |
//!
//! Two servers have the same table of locks. Clients send their requests to the
//! *primary*, which forwards each request to the *backup*. If the primary fails, the
//! clients send their requests to the backup. If the backup fails, the primary continues
//! alone.
//!
//! ```text
//!   clerk               primary              backup
//!     |--- lock("a") ----->|--- lock("a") ----->| a is held
//!     |                    |<------------- ok --|
//!     |<----------- true --| a is held          |
//!     |--- unlock("a") --->|--- unlock("a") --->| a is free
//!     |                    X<------------- ok --|
//!     |--- unlock("a") ------------------------>| executed already
//!     |<-------------------------------- true --|
//! ```
//!
//! The second request shows the lab's problem. The clerk has no reply, so it must ask
//! the backup. But the backup has executed the request already. It must not execute it
//! again: another client may have locked `a` since then. So the servers remember the
//! last request of each clerk and its result (`table.rs`).
//!
//! # Invariants
//!
//! * **Same order.** Both servers execute the same requests in the same order, so they
//!   have the same table. The primary handles one request at a time, and waits for the
//!   backup each time.
//! * **Backup first.** The primary executes a request only after the backup has. So
//!   the backup knows each result that a client has seen.
//! * **One server decides.** When clients begin to use the backup, the old primary may
//!   still have requests in progress. It must not answer them from its own table, which is
//!   old now. Each forwarded request therefore has the number of requests that the
//!   primary has executed before. If the backup has executed more, it has replaced the
//!   primary, and the primary's clerks must ask the backup too.
//!
//! # Restarted servers
//!
//! The lab assumes that a server that has failed never comes back. If it does, the
//! count of requests shows that it has lost its table. A restarted primary is replaced
//! by the backup, and a restarted backup is ignored by the primary.
//!
//! # What is left out
//!
//! * The service survives only one failure. If both servers fail, all calls return
//!   `false`. If a restarted backup is the only server left, all locks are free.
//! * A server that does not reply counts as failed. This is right only because the lab's
//!   network loses no messages. With a real network, each server could believe that the
//!   other has failed. The view service of lab 2 solves this problem.
//! * A lock does not know who holds it, and a client that fails keeps its locks.
//!
//! # Source files
//!
//! `messages.rs` has the requests, `table.rs` the locks and the results, `server.rs` the
//! primary and the backup, and `clerk.rs` the client.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
mod messages;
mod server;
mod table;

pub use clerk::Clerk;
pub use messages::{
    Action, ForwardArgs, LockServerClient, LockServerService, Replaced, Request,
    lock_server_service,
};
pub use server::LockServer;
