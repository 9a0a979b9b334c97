//! Measures a run's heap usage, excluding its output and the leftovers of earlier runs.

use labrt::thread::sleep;
use labrt::time::Duration;

use crate::report::logging::kept_log_bytes;
use crate::run::allocator::{self, CountingAllocator};
use crate::run::libtest::is_uncaptured;

/// Begins to measure a run that has the process to itself.
#[expect(clippy::print_stderr, reason = "only the macros of std write into libtest's buffer")]
pub(crate) fn begin() {
    allocator::begin_run();
    let has_allocator = allocator::live_bytes() > 0;
    if has_allocator && !is_uncaptured() {
        // The first byte allocates the buffer for the test's output. If that happens outside the
        // run, the buffer never counts, however much it grows.
        eprintln!();
    }
}

impl CountingAllocator {
    /// Gives the threads of finished calls some time to end. Then returns the number
    /// of bytes that the process and those of its servers use, not counting the debug lines
    /// that it keeps. In [`test_alone`](crate::test_alone), neither the output of `println!` nor
    /// what was allocated before the run counts. Nor does libtest's main thread:
    ///
    /// ```
    /// #[global_allocator]
    /// static ALLOCATOR: tester::CountingAllocator = tester::CountingAllocator::new();
    /// static MEETING: std::sync::Barrier = std::sync::Barrier::new(2);
    /// static FIRST_RUN: std::sync::Once = std::sync::Once::new();
    ///
    /// let test = std::thread::spawn(|| {
    ///     tester::test_alone("Test: memory", |_| {
    ///         FIRST_RUN.call_once(|| {
    ///             MEETING.wait();
    ///             MEETING.wait();
    ///         });
    ///         assert!(ALLOCATOR.settled_bytes() < 5_000_000);
    ///     });
    /// });
    /// MEETING.wait();
    /// let _of_main_thread = std::hint::black_box(vec![1_u8; 5_000_000]);
    /// MEETING.wait();
    /// test.join().unwrap();
    /// ```
    pub fn settled_bytes(&self) -> usize {
        sleep(Duration::from_millis(500));
        let process_bytes = || allocator::live_bytes() - kept_log_bytes();
        crate::processes::live_bytes() + allocator::run_bytes().unwrap_or_else(process_bytes)
    }
}
