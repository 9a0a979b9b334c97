//! A plain MapReduce library: the master sends tasks to the workers that have registered,
//! first all map tasks, then all reduce tasks, and merges the results. Another worker repeats
//! the task of a lost one. The applications are a word count and an inverted index.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod ii;
#[path = "../../../../editions/y2015/mapreduce-library/src/master.rs"]
mod master;
#[path = "../../../../editions/y2015/mapreduce-library/src/protocol.rs"]
mod protocol;
mod schedule;
#[path = "../../../../editions/y2015/mapreduce-library/src/split.rs"]
mod split;
mod tasks;
mod wc;
#[path = "../../../../editions/y2015/mapreduce-library/src/worker.rs"]
mod worker;

pub use master::Master;
pub use protocol::{JobPhase, JobSpec, KeyValue, MapFunction, ReduceFunction};
pub use split::split;
pub use worker::{Parallelism, WorkerSpec};

/// Map and Reduce of the word count.
pub const WORD_COUNT: (MapFunction, ReduceFunction) = (wc::map, wc::reduce);

/// Map and Reduce of the inverted index.
pub const INVERTED_INDEX: (MapFunction, ReduceFunction) = (ii::map, ii::reduce);
