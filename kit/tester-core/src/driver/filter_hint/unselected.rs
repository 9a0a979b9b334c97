//! Ends a lab's other test programs in a workspace, if the filter selects none of their tests.
//!
//! Cargo runs the unit tests before the lab's tests, and may run those of memory first too. So
//! libtest would begin a red run with "test result: ok".

use std::path::Path;

use super::{arguments, is_test_of, list, program_name, tag, tests_of_lab};
use crate::run::options::WORKSPACE;

/// The options with which a caller expects libtest's own output.
const OTHER_OUTPUT: [&str; 4] = ["--format", "--help", "--list", "-h"];

/// The kit's second program in a lab. A student's own program may lack libtest, and `--list` would
/// then run its `main`.
const MEMORY: &str = "memory";

pub(super) fn leave() {
    let package = std::env::var("CARGO_PKG_NAME").unwrap_or_default();
    let arguments = arguments();
    let is_of_memory = program_name().is_some_and(|name| name == MEMORY);
    // A list costs a process, which the thousands of runs of dstest must not pay.
    let is_by_hand = Path::new(WORKSPACE).exists() && std::env::var_os("LAB_REPORT").is_none();
    // With musl, there are no arguments before `main`. Each list would then start another one.
    let is_plain_run = std::env::args_os().next().is_some()
        && !arguments.iter().any(|it| OTHER_OUTPUT.iter().any(|option| it.starts_with(option)));
    if !(is_of_memory || is_test_of(&package)) || !is_by_hand || !is_plain_run {
        return;
    }
    let selects_none = list(&arguments).is_some_and(|selected| selected.is_empty());
    // The lab's main program goes on, because it has the hint for a wrong filter.
    if selects_none && (is_of_memory || tests_of_lab().iter().all(|test| tag(test).is_none())) {
        printing::error_line!("no test to run here");
        std::process::exit(0);
    }
}
