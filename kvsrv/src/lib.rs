//! A key/value server that executes each request exactly once, although the
//! network is unreliable (Lab 2 of MIT 6.5840 in 2024).
//!
//! One server stores strings under keys. The server never crashes, but the
//! network between the clerks and the server loses requests and replies. The
//! lab shows why retries are a problem for operations that change something,
//! and what the solution costs.
//!
//! | call | effect | returns |
//! |---|---|---|
//! | `get(key)` | none | the value, or an empty string if the key has none |
//! | `put(key, value)` | sets the key's value | nothing |
//! | `append(key, value)` | appends to the key's value | the value before the append |
//!
//! The server's replies are `Result<T, KvError>`, as in all key/value labs. A
//! get of a missing key fails with [`KvError::NoKey`], and the clerk then
//! returns an empty value.
//!
//! # Exactly once
//!
//! A clerk that gets no reply retries its request forever. It cannot know
//! whether the network lost the request or the reply:
//!
//! ```text
//!   clerk                     server            clerk                     server
//!     |--- append "x" --/        |                |--- append "x" -------->| "ax"
//!     |                          |                |        /-------- "a" --|
//!     |--- append "x" ---------->| "ax"           |--- append "x" -------->| not again!
//!     |<-------------------- "a"-|                |<------------------ "a"-|
//! ```
//!
//! So every request that changes something has the clerk's id and a sequence
//! number, and the [server](KvServer) remembers the last request of each clerk.
//! The server executes a request only once. A retry gets the same reply as the
//! first request. For an append, this reply is the value *before the first
//! execution*, even if the key has changed since then.
//!
//! # What it costs
//!
//! The lab's tests measure the server's memory, so the server keeps only what
//! it needs:
//!
//! * The server remembers nothing about a get. If the server executes a get
//!   twice, the two replies can differ. Both replies are correct, because each
//!   has a value that the key had at some time during the call.
//! * For a put the server keeps only the sequence number.
//! * For an append the server also keeps the value before the append. The
//!   server need not copy this value: the append puts a new string under the
//!   key, and the server keeps the old string. The server frees the old string
//!   when the clerk's next put or append arrives. A clerk makes one call at a
//!   time, so this next request shows that the clerk has received the reply.
//!
//! # Invariants
//!
//! * The sequence number of a clerk's last request never decreases.
//! * The server executes a request if and only if the request's number is
//!   higher than that of the clerk's last request.
//! * The server executes each request under one lock. So each request takes
//!   effect at one point between its call and its reply: the service is
//!   linearizable.
//!
//! # What is left out
//!
//! The server never forgets a clerk: it keeps 24 bytes for each clerk. The
//! server never restarts, so it uses no stable storage; lab 3 adds that.
//!
//! # Source files
//!
//! `messages.rs` has the requests and replies, `clerk.rs` the client,
//! `server.rs` the server, and `sessions.rs` what the server remembers about
//! its clerks. The course's ten tests are in `tests/`. The tests that measure
//! memory have their own binary.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
mod messages;
mod server;
mod sessions;

pub use clerk::Clerk;
pub use messages::{
    GetArgs, KvError, KvServerClient, KvServerService, PutAppendArgs, Value, kv_server_service,
};
pub use server::KvServer;
