//! A plain shard master on Paxos: a numbered list of configurations, each giving shards to groups.
//! Every request, also a query, gets an instance, and all servers execute them in that order.
//! A join or a leave moves shards from the largest group to the smallest until they are even.

// This makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
mod common;
mod server;

pub use crate::client::Clerk;
pub use crate::common::{Config, N_SHARDS};
pub use crate::server::ShardMaster;
