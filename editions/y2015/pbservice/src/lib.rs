//! A key/value service with a primary and a backup, which survives the failure of servers
//! (Lab 2B of MIT 6.824 in 2013 to 2015).
//!
//! The service stores strings under keys. Two servers have the data in memory. The
//! *primary* executes the requests of all clients, and keeps the *backup* equal to
//! itself. If the primary fails, the backup takes over, and another server becomes the
//! new backup. The [view service](viewservice) of lab 2A decides which server has which
//! role. The service works as long as at any time one server with the data is alive.
//!
//! | call | effect | returns |
//! |---|---|---|
//! | `get(key)` | none | the value, or an empty string if the key has none |
//! | `put(key, value)` | sets the key's value | nothing |
//! | `append(key, value)` | appends to the key's value | nothing |
//! | `put_hash(key, value)` | sets the value to a hash of the old value and `value` | the old value |
//!
//! The edition of 2013 has only `get` and `put`, that of 2014 also `put_hash`, and that of
//! 2015 `append` instead.
//!
//! # One request
//!
//! ```text
//!   clerk                  primary                    backup
//!     |--- write(request) --->| execute                  |
//!     |                       |--- update(view 7, ...) ->| the same view? execute
//!     |                       |<------------------ yes --|
//!     |<------------------ ok |                          |
//! ```
//!
//! The primary replies only after the backup has confirmed the update. If the backup
//! rejects it or does not reply, the clerk gets [`WrongServer`](PbError::WrongServer). The
//! clerk then asks the view service for the primary, and tries again.
//!
//! This includes gets. A primary that has lost the view service may have been replaced
//! without knowing it. Its own data is then old. But the new primary was its backup, and
//! a server rejects updates if it is not the backup in its current view.
//!
//! # A new view
//!
//! Each server pings the view service, and learns the current view from the reply. If
//! the view has a new backup, the primary sends it all its data. This includes the last
//! request of each clerk, so that the new backup also recognises repeated requests. Only
//! then does the backup confirm the view to the view service. So the view service never
//! makes a server without data the primary.
//!
//! A backup that restarts before it has confirmed the view begins no new view. So the
//! primary sends a heartbeat once per ping interval, and sends all data again if the backup
//! rejects it. Each transfer names the backup's *incarnation*, a random number from its
//! start. A restarted backup thus rejects a late copy of an earlier transfer.
//!
//! # Invariants
//!
//! * **One primary.** In each view, at most one server executes requests: the primary,
//!   after it has confirmed the view. The primary of an older view cannot complete a
//!   request, because its backup has left that view.
//! * **Same order.** The primary executes one request at a time. Each write has a number,
//!   its *version*, and the backup executes the writes in this order, each one once.
//! * **At most once.** A clerk repeats a request until it has a result. The servers
//!   recognise a repeated write by the clerk's id and a sequence number, and do not
//!   execute it again. This also holds if the copy overtakes the first request, or
//!   reaches another server.
//! * **No empty start.** Only view 1 begins without data. A server that restarts has no
//!   data, and gets it as the backup or never serves. If all servers with the data have
//!   failed, the service stops: requests then wait forever.
//!
//! # Mistakes in the setup
//!
//! * If a server pings under a name that leads to no server, the view service may make it
//!   the backup. The primary logs a warning, and requests wait until the pings stop.
//!   No data is lost.
//! * If a second server starts under the name of a running one, it receives all requests
//!   from then on. This has the same effect as a restart: another server with the data
//!   takes over. End the first server too. Its pings would hide a later failure of the
//!   second.
//!
//! # What is left out
//!
//! * The data is not on disk, so a restarted server needs all data again.
//! * A new backup receives all data in one message, and requests wait meanwhile. With
//!   much data, one would send it in parts while the primary continues to work.
//! * A server never forgets a clerk.
//!
//! # Source files
//!
//! `messages.rs` has the messages. `database.rs` has the data, and executes writes.
//! `replica.rs` has the rules of both roles, without threads. `server.rs` adds the
//! threads and the calls to other servers, and `clerk.rs` is the client.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
mod database;
mod messages;
mod replica;
mod server;

pub use clerk::Clerk;
pub use database::Database;
pub use messages::{
    GetArgs, MakeEnd, PbError, PbServerClient, PbServerService, Update, UpdateArgs, WriteArgs,
    WriteKind, pb_server_service,
};
pub use server::PbServer;
