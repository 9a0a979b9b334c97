//! Tests of the tester. Some use clusters of a small server. Others run a test
//! in a child process, and check what it prints when it passes or fails.

// Names of the course's tests end with a tag in capitals.
#![allow(non_snake_case)]

mod bundles;
mod cases;
mod cluster;
mod counter;
mod crash_points;
#[cfg(unix)]
mod early_stop;
mod event_loops;
mod failure_grouping;
mod faults;
mod filters;
#[cfg(unix)]
mod further_seeds;
mod kv;
mod lints;
mod logging;
mod optional_methods;
mod output;
#[cfg(unix)]
mod processes;
mod programs;
mod releases;
mod rules;
mod run_edits;
mod search;
#[cfg(unix)]
mod stale_build;
mod summary;
mod systematic;
mod teardown;
#[cfg(unix)]
#[path = "../../../../scripts/tests/common/terminal.rs"]
mod terminal;
mod values;
