//! A sharded key/value service on Paxos (Lab 4B of MIT 6.824 in 2013 to 2015).
//!
//! One group of servers executes every operation on every server, so more servers do not
//! make it faster. This service therefore has several groups. The keys are divided into
//! shards, and each group owns some of the shards. The [shard master](paxos_shardmaster)
//! decides which ones: its numbered configurations give each shard to a group. The hard
//! part is that shards move between groups while clients use them. Clients must not notice
//! this: calls are linearizable, and each change takes effect once.
//!
//! ```no_run
//! # fn example(masters: Vec<labrpc::ClientEnd>, make_end: paxos_shardkv::MakeEnd) {
//! let clerk = paxos_shardkv::Clerk::new(masters, make_end);
//! clerk.put("fruit", "apple");
//! clerk.append("fruit", ", pear");
//! assert_eq!(clerk.get("fruit"), "apple, pear");
//! # }
//! ```
//!
//! # One order for requests and configurations
//!
//! The servers of a group agree on one sequence of operations, with [`paxos::Replica`].
//! The requests of clients are operations in this sequence, and so are the changes of the
//! configuration. So all servers of a group reject the same requests: those that come
//! after the operation with which the group has lost the shard.
//!
//! ```text
//!  group 1 (owns shard 3)          group 2
//!     |                               |
//!     | Enter(config 7)               | Enter(config 7)
//!     |   rejects shard 3, keeps it   |   waits for shard 3
//!     |--- take_over(7, shard 3) ---->|
//!     |                               | TakeOver(7, shard 3)
//!     |<----------------------- true -|   serves shard 3
//!     | Delete(7)                     |
//! ```
//!
//! Every server has a *mover*, a thread that reads the state of its group and does what is
//! due. No server is special, so several movers may do the same work at the same time. Each
//! operation of a change has the number of its configuration, and has no effect if it comes
//! a second time.
//!
//! # Invariants
//!
//! * A group enters every configuration, one after the other. It first completes the
//!   configuration before: it has received all shards that it has gained, and the new
//!   owners have received all shards that it has lost. `group.rs` asserts this.
//! * At most one group serves a shard. The old owner refuses requests before it sends the
//!   shard for the first time.
//! * A shard moves together with the numbers of the clerks' last changes. So its new owner
//!   recognises a retry of a change that the old owner has executed.
//!
//! Two groups never wait for each other. A group gives its shards away at once, also while it
//! waits for others. It then only waits for groups that are in an earlier configuration,
//! and the group in the earliest configuration waits for none.
//!
//! # What is left out
//!
//! * Groups whose majority has failed. Groups that wait for their shards stay in the
//!   configuration, but serve the shards that they have.
//! * Shards without an owner. If the last group leaves, the keys are deleted.
//!
//! # Source files
//!
//! `shard.rs` has the contents of a shard, and `group.rs` the state machine of a group.
//! `server.rs` handles the requests, and `mover.rs` moves the shards. `clerk.rs` is the
//! client's side, and `messages.rs` defines the calls.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
mod group;
mod messages;
mod mover;
mod server;
mod shard;

pub use crate::clerk::Clerk;
pub use crate::group::{Group, Op};
pub use crate::messages::{
    Change, GetArgs, Handover, KvError, MakeEnd, PutAppendArgs, ShardKvClient, ShardKvService,
    Value, shard_kv_service,
};
pub use crate::server::ShardKv;
pub use crate::shard::{Shard, key2shard};
