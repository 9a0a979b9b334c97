//! A sharded key/value service whose servers survive crashes and lost disks (Lab 5 of MIT
//! 6.824 in 2015).
//!
//! The servers of [`paxos_shardkv`] keep everything in memory, so a server that crashes must
//! never return. Here each server has a [`Disk`]. A server can crash at any moment, also in
//! the middle of a write, and return with its disk. For the other servers, it was only slow. A
//! server can even return with an empty disk, as long as a majority of its group still has
//! its disks.
//!
//! # What a server must remember
//!
//! | a server says | then somebody relies on it | the server needs after a crash |
//! |---|---|---|
//! | "I reject lower ballots", "I have accepted this value" | a proposer counts the vote | all its votes |
//! | "I am done with this instance" | the other servers forget the instance | the state after the instance, or the decision |
//! | "your Append is executed" | the clerk makes its next request | nothing: a majority has voted for the Append |
//!
//! (A *ballot* is the number of a proposal.)
//!
//! Every server writes one file, its *journal*. The file begins with a checkpoint, a copy of
//! the group's state. Then follow the votes, in the order in which Paxos has made them. A vote
//! is in the file before the message with this vote is sent. If the disk fails, the server
//! therefore stops. After a crash, the server takes the checkpoint, and executes the decided
//! instances after it again.
//!
//! ```text
//!  journal:  checkpoint (the state before instance 40) | votes in 40 | votes in 41 | ...
//! ```
//!
//! The journal grows with each vote. So the server compacts it into a new checkpoint when the votes
//! need more space than the state, or when it is idle. A crash can truncate the last record, but
//! can damage nothing else. The server detects any other corruption, and refuses to start.
//!
//! # A lost disk
//!
//! A server that returns with an empty disk breaks the first two promises of the table.
//!
//! **The votes.** Two majorities share at least one server, and Paxos relies on the memory of
//! this server. If it votes a second time in the same instance, the group can decide the
//! instance twice. So the server must abstain from every instance in which it may have voted.
//! It waits until a majority of the group, without itself, has said how many instances they
//! have seen. If the highest number is `n`, the server abstains from instance `n` and all
//! earlier ones. This is enough:
//!
//! 1. Assume that the server had voted in instance `i` before it lost its disk. A server
//!    proposes something for instance `i` only if it knows that instance `i - 1` is decided. So
//!    a majority had voted in instance `i - 1`.
//! 2. This majority and the majority that has answered share a server. It has seen instance
//!    `i - 1`, and so at least `i` instances: they are numbered from 0. So `n` is at least `i`.
//! 3. Only a server that remembers its votes may answer. If it has lost its disk itself, it
//!    must first have done the same, and then knows a number that is high enough.
//!
//! If fewer servers remember, the server waits. It would be wrong to continue: the servers that
//! are missing may be the only ones that know a decision. `rejoin.rs` of the package `paxos`
//! has the details of this rule.
//!
//! **The state.** The other servers have forgotten old instances, because the server was done
//! with them. So it copies the state of another server. It writes the copy to its disk before
//! it uses it, and only then says that it is done with the instances before.
//!
//! The other servers need not have forgotten an instance to make a copy necessary. If all
//! servers lose their disks, one after the other, each of them copies the state, but nobody
//! copies the old votes. A server that was down all the time then asks for an instance whose
//! decision nobody knows any more. So a server copies the state whenever it cannot learn the
//! next decision for some time.
//!
//! # What is left out
//!
//! * Crashes of the operating system. A [`Directory`] does not wait until the bytes are on the
//!   hardware (`fsync`).
//! * A server that is down for a long time. The others keep all instances for it, so their
//!   journals grow.
//! * The shard master. It has no disk, as in the course, so it must keep running.
//!
//! # Source files
//!
//! `disk.rs` defines what a disk can do, and has a real one. `record.rs` has the
//! format of the journal, and `journal.rs` the journal itself. `server.rs` starts a server from
//! its disk. `keeper.rs` is the thread that writes the checkpoints and copies the state of other
//! servers. The rest of the server is that of [`paxos_shardkv`].

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

#[expect(dead_code, unreachable_pub, reason = "students get this file, with two helpers for them")]
mod disk;
mod error;
mod journal;
mod keeper;
mod record;
mod server;

pub use paxos_shardkv::Clerk;

pub use crate::disk::{Directory, Disk};
pub use crate::error::DiskError;
pub use crate::record::Checkpoint;
pub use crate::server::{DiskKv, DiskKvClient, DiskKvService, disk_kv_service};
