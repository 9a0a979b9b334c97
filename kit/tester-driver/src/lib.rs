//! The part of the tester that runs before and after a simulation, and is therefore not optimised.
//!
//! This crate is internal to the kit, and may change in any release: tests use it through `tester`.
//!
//! | folder | contents |
//! |---|---|
//! | `program` | the test program as libtest runs it |
//! | `report` | what a run prints, and the files that it writes |
//! | `driver` | runs a test, and repeats it for its report |
//! | [`scenario`] | runs in which a script advances each clock and delivers each message |
//!
//! # From a panic to the bundle
//!
//! 1. labrt's panic hook records a [`labrt::Failure`]: message, location,
//!    thread and time. The failure ends the run, and [`labrt::run()`] returns
//!    the failure in a [`labrt::Run`], together with the times and the hash of
//!    the trace.
//! 2. `single_run` builds an `Outcome` from the `Run`. It adds the finding, the test, the
//!    options with the seed, the counts of the clusters, the states of the
//!    servers and the log. The outcome holds each fact exactly once. Step 3
//!    gets only the outcome.
//! 3. `driver` gives the outcome to `failure_report` (text), `json_lines` (JSON
//!    line) and `recording`, which repeats the run and writes the files of the
//!    `bundle`.
//!
//! If a thread is stuck or its stack overflows, the run may be unable to end.
//! Then [`labrt::Observer::on_stuck`] starts step 2, and step 3 follows as
//! usual.

// Clippy accepts this only for a whole crate.
#![expect(clippy::disallowed_macros, reason = "libtest runs each test on a real thread")]

mod driver;
mod lab_test;
mod program;
mod report;
pub mod scenario;

pub use driver::entry::{
    test, test_alone, test_in_real_time, test_in_virtual_time, test_mostly_waiting,
};
pub use driver::programs;
pub use lab_test::run_body;
pub use program::child_test::{ChildOutput, ChildTest};
pub use program::part_filters::assert_parts;
pub use report::hints::ANY_DATA_RULE;
pub use report::logging::lab_logs;
