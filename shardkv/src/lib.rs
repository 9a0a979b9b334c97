//! A sharded key/value service with both challenges (Lab 4B of MIT 6.824, Lab 5
//! of 6.5840 in 2024).
//!
//! The throughput of one group of servers is limited, because its leader has to
//! execute every operation. So the keys are divided into shards, and each shard
//! belongs to one of several groups. The groups work in parallel: twice as many
//! groups have twice the throughput. The hard part is that shards move when
//! groups join and leave, while clients continue to make calls. Clients see all
//! groups together as one server that never fails: calls are linearizable, and
//! each call takes effect once.
//!
//! The [shard controller](shardctrler) decides which group owns which shard.
//! Its decisions are numbered configurations. Each group is a state machine on
//! [`rsm`], like the service of kvraft. A group moves from one configuration to
//! the next independently of the other groups.
//!
//! ```no_run
//! # fn example(ctrlers: Vec<labrpc::ClientEnd>, make_end: shardkv::MakeEnd) {
//! let clerk = shardkv::Clerk::new(ctrlers, make_end);
//! clerk.put("fruit", "apple");
//! clerk.append("fruit", ", pear");
//! assert_eq!(clerk.get("fruit"), "apple, pear");
//! # }
//! ```
//!
//! # The states of a shard
//!
//! Every group has a state for every shard ([`Shard`]). The table lists all
//! changes of this state. Each change is an operation in the group's log, so
//! all servers of the group make the change at the same point among the
//! clients' operations.
//!
//! ```text
//!                    gained, no owner
//!        +---------------------------------------------+
//!        |                                             v
//!     Absent ----------------> Awaited ------------> Serving
//!        ^   gained from a group       Install         |  |
//!        |                                             |  |
//!        |          Forget           lost to a group   |  |
//!        +<---------------- Leaving <------------------+  |
//!        |                                                |
//!        +<-----------------------------------------------+
//!                          lost, no owner
//! ```
//!
//! | from | to | by | what it means |
//! |---|---|---|---|
//! | Absent | Serving | Reconfigure | the shard had no owner, so it is empty |
//! | Absent | Awaited | Reconfigure | the last owner still has the contents |
//! | Awaited | Serving | Install | the contents have arrived, and the group serves clients |
//! | Serving | Leaving | Reconfigure | the group rejects requests, and the contents no longer change |
//! | Leaving | Absent | Forget | the new owner has committed the contents, so the group deletes them |
//! | Serving | Absent | Reconfigure | no group is left that could take the contents |
//!
//! A group is *settled* when all its shards are Absent or Serving. Only a
//! settled group moves to the next configuration. It does so with the operation
//! Reconfigure, and never skips a configuration. A group that is not settled
//! still serves the shards that it has: shards that the change does not affect,
//! and shards that have arrived (challenge 2).
//!
//! # One change
//!
//! ```text
//!   controller          giver's leader                  receiver's leader
//!       |   peek(7)           |                                 |
//!       |<--------------------| (settled in 6)                  |
//!       |----- config 7 ----->| log: Reconfigure(7)             |
//!       |                     |   Serving -> Leaving            |
//!       |                     |-- Install(7, {3: contents}) --->|
//!       |                     |<-------- ErrNotReady -----------| (still in 6:
//!       |<------------------------------- peek(7) --------------|  asks now)
//!       |-------------------------------- config 7 ------------>| log: Reconfigure(7)
//!       |                     |-- Install(7, {3: contents}) --->| Absent -> Awaited
//!       |                     |                                 | log: Install
//!       |                     |<------------ Ok ----------------| Awaited -> Serving
//!       |                     | log: Forget(7)                  |
//!       |                     |   Leaving -> Absent             |
//! ```
//!
//! # Why the old owner sends the shards
//!
//! The old owner (the *giver*) could push the shards, or the receiver could fetch them. A
//! receiver that fetches shards needs a second call, to report that the shards
//! are committed and that the giver can delete them. The receiver has to repeat
//! this second call until the giver replies, and needs one more state for these
//! shards. If the giver sends the shards, one call is enough, because the reply
//! to this call permits the giver to delete them. So
//!
//! * the **giver retries** until the reply is Ok: as long as the shard is
//!   Leaving, every leader of the group sends it, even if an earlier leader has
//!   sent it before;
//! * the **receiver is idempotent**: it installs a batch of shards if it awaits
//!   them, and replies Ok if it has them already. The receiver's state shows
//!   whether it has the shards: as long as it lacks them, they are Awaited, and
//!   the receiver stays in the configuration of the batch. A receiver that is
//!   still in an earlier configuration replies with `ErrNotReady`, and
//!   immediately asks the controller for the next configuration.
//!
//! The log determines the state of a group, and the state shows what the group
//! has to do next. So nothing is lost if some or all servers crash in the
//! middle of a change: the next leader checks the state and continues, without
//! a request from a client.
//!
//! Two groups never wait for each other. A group hands its shards over
//! immediately, even if it still awaits other shards. During the call it holds
//! no lock and blocks no log entry. The group with the lowest configuration
//! number never has to wait until another group catches up. A group with a
//! higher number has already handed over its shards of that configuration. A
//! group with the same number is sending them now.
//!
//! # Linearizability across moves
//!
//! * A group decides whether it serves a shard when it executes an operation,
//!   not when the operation arrives. If the group executes an operation before
//!   it loses the shard, the contents that it hands over include the effect of
//!   the operation. After it has lost the shard, it rejects the operation,
//!   which then has no effect.
//! * A shard is Serving in at most one group. The last owner stops serving the
//!   shard before it sends the contents for the first time. The next owner
//!   begins to serve the shard only when it has the contents.
//! * The contents of a shard are its values *and* its sessions. A clerk that
//!   gets no reply retries with the same request id, perhaps at another group.
//!   The sessions have moved to that group with the shard, and show whether the
//!   request was executed.
//!
//! # Invariants
//!
//! The code asserts these rules where they apply:
//!
//! * A shard makes only the transitions of the table (`shard.rs`).
//! * A group enters the configurations one by one, and only when it is settled
//!   (`group.rs`).
//!
//! Three properties follow from these rules. The contents of a shard never
//! change while the shard is Leaving. A shard is handed over at most once in a
//! configuration. When all groups are settled in the same configuration, each
//! shard that has an owner is Serving in exactly one group and Absent in all
//! others.
//!
//! # What is left out
//!
//! * Reuse of a gid: a gid always means the same servers. A group that has left
//!   may join again, with the state that it had. Other servers must not use its
//!   gid.
//! * Contents without an owner: when the last remaining group leaves, the
//!   contents of all shards are deleted. A shard without an owner is empty for
//!   its next owner.
//! * Immediate deletion from stable storage: deleted contents stay there until
//!   the next snapshot. The size of the log decides when the group takes a
//!   snapshot.
//! * Sessions that expire: as in kvraft, sessions never end. Every shard has
//!   its own sessions.
//! * Batches in parts: one message and one log entry carry a whole batch of
//!   shards, however large it is.
//! * Skipped configurations: a group enters every configuration, even if it
//!   neither gains nor loses a shard in that configuration.
//! * Timeouts: if a leader is cut off from its group but not from a caller, the
//!   call waits until the leader learns of a new leader, see [`rsm`].
//!
//! # Source files
//!
//! Begin with the first two files.
//!
//! * `shard.rs`: the states of one shard.
//! * `group.rs`: the state machine of a group, with the states of all shards.
//! * `mover.rs`: the thread that asks for configurations and hands shards over.
//! * `server.rs`: the server with its RPC handlers.
//! * `replica.rs`: the state that the mover and the server share.
//! * `clerk.rs`: the client.
//! * `service.rs`: the RPCs.
//! * `messages.rs`: the arguments and errors of the RPCs.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod clerk;
mod group;
mod messages;
mod mover;
mod replica;
mod server;
mod service;
mod shard;

pub use crate::clerk::Clerk;
pub use crate::group::{Group, Machine, Op};
pub use crate::messages::{GetArgs, KvError, PutAppendArgs, Value, WriteKind};
pub use crate::server::ShardKv;
pub use crate::service::{MakeEnd, ShardBatch, ShardKvClient, ShardKvService, shard_kv_service};
pub use crate::shard::{Contents, Shard, key2shard};
