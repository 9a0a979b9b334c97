//! The shard master on Paxos (Lab 4A of MIT 6.824 in 2013 to 2015).
//!
//! A sharded key/value service splits its keys into [`N_SHARDS`] shards, and several
//! groups of servers share the shards. The shard master decides which group owns which
//! shard. It has a list of numbered configurations, and every change adds one. A
//! [`Config`] names the groups that are present and the owner of each shard.
//!
//! ```no_run
//! # fn example(ends: Vec<labrpc::ClientEnd>) {
//! let clerk = paxos_shardmaster::Clerk::new(ends);
//! clerk.join(1, &["a".into(), "b".into(), "c".into()]);
//! clerk.join(2, &["d".into(), "e".into(), "f".into()]);
//! clerk.move_shard(7, 1);
//! clerk.leave(2);
//! assert_eq!(clerk.query(None).num, 4);
//! assert_eq!(clerk.query(Some(3)).shards[7], 1);
//! # }
//! ```
//!
//! The shard master runs on several servers, which are all equal. A server puts each
//! request into the sequence of operations of [`paxos::Replica`], and replies when it has
//! executed the operation. All servers execute the same operations in the same order, so
//! they have the same list. A query for the newest configuration is an operation too.
//! Otherwise a server that cannot hear the others could return an old configuration.
//!
//! # Rules for the configurations
//!
//! * Join and Leave spread the shards evenly: any two groups own equally many shards, or
//!   one of them owns one more. As few shards as possible move.
//! * Move gives one shard to a group. The next Join or Leave may move this shard again.
//! * Each configuration depends only on the configuration before and on the change, not on
//!   time, chance or the order of a hash map.
//! * **An invalid change adds no configuration:** the Join of a group that is
//!   present, the Leave of a group that is not, or the Move of a shard to an unknown group.
//!   The clerk's call returns as usual.
//!
//! A clerk repeats a request if it gets no reply, and the servers may then execute the
//! request twice. They do not look for such duplicates, as the course permits. The second
//! Join or Leave is invalid, so it changes nothing. For this, a group that has left must
//! not join again.
//!
//! # Source files
//!
//! `config.rs` has the configurations and the balancing, and `history.rs` the list, which
//! is the state machine. `messages.rs` defines the calls, `clerk.rs` is the client's side
//! and `server.rs` the server's side.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
mod config;
mod history;
mod messages;
mod server;

pub use crate::clerk::Clerk;
pub use crate::config::{Config, Gid, N_SHARDS, NO_GROUP};
pub use crate::history::{History, Op};
pub use crate::messages::{
    JoinArgs, LeaveArgs, MoveArgs, QueryArgs, ShardMasterClient, ShardMasterService,
    shard_master_service,
};
pub use crate::server::ShardMaster;
