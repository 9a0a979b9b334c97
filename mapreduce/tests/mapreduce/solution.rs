//! Tests of the reference solution: of its messages, options and extensions.
//!
//! | module | what |
//! |---|---|
//! | `bad_input`, `bad_records`, `broken_outputs`, `command_lines` | mistakes of users and of applications |
//! | `documented` | the command lines of MIT's handouts and of our README |
//! | `reports` | programs that print, and what a failed test shows and keeps |
//! | `folders` | only one job can use a folder at a time |
//! | `old_files` | old outputs, inputs and books that are in the way |
//! | `lost_workers` | how soon lost workers and a lost coordinator are noticed |
//! | `resource_limits` | a coordinator with too few descriptors or threads, and clients that do not authenticate |
//! | `status` | the status of a job, and its page |
//! | `timeline` | the timeline of a job |
//! | `backups` | a slow worker: in the simulator, and with processes |
//! | `streaming` | applications that read and write pipes, as Hadoop and Spark run them |
//! | `refinements` | the refinements of applications, in one thread |
//! | `simulated` | counters, status and remaining files under simulated faults |

#![cfg(unix)]

mod backups;
mod bad_input;
mod bad_records;
mod broken_outputs;
mod command_lines;
mod documented;
mod folders;
mod lost_workers;
mod old_files;
mod refinements;
mod reports;
mod resource_limits;
mod simulated;
mod status;
mod streaming;
mod timeline;

use std::path::Path;
use std::sync::Arc;

use crate::env::{Faults, SimulatedEnv};

/// Returns an environment without faults and without other workers.
fn quiet_env(id: u64, folder: &Path) -> SimulatedEnv {
    SimulatedEnv::new(id, folder, Arc::default(), Faults::new(0))
}
