//! MapReduce (Lab 1 of MIT 6.824, since 2020): a coordinator splits a job into
//! tasks and assigns them to workers. Workers run the tasks, and may crash at any
//! moment.
//!
//! This is the system of Dean and Ghemawat, *MapReduce: Simplified Data Processing
//! on Large Clusters*, OSDI 2004. It runs on one machine, or on a few machines that
//! share a file system. The crate `mrapps` defines what an application is, and
//! contains the course's applications. `mrgen` generates texts; you can also use your own.
//!
//! ```console
//! $ cargo build --release -p mapreduce
//! $ target/release/mrgen texts
//! $ target/release/mrcoordinator texts/pg-*.txt &
//! $ target/release/mrworker wc & target/release/mrworker wc
//! $ sort mr-out-* | head
//! ```
//!
//! # A job, from its inputs to its outputs
//!
//! ```text
//!            coordinator                           workers
//!  inputs ─> a map task per file  ── Map 0 ─────>  read the input, call Map,
//!            nReduce reduce tasks                  group its pairs by key
//!                                                  write a file per reduce task
//!                                 <── done ──────
//!            when all maps are done
//!                                 ── Reduce 3 ──>  merge the files for reduce 3
//!                                                  call Reduce per key
//!                                                  write a file
//!                                 <── done ──────
//!            rename it to mr-out-3
//!            when all reduces are done: the end
//! ```
//!
//! * A worker requests a task. If there is none, the request waits in the
//!   coordinator. When the job ends, all waiting workers exit.
//! * A pair with key k goes to reduce task `ihash(k) % nReduce`, so that one
//!   task sees all values of a key.
//! * Each attempt at a task writes its own files, with the job and the attempt in
//!   their names (`files.rs`). The files count only when the coordinator has
//!   accepted the attempt's report. Reduce tasks read only the files of accepted
//!   attempts at map tasks. The coordinator itself renames the file of an accepted
//!   attempt at a reduce task, for example to `mr-out-3`.
//!
//! # One job at a time
//!
//! A job has a random id. A worker gets the id when it registers, and sends the id
//! with every call. A worker may still run when its coordinator has ended, for
//! example if the worker was stopped for a while. The next job may then use the
//! same address. The old worker cannot work for the next job: the next coordinator rejects the
//! worker's calls, and no task reads the worker's files.
//!
//! A report counts only if it comes from a worker of the job, the worker has the
//! task, and the task is not done yet (`Job::judge`). The coordinator ignores all
//! other reports; the status page shows most of them.
//!
//! A job locks its folder through the file `mr-lock`. A second job in the folder
//! fails with a message that names the first job (`folder.rs`). When a job ends, it
//! removes all its files except the outputs. If a job is killed, the next job in
//! the folder removes the files of the killed job.
//!
//! # Worker failures
//!
//! The coordinator cannot distinguish a dead worker from a slow one. This does not
//! matter (section 3.3 of the paper), because a task may be done twice: only its
//! first completion counts. A task goes to another worker
//!
//! * immediately, when the connection of the first worker breaks;
//! * immediately, when the first worker requests another task, because then the
//!   reply with the first task was lost;
//! * after ten seconds without a report, for any reason.
//!
//! Near the end of a phase, a slow task gets a *backup* (section 3.6): a second
//! worker runs the same task. A backup begins only when all tasks of the phase have
//! begun, and the slow task has taken twice the median time. The first completion
//! counts.
//!
//! A worker exits when its coordinator has not answered for a second. The job fails
//! when a task has panicked three times. It also fails when 20 workers were lost
//! during the same task, because then the application itself probably ends its
//! workers, by a stack overflow or `exit`. And it fails when a file cannot be read
//! or written, because only the user can correct this. The message then names the
//! file.
//!
//! # Refinements
//!
//! The refinements of sections 3.6 and 4 of the paper are implemented: backup
//! tasks, a partition function, keys in order, combiners, bad records, counters and
//! local execution. `docs/mapreduce-refinements.md` describes each of them. For
//! some refinements, an application can provide its own function. To do this, it
//! implements a method of `mrapps::App` that has a default.
//!
//! # Invariants
//!
//! * No reduce task is assigned before all map tasks are done, and a task that is
//!   done stays done (`job.rs`).
//! * If no worker crashes, panics or is slow, each task is assigned exactly once.
//! * If a task is done twice, the status and the counters count it only once.
//! * An `mr-out` file is the whole output of an accepted attempt of this job.
//! * After a job has succeeded, `mr-out-*` names only its outputs (`old_outputs.rs`).
//! * Each state transition is one event. The state of the task tables can be
//!   computed from the events alone (`job/event_fold.rs` checks this).
//! * The keys of each intermediate file are strictly ascending (`pairs/run.rs`),
//!   and so are the keys of each output.
//! * Reduce gets a key's values in the order of the inputs, and within an input in
//!   the order in which Map emitted them. So the outputs are the same for every
//!   number of workers. Together, the outputs have the same lines as the output of
//!   [`sequential()`].
//! * A failed job leaves no incomplete `mr-out` file.
//!
//! # Speed
//!
//! A map task adds each pair to the group of its key as soon as Map emits the pair,
//! and only counts repeats of a value (`pairs/grouping.rs`). So for each repeated
//! word, the task only computes a hash and increments a count, and allocates no
//! strings. At the end, the task sorts the keys, which contain each word only once.
//! The intermediate files of word count have a twentieth of the size of the input.
//!
//! # Two transports
//!
//! [`Coordinator`] and [`work()`] do not depend on processes. The binaries (see
//! [`command`]) connect them through sockets. The tests also connect them through
//! the simulated network, where workers crash, stall and lose replies at random,
//! depending on the seed.
//!
//! # What is left out
//!
//! * Serving intermediate files: here, workers and coordinator share a folder under
//!   the same path. The paper's workers serve their intermediate files to each
//!   other, and run a map task again when its files are lost.
//! * Data that exceeds the memory: the pairs of one map task must fit into memory,
//!   and so must the runs of one reduce task. If they do not, split the input into
//!   more files, or use more reduce tasks.
//! * Saving the coordinator's state: when the coordinator dies, the job starts
//!   over.
//! * The example RPC of the course's skeleton.
//!
//! # The library lab
//!
//! The lab of 2014 to 2018 was a different one: see the package
//! `mapreduce-library`.
//!
//! # Source files
//!
//! Read the core in this order:
//!
//! | file | idea |
//! |---|---|
//! | `protocol.rs`, `error.rs` | what workers and coordinator send each other |
//! | `coordinator.rs` | sessions, waiting requests, the end of the job |
//! | `job.rs` | all decisions: calls go in, replies and events come out |
//! | `task_table.rs`, `workers.rs` | the states of tasks, backups; the workers |
//! | `event.rs` | one event per state transition, for all observers |
//! | `failure_policy.rs` | a hook that decides what a job does about failures, in addition to retries |
//! | `worker.rs` | requests a task, runs it, reports |
//! | `job_end.rs` | how a busy worker learns that the job has ended |
//! | `executor.rs` | runs one map task or one reduce task; has a hook that can skip records |
//! | `records.rs` | the records of a file, one per call of Map |
//! | `pairs/` | pairs in memory and in files, from Map to Reduce |
//! | `files.rs` | file names, and the files of attempts |
//! | `folder.rs` | the lock of a folder, outputs, removal of files of dead jobs |
//! | `old_outputs.rs` | moves the outputs of earlier jobs away, and protects the inputs |
//! | `counters.rs` | what the library counts |
//!
//! The modules around the core add one feature each. The core imports none of them:
//!
//! | module | idea |
//! |---|---|
//! | `bad_records/` | finds and skips records that crash workers |
//! | `status/` | a ledger of the events, and the page that shows it |
//! | `work.rs` | assembles a worker from its parts |
//! | `sequential.rs`, `local.rs` | the whole job in one thread: as the reference, and for debugging |
//! | `streaming/` | runs the applications in Hadoop and Spark |
//! | `corpus.rs` | generates texts from a seed |
//! | `command/` | the binaries |
//!
//! Data flows one way, from the job to its observers:
//!
//! ```text
//! calls of workers ─> Coordinator ─> Job ─ events ─> progress bar, counters, timeline
//!                                          └───────> status ledger ─> page
//! ```

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

pub mod command;
pub mod counters;
pub mod status;
pub mod streaming;

mod bad_records;
mod coordinator;
mod corpus;
mod error;
mod event;
mod executor;
mod failure_policy;
mod files;
mod folder;
mod input_file;
mod job;
mod job_end;
mod local;
mod old_outputs;
mod pairs;
mod platform;
mod protocol;
mod records;
mod sequential;
mod task_table;
mod trace;
mod work;
mod worker;
mod workers;

pub use bad_records::BadRecords;
pub use command::worker_main;
pub use coordinator::{Coordinator, JobOptions, Session, WORKER_LOSSES};
pub use corpus::{Corpus, file_name};
pub use error::{MOST_TEXT, Refusal, TaskError, WorkerError};
pub use event::{Event, Ignored, Observers};
pub use failure_policy::FailurePolicy;
pub use folder::{FolderError, JobFolder};
pub use local::local;
pub use mrapps::{ProcessEnv, ihash};
pub use protocol::{
    Assignment, CoordinatorClient, CoordinatorService, CrashReport, Done, End, JobId, MAX_REDUCES,
    Member, RegisterArgs, ReportArgs, ReportReply, RequestArgs, SkipList, TaskId, VERSION,
    WorkerId, coordinator_service,
};
pub use sequential::sequential;
pub use work::work;
