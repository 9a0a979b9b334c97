//! Implements the MapReduce binaries: their command lines, messages and exit statuses.
//!
//! Each `main` in `src/bin` only calls a function of this module. A program that
//! fails prints one line to the standard error and exits with status 1. The status
//! is 1 even if the command line is wrong, because the course's scripts rely on
//! this status. The status is also 1 if the program cannot print its error. If data
//! cannot be written to the standard output, the program fails, unless the reader
//! has closed the pipe.

mod app;
mod connection;
mod coordinator;
mod generate;
mod inputs;
mod program;
mod recording;
mod sequential;
mod worker;

pub use app::app;
pub use coordinator::coordinator;
pub use generate::generate;
pub use sequential::sequential;
pub use worker::{worker, worker_main};
