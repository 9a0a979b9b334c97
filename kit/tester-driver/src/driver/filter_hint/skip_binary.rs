//! Exits a lab's secondary test binaries in a student workspace if the filter matches no test.
//!
//! Cargo runs the unit tests, and possibly the memory tests, before the lab's tests. The output of
//! a failing run would otherwise begin with "test result: ok".

use super::{binary_name, is_binary_named, lab_tests, part_tag};
use crate::program::invocation::invocation;
use crate::report::parts::MEMORY_BINARY;
use tester_core::run::options::workspace_file;

/// The options with which a caller expects libtest's own output.
const OUTPUT_OPTIONS: [&str; 4] = ["--format", "--help", "--list", "-h"];

pub(super) fn exit_if_no_match() {
    let package = invocation().package.as_deref().unwrap_or_default();
    // A student's own binary may not use libtest, and `--list` would then run its `main`.
    let is_memory = binary_name().is_some_and(|name| name == MEMORY_BINARY);
    // Listing tests spawns a process, which is too slow for dstest's thousands of runs.
    let is_manual = workspace_file().is_some() && std::env::var_os("LAB_REPORT").is_none();
    let is_plain_run = !invocation().has_any(&OUTPUT_OPTIONS);
    if !(is_memory || is_binary_named(package)) || !is_manual || !is_plain_run {
        return;
    }
    let selects_none = invocation().matching_tests().is_some_and(<[_]>::is_empty);
    // The lab's main test binary continues, because it prints the hint for a wrong filter.
    if selects_none && (is_memory || lab_tests().iter().all(|test| part_tag(test).is_none())) {
        printing::error_line!("no test to run here");
        std::process::exit(0);
    }
}
