//! MapReduce as a library, whose master sends tasks to workers (Lab 1 of MIT 6.824 in
//! 2014 to 2018).
//!
//! In this older Lab 1, workers are servers. They register with the master. The
//! master then calls `DoTask` on the workers. Each worker gets one task at a time.
//! At the end, the master calls `Shutdown`. The reply to `Shutdown` is the number
//! of tasks that the worker did. If a call fails, the master considers the worker
//! lost, and gives its task to another worker.
//!
//! ```text
//!   worker                    master
//!     |------ Register --------->|   a worker may register at any time
//!     |<----- DoTask ------------|   repeatedly, by `schedule`:
//!     |                          |   all map tasks, then all reduce tasks
//!     |<----- Shutdown ----------|
//!     |-- number of tasks ------>|   then the results are merged
//! ```
//!
//! Part I of the assignment is in `tasks.rs`, parts III and IV are in
//! `schedule.rs`. Parts II and V are the applications word count and inverted
//! index, in `wc.rs` and `ii.rs`. In 2014 and 2015 the messages had other names,
//! Map got no file name, and a single input was split into pieces (see
//! [`split()`]).
//!
//! # Files
//!
//! | name | what |
//! |---|---|
//! | `mrtmp.JOB-M-R` | the pairs of map task M for reduce task R: one JSON object per line |
//! | `mrtmp.JOB-res-R` | the results of reduce task R, in the same format, in ascending order of the keys |
//! | `mrtmp.JOB` | all results, one line `key: value` each, in ascending order of the keys |
//! | `mrtmp.FILE-M` | piece M of an input (2014, 2015) |
//!
//! # On the network
//!
//! In Go, workers are processes or threads, and each has its own Unix socket. Here,
//! workers are servers of the simulated network. A worker may have a budget, which
//! is the number of requests that it accepts. Its
//! [`RequestLimit`](labrpc::RequestLimit) counts the requests. When the budget is
//! used up, no more requests reach the worker.
//!
//! As in the course, the program ends if a file cannot be read or written. It
//! panics with a message that names the file.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

mod ii;
mod master;
mod protocol;
mod schedule;
mod split;
mod tasks;
mod wc;
mod worker;

pub use master::Master;
pub use protocol::{JobPhase, JobSpec, KeyValue, MapFunction, ReduceFunction};
pub use split::split;
pub use worker::{Parallelism, WorkerSpec};

/// Map and Reduce of the word count.
pub const WORD_COUNT: (MapFunction, ReduceFunction) = (wc::map, wc::reduce);

/// Map and Reduce of the inverted index.
pub const INVERTED_INDEX: (MapFunction, ReduceFunction) = (ii::map, ii::reduce);
