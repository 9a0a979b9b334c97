//! A plain MapReduce: a coordinator with one lock, and workers that poll.
//!
//! The package `mapreduce` is the reference solution of the lab. This crate solves the
//! same lab in the way of a student: it is the skeleton `starter/mapreduce` with all
//! functions written. The binaries are the same: those in
//! `starter/workspace/mapreduce/src/bin`.
//!
//! Both crates pass the same test files, see the package `plain-tests`:
//!
//! ```text
//! cargo test -p plain-tests --test mapreduce MR
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod coordinator;
mod rpc;
mod worker;

pub use crate::coordinator::Coordinator;
pub use crate::rpc::*;
pub use crate::worker::work;
