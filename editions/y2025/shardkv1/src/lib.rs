//! A sharded key/value service whose controllers move the shards (Lab 5 of MIT 6.5840 in
//! 2025 and 2026).
//!
//! The keys are divided into twelve shards, and each shard belongs to one of several groups
//! of servers. Each group is a replicated state machine on [`rsm`]. Clients see all groups
//! together as one server with the calls of [`kvsrv1`]: get, and put with a version.
//!
//! In the editions until 2024 the groups hand over their shards themselves. Here the groups
//! never call each other. An administrator starts a *controller*, which asks one group for
//! a shard and passes it on to another group. The controller is an ordinary client: it can
//! crash at any moment. It can also be cut off, and return when others have continued its
//! work.
//!
//! ```no_run
//! # use kvsrv1::KvClerk;
//! # use shardkv1::{Clerk, MakeEnd, ShardCtrler};
//! # fn example(store: labrpc::ClientEnd, make_end: MakeEnd) {
//! let controller = ShardCtrler::new(store.clone(), make_end.clone());
//! // The first controller of all stores the first configuration with `init_config`.
//! controller.init_controller();
//! let mut next = controller.query();
//! if next.join_balance(&[(2, vec!["server-2-0".to_owned()])].into()) {
//!     controller.change_config_to(&next).expect("no other controller is at work");
//! }
//!
//! let clerk = Clerk::new(ShardCtrler::new(store, make_end.clone()), make_end);
//! clerk.put("fruit", "apple", 0).expect("the key is new");
//! # }
//! ```
//!
//! # One change
//!
//! A *configuration* says which groups are present, and which group has which shard. The
//! configurations are numbered. One server of lab 2 stores the current one, and during a
//! change also the next one.
//!
//! ```text
//!    store                   controller              giver             receiver
//!      |<-- put "6, next is 7" --|                     |                   |
//!      |                         |--- freeze(3, 7) --->| serves no longer  |
//!      |                         |<---- contents ------|                   |
//!      |                         |--------------- install(3, 7, contents) >| serves
//!      |                         |--- delete(3, 7) --->| contents are gone |
//!      |                         |     ... the same for the other shards   |
//!      |<------ put "7" ---------|                     |                   |
//! ```
//!
//! Here shard 3 moves in configuration 7. Clients read the current configuration, so they
//! find the receiver after the last step. Until then, they wait for a shard that has moved.
//! The shards that do not move are served all the time.
//!
//! # When a controller fails
//!
//! * **It crashes.** The store has the next configuration, and so the next controller knows
//!   which change is not complete. It repeats all steps from the beginning. Each step is
//!   safe to repeat: `shard.rs` has the table.
//! * **It has a competitor.** A controller begins a change with a put that names the version
//!   of the store's key. So one of several controllers succeeds. The others return an error,
//!   and have changed nothing.
//! * **It returns late.** Each request has the number of its configuration, and each group
//!   remembers for every shard the highest number that it has seen. It rejects the requests
//!   of older changes.
//!
//! # Linearizability across moves
//!
//! * A group decides whether it serves a shard when it executes an operation, not when the
//!   operation arrives. All servers of the group decide the same.
//! * At most one group serves a shard. The old owner stops before it returns the contents for
//!   the first time, and the receiver starts when it has them.
//! * The versions of the keys move with the shard. So a put that a clerk repeats at another
//!   group takes effect at most once. The clerk returns [`kvsrv1::KvError::Maybe`] if it
//!   cannot know whether the put took effect.
//!
//! # Invariants
//!
//! The code asserts these rules where they apply:
//!
//! * The next configuration has the number after that of the current one
//!   (`shardctrler.rs`).
//! * A group receives a shard only if it does not have it, and deletes a shard only if it
//!   no longer serves it (`shard.rs`).
//!
//! # What is left out
//!
//! * A fault-tolerant store: the course stores the configurations on one server that never
//!   crashes.
//! * Rollback: a change that has begun must be completed. If a group that takes part never
//!   answers again, the configuration can never change again.
//! * Reuse of a group's id by other servers: a group that has left may join again only with the
//!   state that it had.
//! * Moves in parallel, and shards in parts: the controller moves one whole shard after the
//!   other.
//!
//! # Source files
//!
//! | file | contents |
//! |---|---|
//! | `shardcfg.rs` | configurations, and how they spread the shards over the groups |
//! | `shardgrp/shard.rs` | the states of one shard in one group |
//! | `shardgrp/group.rs` | the state machine of a group |
//! | `shardgrp/server.rs` | a server of a group |
//! | `shardgrp/shardrpc.rs` | the requests that move shards |
//! | `shardgrp/clerk.rs` | the client of one group |
//! | `shardctrler.rs` | the controller |
//! | `config_store.rs` | the stored configurations |
//! | `groups.rs` | the groups that a client or controller knows |
//! | `clerk.rs` | the client of the service |

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
mod config_store;
mod groups;
pub mod shardcfg;
mod shardctrler;
pub mod shardgrp;

pub use crate::clerk::Clerk;
pub use crate::groups::MakeEnd;
pub use crate::shardctrler::{ConfigError, ShardCtrler};
