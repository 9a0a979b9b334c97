//! A plain sharded key/value service with transactions, directly on Raft's apply channel.
//! The owner of a transaction's first shard coordinates two-phase commit. Locks, votes and
//! decisions are in the groups' logs, and a shard moves only when none of its keys is locked.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
mod common;
mod data;
mod server;
mod transaction;

pub use crate::client::Clerk;
pub use crate::common::{Function, Functions, MAX_KEYS, MakeEnd, TxnError, Values, Writes};
pub use crate::server::ShardTxn;
