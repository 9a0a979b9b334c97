//! Transactions across the shards of a key/value service.
//!
//! The service of [`shardkv`] executes operations on one key. This crate adds
//! transactions: operations that read and write several keys at one instant,
//! even if the keys belong to different groups of servers. No year of MIT 6.824
//! has this lab. The 2026 handout suggests it as an extension, and lab 4 of the
//! University of Washington (dslabs) ends with it.
//!
//! ```no_run
//! # fn example(ctrlers: Vec<labrpc::ClientEnd>, make_end: shardkv::MakeEnd)
//! # -> Result<(), shardtxn::TxnError> {
//! let clerk = shardtxn::Clerk::new(ctrlers, make_end);
//! clerk.multi_put(&[("apples", "3"), ("pears", "5")])?;
//! clerk.swap("apples", "pears")?;
//! assert_eq!(clerk.multi_get(&["apples", "pears"])?["apples"], "5");
//! # Ok(())
//! # }
//! ```
//!
//! A [`Transaction`] names its keys in advance. It can also call a [`Function`]
//! that computes the new values from the old ones. Transactions and operations
//! on one key are strictly serializable together: clients see one server that
//! executes one call at a time.
//!
//! # Two-phase commit
//!
//! If one group owns all keys, the transaction is one entry in that group's log.
//! Otherwise one of the groups is the *coordinator*, and the others are
//! *participants*:
//!
//! ```text
//!   clerk            coordinator (G1)                    participant (G2)
//!     |   Execute          |                                    |
//!     |------------------->| log: Begin                         |
//!     |                    |   lock own keys                    |
//!     |                    |--------- Prepare(#7, keys) ------->| log: Prepare
//!     |                    |                                    |   lock keys, read values
//!     |                    |<-------- Yes(values) --------------|
//!     |                    | log: Decide                        |
//!     |                    |   compute new values, write own    |
//!     |<--- the values ----|   ones, unlock                     |
//!     |                    |--------- Finish(#7, Commit) ------>| log: Finish
//!     |                    |<-------- Ok -----------------------|   write values, unlock
//!     |                    | log: Acknowledge                   |
//! ```
//!
//! `#7` is the number of the attempt.
//!
//! A participant that cannot lock its keys at once votes no. The coordinator
//! then decides to abort: nobody writes anything, all locks are released, and
//! the transaction starts again after a pause, as a new attempt.
//!
//! Each step is an entry in a log, because a group must still know it after all
//! its servers have crashed:
//!
//! * **Begin**: otherwise nobody would know that the participants wait for a
//!   decision.
//! * **Prepare**: a participant that has voted yes must be able to commit. If it
//!   forgot its locks, another transaction could change the values in between.
//! * **Decide**: this entry is the moment of the decision. If a participant heard
//!   of a commit before the entry is committed, the next leader could abort.
//! * **Finish**: after its Ok, nobody tells the participant the decision again.
//! * **Acknowledge**: without it, the coordinator would repeat old decisions
//!   forever. It is not urgent, so one entry has many of them.
//!
//! # The home shard
//!
//! The shard with the lowest number among a transaction's keys is its *home
//! shard*. The group that owns it coordinates the transaction, and records the
//! outcome in the shard's sessions, the table of each client's last result. Both
//! the choice of the coordinator and the outcome move with the shard. So a clerk
//! that gets no reply sends the same request to the present owner of the home
//! shard, and that group knows whether the transaction is committed.
//!
//! A transaction has one attempt at a time, and each attempt has its own number.
//! A late message of an old attempt finds this number in the list of finished
//! attempts, and changes nothing (`participant.rs`).
//!
//! # Locks and configurations
//!
//! * **No deadlock.** The log never waits for a lock: an operation that needs a
//!   locked key is rejected. The server tries it again after a short pause.
//! * **Few livelocks.** Two transactions can abort each other with their locks.
//!   Transactions on the same keys have the same coordinator, which lets one of
//!   them begin. The others retry after random pauses, which become longer.
//! * **A locked key does not move.** A group enters a configuration only when no
//!   shard that leaves has a locked key. From the first try on, such shards
//!   accept no new locks. So the group enters the configuration when the present
//!   transactions are over, however many clients there are.
//! * **No configuration numbers in messages.** The groups of a transaction can be
//!   in different configurations. What counts is that each of them serves its
//!   keys when it locks them, and keeps them until it unlocks them.
//! * **Reads without locks.** A transaction that only reads locks nothing, unless
//!   its keys change at the same time (`reader.rs`).
//!
//! # Failures
//!
//! | what crashes | when | what happens |
//! |---|---|---|
//! | the clerk | after Execute | the coordinator executes the transaction, or aborts it |
//! | the coordinator's leader | before Begin is committed | no group has a lock; the clerk sends the request to the next leader |
//! | the coordinator's leader | between Begin and Decide | the next leader finds the attempt in its log and asks for the votes again |
//! | the coordinator's leader | after Decide | the next leader tells the participants the decision; the clerk gets the recorded outcome |
//! | the participant's leader | before Prepare is committed | the coordinator asks the next leader |
//! | the participant's leader | between Prepare and Finish | the locks are in the log; the next leader answers a repeated Prepare with the same values |
//! | the participant's leader | after Finish | the next leader answers a repeated Finish with Ok |
//! | a whole participant | before it votes | the coordinator aborts after a second and unlocks its keys; the transaction starts again when the participant is back |
//! | a whole participant | after it has voted | it finds its locks in the log; the coordinator tells it the decision when it is back |
//! | a whole coordinator | before Decide | **the participants' keys stay locked** until the coordinator is back |
//! | a whole coordinator | after Decide | the same, for the participants that have not heard the decision |
//!
//! "Crashes" includes "is cut off from the others". The last two rows are the
//! price of two-phase commit: a participant that has voted yes must not decide
//! alone. In this state,
//!
//! * nobody can write the locked keys, or read those that the transaction writes;
//! * the group cannot hand over the shards of these keys, so it stays in its
//!   configuration, and with it all groups that wait for its shards;
//! * all other keys work as usual, also in transactions.
//!
//! There is no time limit. An operator finds the reason in the line that
//! [`ShardTxn::describe`] returns: `locked_by=G1#7(2)` means that attempt 7 of
//! group 1 has locked two keys here. `waits_for=#7(G2)` means that attempt 7 of
//! this group waits for group 2. Turn a group off only when it has no shards, and
//! `locked_by` and `waits_for` are `none`.
//!
//! # Invariants
//!
//! The code asserts these rules:
//!
//! * An attempt writes only keys that it has locked.
//! * Locks exclude each other as usual: one writer or several readers.
//! * A participant commits only what it has prepared.
//!
//! # What is left out
//!
//! * Keys that follow from values: a transaction cannot read a key whose name it
//!   has just read.
//! * Fairness: a transaction on keys that others use all the time can wait long.
//! * Recovery by the participants: if a coordinator has lost its majority
//!   forever, the participants could ask each other for the decision.
//!
//! # Source files
//!
//! The state machine, in the order of reading:
//!
//! * `transaction.rs`, `keys.rs`, `error.rs`: what clients ask for.
//! * `locks.rs`: which attempt has locked which keys.
//! * `store.rs`: shardkv's state machine with locks.
//! * `coordinator.rs`, `participant.rs`: the two roles of a group.
//! * `group.rs`: the operations in the log.
//!
//! The threads around it:
//!
//! * `driver.rs`: takes a transaction through the two phases.
//! * `reader.rs`, `changes.rs`: reads without locks.
//! * `links.rs`, `peers.rs`, `service.rs`: calls between groups.
//! * `server.rs`, `clerk.rs`, `backoff.rs`: the server, the client, and their
//!   retries.
//! * `events.rs`: locks and phases, as events for the timeline.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod backoff;
mod changes;
mod clerk;
mod coordinator;
mod driver;
mod error;
mod events;
mod group;
mod keys;
mod links;
mod locks;
mod participant;
mod peers;
mod reader;
mod server;
mod service;
mod store;
mod transaction;

pub use crate::clerk::Clerk;
pub use crate::coordinator::Progress;
pub use crate::error::TxnError;
pub use crate::group::{Machine, Op, Reply, TxnGroup};
pub use crate::keys::Keys;
pub use crate::locks::AttemptId;
pub use crate::server::ShardTxn;
pub use crate::service::{
    Decision, ExecuteArgs, FinishArgs, PrepareArgs, ReadArgs, Reading, ShardTxnClient,
    ShardTxnService, Vote, shard_txn_service,
};
pub use crate::transaction::{Function, Functions, MAX_KEYS, Outcome, Transaction, Values, Writes};
