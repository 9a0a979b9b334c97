//! Measures a run's heap usage, excluding its output and the leftovers of earlier runs.

use crate::program::invocation::invocation;
use tester_core::run::allocator;

/// Begins to measure a run that has the process to itself.
#[expect(clippy::print_stderr, reason = "only the macros of std write into libtest's buffer")]
pub(crate) fn begin() {
    allocator::begin_run();
    let has_allocator = allocator::live_bytes() > 0;
    if has_allocator && !invocation().is_uncaptured {
        // The first byte allocates the buffer for the test's output. If that happens outside the
        // run, the buffer never counts, however much it grows.
        eprintln!();
    }
}
