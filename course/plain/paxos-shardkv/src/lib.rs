//! A plain sharded key/value service on Paxos: each group of servers serves some of the shards.
//! A group enters one configuration after the other, and then fetches the shards that it gains.
//! Both steps are operations of Paxos, like the requests of the clerks.

// This makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
mod common;
mod server;
mod store;

pub use crate::client::Clerk;
pub use crate::common::MakeEnd;
pub use crate::server::ShardKv;
