//! A plain sharded key/value service with disks: one file for the votes, and one for the store.
//! A server forgets an instance once its effect is saved; a server that is behind copies a store.
//! After losing its disk, a server votes again only in instances after one decided without it.

// This makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod client;
mod common;
#[path = "../../../../editions/y2015/diskv/src/disk.rs"]
mod disk;
mod files;
mod paxos;
mod server;
mod store;

pub use crate::client::Clerk;
pub use crate::common::MakeEnd;
pub use crate::disk::{Directory, Disk, decode_key, encode_key};
pub use crate::server::DiskKv;
