//! Real sockets behind labrpc's client ends and services.
//!
//! Use this crate for a program that consists of several processes. One process
//! serves a [`labrpc::Server`] at a Unix or TCP socket, with a [`Listener`].
//! The other processes connect with [`dial`]. It returns a
//! [`labrpc::ClientEnd`], through which they call the server. The code on both
//! sides is the same as on the simulated [`labrpc::Network`]:
//!
//! ```
//! use std::sync::Arc;
//! use labrpc::Server;
//! use labrpc_socket::{Address, Listener, Options, dial};
//!
//! labrpc::service! {
//!     pub service Adder {
//!         /// Returns the sum of both numbers.
//!         fn add_up((u64, u64)) -> u64;
//!     }
//! }
//!
//! struct Calculator;
//!
//! impl AdderService for Calculator {
//!     fn add_up(&self, (a, b): (u64, u64)) -> u64 {
//!         a + b
//!     }
//! }
//!
//! let any_port = "tcp:127.0.0.1:0".parse().unwrap();
//! let listener = Listener::bind(&any_port, Options::default()).unwrap();
//! let calculator = Arc::new(Calculator);
//! let serving = listener.serve(move |_peer| {
//!     Server::new().with_service(adder_service(Arc::clone(&calculator)))
//! }).unwrap();
//!
//! let end = dial(serving.address(), Options::default()).unwrap();
//! assert_eq!(AdderClient::new(end).add_up(&(2, 3)), Some(5));
//! ```
//!
//! # The result of a call
//!
//! A call returns `Some(reply)`, or `None` if no reply arrives. No reply
//! arrives if the connection breaks, if the end cannot connect again, or if the
//! call's time limit passes. [`Options::call_limit`] is the limit of all calls,
//! and [`ClientEnd::with_timeout`](labrpc::ClientEnd::with_timeout) can set a
//! shorter one. When a connection breaks, all its calls fail immediately, and
//! the next call connects again. The limit does not include the time for this.
//!
//! A call panics if its method is unknown or if its argument or reply has the
//! wrong type, as on the simulated network. A call also panics if its request
//! or its reply is longer than [`Options::max_frame`]. The connection and its
//! other calls continue.
//!
//! # On the wire
//!
//! Both sides begin with a handshake (`handshake.rs`). Each side names the
//! protocol, and proves that it knows the same token, without revealing the
//! token. Then both sides send frames (`frame.rs`). Each frame contains its
//! length and the number of its call, so that many calls can share a
//! connection. A malformed frame, or a frame that is too long, ends only its
//! own connection.
//!
//! The client sends a ping from time to time, even if it is idle, and the
//! server replies with a pong. A side that receives nothing for
//! [`Options::idle_timeout`] considers the other side crashed. This detects a
//! machine that lost power, and a peer that stops in the middle of a frame.
//!
//! # Who may connect
//!
//! On one machine, use a Unix socket. The socket's file has mode 0600, so only
//! its owner can connect. A path belongs to one running server at a time. A new
//! server replaces the file of a crashed server. On Linux, the path may have at
//! most 107 bytes.
//!
//! A loopback TCP address is open to every user of the machine, unless there is
//! a secret token ([`Options::token`]). [`Listener::bind`] accepts other TCP
//! addresses only with a token. Every byte of the token counts, including zeros
//! at the end, and an empty token is not the same as no token. The frames after
//! the handshake are neither encrypted nor signed, so the token does not protect
//! against people who can read or change the network traffic.
//!
//! # Limits of a service
//!
//! | what is limited | limit | what happens above the limit |
//! |---|---|---|
//! | connections before the handshake | 128, for 5 s each | the server closes the oldest |
//! | connections after the handshake | 1,024 | the server refuses the client; [`dial`] returns the error |
//! | running calls of a connection | 32 | further calls wait on the client's side |
//! | bytes of the requests of these calls | [`Options::max_frame`] | further calls wait on the client's side |
//! | running calls of all connections | 4,096 | further calls wait on the client's side |
//! | bytes of the requests of these calls | 16 times `max_frame` | further calls wait on the client's side |
//!
//! While a connection has at most two running calls, and their requests have at
//! most 64 KiB together, these calls do not wait for the calls of other
//! connections.
//!
//! To let further calls wait on the client's side, the server stops reading
//! requests. If the system has no file descriptor, memory or thread for a
//! connection or a call, the server closes the oldest connection that has not completed the
//! handshake, and continues. A call that gets no thread within a quarter of [`Options::idle_timeout`]
//! ends without a reply.
//!
//! # Under the virtual clock
//!
//! Sockets block in real time, and a simulation must not block in real time. So
//! [`Listener::bind`] and [`dial`] panic in a simulation.

mod acceptor;
mod address;
mod bind;
mod call_semaphore;
mod client;
mod connect;
mod connection;
mod connection_error;
mod connections;
mod deadline_io;
mod frame;
mod frame_io;
mod handshake;
mod limits;
mod options;
mod peer;
mod platform;
mod server;
#[cfg(all(test, unix))]
mod tests;

pub use address::{Address, AddressError};
pub use bind::BindError;
pub use client::{DialError, dial};
pub use connection_error::ConnectionError;
pub use options::Options;
pub use peer::Peer;
pub use server::{Listener, Serving};

/// Panics in a simulation, which must not block in real time.
#[track_caller]
fn assert_real_clock() {
    let real = labrt::clock() == labrt::Clock::Real;
    assert!(real, "sockets wait in real time: use labrpc::Network under the virtual clock");
}
