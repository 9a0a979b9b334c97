//! Your sharded key/value service: each group of servers serves some of the keys.
//!
//! The keys are divided into shards. A *configuration* says which group serves which
//! shard. When an administrator starts or stops groups, a *controller* moves shards from
//! one group to another. Meanwhile clients continue to read and write.
//!
//! ```text
//!  Clerk ---- Get, Put ----------------------> the servers of one group
//!    |                                            ^
//!    | Query                                      | FreezeShard, InstallShard, DeleteShard
//!    v                                            |
//!  ShardCtrler ----------------------------------+
//!    |
//!    +-- Get, Put --> your server of lab 2, which stores the configurations
//! ```
//!
//! To the clients, all groups together must look like one server: if a call returns before
//! another call starts, the later call sees the effect of the earlier one.
//!
//! # How a shard moves
//!
//! Groups never call each other. `ShardCtrler::change_config_to` does this for every shard
//! that gets another group:
//!
//! 1. It freezes the shard at the old group. From now on, the old group rejects every Get and
//!    Put for the shard with `WrongGroup`. It returns the keys, values and versions.
//! 2. It installs the shard at the new group, which serves it from now on.
//! 3. It deletes the shard at the old group.
//!
//! When all shards have moved, the controller stores the new configuration. The clerks then
//! find the new groups. The shards that do not move must be served all the time.
//!
//! # Where to start
//!
//! 1. Your `kvsrv1` and your `rsm` must pass their tests. Your `kvraft1` is a good start for
//!    the servers of a group.
//! 2. Read `shardcfg.rs` (configurations, which are complete), `shardgrp/shardrpc.rs` (the
//!    messages of the controllers), `shardgrp/server.rs`, `shardgrp/client.rs`,
//!    `shardctrler.rs` and `client.rs`. The comments `Your data here` and `Your code here`,
//!    and each `todo!`, mark what you write.
//! 3. Start with `init_query_5A`, which needs no group, and then `static_one_shard_group_5A`,
//!    in which no shard moves.
//!
//! | part | what you write | tests |
//! |---|---|---|
//! | 5A | groups that serve shards, and a controller that moves them | `cargo test -p shardkv1 5A` |
//! | 5B | a controller that completes the work of a controller that has crashed | `cargo test -p shardkv1 5B` |
//! | 5C | several controllers at the same time | `cargo test -p shardkv1 5C` |
//!
//! # Old requests
//!
//! A controller may crash after any of its requests, and the next controller repeats them. In
//! part 5C, a controller may also be cut off for seconds, and then continue with an old
//! change. So each request has the number of its configuration. A group must remember, for
//! each shard, the highest number that it has seen, and reject the requests of older
//! configurations. If a request with the same number comes again, it must do no harm: for
//! example, clients may have changed the shard since the first `InstallShard`.
//!
//! # What the tests need
//!
//! Keep the names and types of [`MakeEnd`] and of all public functions of [`ShardCtrler`],
//! [`Clerk`] and [`shardgrp::KvServer`], and do not change `shardcfg.rs`. Everything else is
//! yours to change.
//!
//! After `kill`, all threads of a server must end soon.

// With this line, the compiler accepts missing documentation and unnecessary `pub`s.
#![allow(missing_docs, unreachable_pub)]
// Remove this line when your code is complete. The compiler then reports unused code.
#![allow(dead_code, unused_variables)]

// Keep this: it makes the threads, locks and clocks of `std` run in the simulator.
#[allow(unused_imports)]
#[macro_use]
extern crate labstd as std;
extern crate rand; // Makes the compiler suggest imports under this name.

mod client;
#[path = "../../../../editions/y2025/shardkv1/src/shardcfg.rs"]
pub mod shardcfg;
mod shardctrler;
pub mod shardgrp;

pub use crate::client::Clerk;
pub use crate::shardctrler::{MakeEnd, ShardCtrler};
