//! Runs a MapReduce job in the simulator: a coordinator, and workers that crash, stall and lose
//! messages. They use real files in a temporary folder.
//!
//! This crate is internal to the kit, and may change in any release.
//!
//! Tests use this crate through the lab's adapter, `mapreduce/tests/mapreduce/simulated_job.rs`.
//!
//! labstd redirects `process::exit`, `process::id` and printing to the simulated process. This
//! crate logs tasks, RPCs and file operations, and formats failure reports from this log. Searches
//! and timelines also show its entries. On Linux it intercepts six glibc file functions, so labs
//! can use the real `std::fs::File`, and four tests inject faults there. Each run needs its own
//! working and temporary directories, so the tester runs several tests or seeds in child processes.
//!
//! | module | contents |
//! |---|---|
//! | `solution`, `plan` | the code under test, and the parameters of a job |
//! | `job`, `process` | starts and ends the simulated processes |
//! | `connection`, `file_ops`, `recording_app`, `env` | their calls, file operations and application, with faults |
//! | `checks`, `outputs`, `reference` | the verdict |
//! | `races`, `publishing`, `concurrent_attempts`, `short_job` | systematic fault injection: stalls of the coordinator, and crashes and stalls of a writer |
//! | `earlier_job` | workers of a killed job that resume during the next one |
//! | `journal` | the events of a job; each is also a step of the run's trace |
//! | `tasks`, `diagnosis`, `rule`, `report` | after a failure: the attempts, the first broken rule, and the text |

mod checks;
pub mod concurrent_attempts;
mod connection;
mod diagnosis;
pub mod earlier_job;
pub mod env;
mod file_ops;
mod job;
pub mod journal;
pub mod outputs;
mod plan;
mod process;
pub mod publishing;
pub mod races;
mod recording_app;
pub mod reference;
mod report;
pub mod rule;
mod short_job;
mod solution;
mod tasks;

pub use {
    checks::{Check, WITH_FAULTS},
    connection::Call,
    file_ops::{ARE_WATCHED, Trap, Written, are_watched},
    job::Job,
    journal::Actor,
    plan::{Plan, Site},
    process::{Machine, Program},
    solution::{Coordinator, OnClose, Solution},
};
