//! The shard controller (Lab 4A of MIT 6.824, part of Lab 5A of 6.5840 in 2024;
//! called `shardmaster` up to 2020).
//!
//! A sharded key/value store splits its keys into shards and assigns each shard
//! to a group of servers. All groups and clerks must agree on which group owns
//! which shard. The controller decides this. It has a list of numbered
//! configurations. A configuration lists the groups that are present and the
//! owner of every shard. Like the other services, the controller is replicated
//! with [`rsm`].
//!
//! ```no_run
//! # fn example(ends: Vec<labrpc::ClientEnd>) -> Result<(), shardctrler::Refusal> {
//! use shardctrler::Groups;
//!
//! let clerk = shardctrler::Clerk::new(ends);
//! clerk.join(&Groups::from([(1, vec!["a".into(), "b".into(), "c".into()])]))?;
//! clerk.join(&Groups::from([(2, vec!["d".into(), "e".into(), "f".into()])]))?;
//! clerk.move_shard(7, 1)?;
//! clerk.leave(&[2])?;
//! assert_eq!(clerk.query(None).num, 4);
//! assert_eq!(clerk.query(Some(3)).shards[7], 1);
//! # Ok(())
//! # }
//! ```
//!
//! # One change
//!
//! ```text
//!   Clerk                 ShardCtrler               rsm (and raft)
//!     |   Join(groups, id)    |                          |
//!     |---------------------->|  submit(op)              |
//!     |                       |------------------------->| replicate, commit
//!     |                       |                          | Controller::apply, everywhere:
//!     |                       |                          |   next configuration or refusal
//!     |                       |<-------------------------|
//!     |<--- Ok, or a refusal -|                          |
//! ```
//!
//! Join and Leave spread the shards evenly over the groups that are present
//! afterwards, and move as few shards as possible; `balance.rs` explains how.
//! Move gives one shard to one group. The next Join or Leave may move that
//! shard again.
//!
//! # Bad requests
//!
//! The controller rejects an invalid request, such as the Join of a group that
//! is present, or the Leave of a group that is not present. The controller then
//! creates no configuration, and the clerk gets a [`Refusal`]. The servers
//! decide whether to reject a request only when they apply it from the log. So
//! all servers decide the same, and a retry gets the same reply. (The course
//! does not define what happens to such requests. Up to 2017 its tests repeated
//! a Join and a Leave, and expected that the repeated request changes neither
//! groups nor shards. This controller passes those tests.)
//!
//! # Queries and peeks
//!
//! A Query is an entry in the log. Otherwise a server that is behind could
//! return an old configuration. But each group of shardkv polls for the next
//! configuration ten times a second, and the controller takes no snapshots. If
//! the groups used Query, the log would fill with these polls. So the groups
//! use Peek, which any server answers from its own list. A configuration never
//! changes once it exists, so the reply is always correct. A server that is
//! behind may not have the configuration yet. The group's next Peek then goes
//! to another server.
//!
//! # Invariants
//!
//! * Configuration n is at index n of the list. It depends only on
//!   configuration n - 1 and on the change.
//! * After a Join or Leave, the numbers of shards that two groups own differ by
//!   at most one. If no group is present, gid 0 owns all shards. Otherwise gid
//!   0 owns no shard.
//! * The list does not depend on the order of a hash map, on time or on
//!   randomness: all servers compute the same list.
//! * A change is executed once, even if its request arrives several times.
//!
//! # What is left out
//!
//! Snapshots: as in the course, there are none. They would save no space,
//! because the state is a list that is as long as the log.
//!
//! # Source files
//!
//! `owners.rs` defines shards and groups. `config.rs` defines a configuration
//! and its changes. `balance.rs` spreads the shards. `controller.rs` is the
//! state machine, which has the list of configurations. `messages.rs` defines
//! the calls. `clerk.rs` is the client, and `server.rs` the server.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod balance;
mod clerk;
mod config;
mod controller;
mod messages;
mod owners;
mod server;

pub use crate::clerk::Clerk;
pub use crate::config::{Config, Groups, Refusal};
pub use crate::controller::{Change, Controller, Op, Reply};
pub use crate::messages::{
    JoinArgs, KvError, LeaveArgs, MoveArgs, PeekArgs, QueryArgs, ShardCtrlerClient,
    ShardCtrlerService, shard_ctrler_service,
};
pub use crate::owners::{Gid, N_SHARDS, NO_GROUP, Owners};
pub use crate::server::ShardCtrler;
