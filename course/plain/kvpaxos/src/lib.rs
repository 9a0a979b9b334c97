//! A plain key/value service on Paxos: all servers execute the same operations in the same order.
//! A server proposes a request for one instance after the other, and executes each decision.
//! It recognises a repeated write by the number of the last write of each clerk.

// This makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::server::KvPaxos;
