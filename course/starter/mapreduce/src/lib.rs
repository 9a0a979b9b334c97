//! Your MapReduce: a coordinator that hands out tasks, and workers that do them.
//!
//! You write three files in `mapreduce/src`: `worker.rs`, `coordinator.rs` and `rpc.rs`.
//! You may add more files.
//!
//! # Where to start
//!
//! 1. Read the paper: Dean and Ghemawat, *MapReduce: Simplified Data Processing on Large
//!    Clusters*. Section 3 describes what you build.
//! 2. Read `bin/mrsequential.rs`. This program does a whole job in one loop, without
//!    workers. You may copy its code.
//! 3. Let a worker call the coordinator: uncomment `call_example` in `worker.rs`, and run
//!    the binaries as shown below.
//! 4. Change the messages: the worker asks for a task, and the coordinator replies with
//!    the name of a file that no worker has read yet. Then let the worker call Map for
//!    that file.
//!
//! # The rules
//!
//! * There is one map task for each input file, and there are `n_reduce` reduce tasks. The
//!   pairs of a key belong to the reduce task `mrapps::ihash(key) as usize % n_reduce`.
//! * Reduce task 3 writes the file `mr-out-3`, with a line for each key: the key, a space,
//!   and the result of Reduce. A task without keys writes an empty file.
//! * No reduce task can start before the last map task has ended. Until then, a worker
//!   without a task waits.
//! * A worker can crash or hang. If a worker has not finished its task after ten seconds,
//!   the coordinator gives the task to another worker. It must not do so earlier.
//! * No process may read an incomplete file. Write each file under a temporary name,
//!   and rename it when it is complete. Two workers may run the same task, so the
//!   temporary name must be unique. It must not begin with `mr-out`. In the `_X` tests, a slow
//!   worker must not replace the output of a later job.
//! * Workers exit when the job is done, and not before. A call that returns `None` means
//!   that the coordinator has exited, so the job is done.
//!
//! # The tests
//!
//! `cargo test -p mapreduce twin` runs the simulated versions of the course's tests, which are
//! quick and explain failures. `cargo test -p mapreduce MR` runs them with real processes, which
//! takes about a minute and gives the course's points. You can also run a job by hand.
//! `mrsequential` writes the expected result to `mr-out-0`. Run the coordinator and each worker in
//! separate terminals, and `sort` when all have exited:
//!
//! ```text
//! cd mapreduce
//! cargo run --bin mrsequential wc.so pg*.txt
//! rm mr-*
//! cargo run --bin mrcoordinator pg-*.txt
//! cargo run --bin mrworker wc.so
//! sort mr-out-*
//! ```
//!
//! The files `pg-*.txt` have the names of the course's books, but they are generated texts
//! of invented words. `wc.so` is not a file here: it names an application of `mrapps`. You may
//! also name a socket: `mrcoordinator sock123 pg-*.txt` and `mrworker wc.so sock123`.
//!
//! The binaries and the tests call the functions below. Keep their names and types.
//! Everything else is yours to change, including the messages.
//!
//! | function | purpose |
//! |---|---|
//! | [`Coordinator::make`] | creates the coordinator of a job |
//! | [`Coordinator::done`] | whether the job is done |
//! | [`coordinator_service`] | the handlers that workers call |
//! | [`work`] | the main loop of a worker |
//!
//! To see what your code does, use `println!`. A failed test shows the last printed lines.
//! Keep no state in a `static`: simulated processes would share it.

// With this line, the compiler accepts missing documentation and unnecessary `pub`s.
#![allow(missing_docs, unreachable_pub)]

// Keep this: it makes the threads, locks and clocks of `std` run in the simulator.
#[allow(unused_imports)]
#[macro_use]
extern crate labstd as std;
extern crate rand; // Makes the compiler suggest imports under this name.

mod coordinator;
mod rpc;
mod worker;

pub use crate::coordinator::Coordinator;
pub use crate::rpc::*;
pub use crate::worker::work;
