//! Measures the heap of a run, together with the processes of its servers.

use labrt::time::Duration;

use crate::run::allocator::{CountingAllocator, live_bytes, run_bytes};

impl CountingAllocator {
    /// Gives the threads of finished calls some time to end. Then returns the number
    /// of bytes that the process and those of its servers use. In `tester::test_alone`,
    /// neither debug lines nor the output of `println!` count, and neither does
    /// what was allocated before the run. Nor does libtest's main thread:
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
        labrt::thread::sleep(Duration::from_millis(500));
        super::live_bytes() + run_bytes().unwrap_or_else(live_bytes)
    }
}
