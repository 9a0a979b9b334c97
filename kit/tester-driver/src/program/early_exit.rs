//! Fails a test process that exits in the middle of a test, and prints deferred reports at exit.
//!
//! If a server calls `std::process::exit(0)`, the process ends with status 0 before
//! libtest can print a result. `cargo test` would then count all tests as passed.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use crate::program::test_name::TestName;
use tester_core::platform;
use tester_core::run::locks::Shared;

/// The status after a premature exit. libtest uses the same one for a failed test.
pub(crate) const FAILURE_STATUS: i32 = 101;

static RUNNING_TESTS: Shared<Vec<String>> = Shared::new(Vec::new());

/// Whether the tester itself ends the process. It has then printed an error.
static ENDED_BY_TESTER: AtomicBool = AtomicBool::new(false);

#[derive(Debug)]
pub(crate) struct RunningTest(String);

/// The number of tests that have started. The first one registers [`check_at_exit`].
static TESTS_STARTED: AtomicUsize = AtomicUsize::new(0);

/// The reports that follow libtest's result. They are escaped already.
pub(crate) static DEFERRED_REPORTS: Shared<String> = Shared::new(String::new());

/// The same reports with the list of their causes, for a process that has run several tests.
pub(crate) static FINAL_SUMMARY: Shared<String> = Shared::new(String::new());

/// The escaped lines that repeat a broken rule, and the number of seeds that each test runs.
pub(crate) static FINAL_WARNING: Shared<(String, u64)> = Shared::new((String::new(), 0));

/// The lines that follow the reports if the suite stops early.
pub(crate) static STOP_NOTE: Shared<String> = Shared::new(String::new());

/// Prints [`DEFERRED_REPORTS`] or [`FINAL_SUMMARY`], once. If no test has failed, prints
/// [`FINAL_WARNING`].
pub(crate) fn print_final_output() {
    let [reports, summary] = [&DEFERRED_REPORTS, &FINAL_SUMMARY].map(|it| it.with(std::mem::take));
    let has_several = TESTS_STARTED.load(Ordering::Relaxed) > 1;
    print_unless_empty(if has_several { &summary } else { &reports });
    let (warning, seeds) = FINAL_WARNING.with(std::mem::take);
    // After a single run, its own warning is still on the screen.
    if summary.is_empty() && (has_several || seeds > 1) {
        print_unless_empty(&warning);
    }
}

/// Even an empty write takes the `stderr` lock, which a killed thread may hold on Windows.
fn print_unless_empty(text: &str) {
    if !text.is_empty() {
        printing::raw_to_stderr(text);
    }
}

pub(crate) fn has_run_a_test() -> bool {
    TESTS_STARTED.load(Ordering::Relaxed) > 0
}

impl RunningTest {
    /// Marks a test as running until this value is dropped.
    pub(crate) fn new(name: &TestName) -> Self {
        if TESTS_STARTED.fetch_add(1, Ordering::Relaxed) == 0 {
            platform::on_exit(check_at_exit);
            // Exit handlers run in reverse order of registration.
            platform::on_exit_status(clear_reports_on_success);
        }
        RUNNING_TESTS.with(|running| running.push(name.path.clone()));
        RunningTest(name.path.clone())
    }
}

impl Drop for RunningTest {
    fn drop(&mut self) {
        RUNNING_TESTS.with(|running| {
            let position = running.iter().position(|path| *path == self.0);
            running.swap_remove(position.expect("`new` has added the test"));
        });
    }
}

/// Ends the process after an error that the tester has printed.
pub(crate) fn end_process(status: i32) -> ! {
    ENDED_BY_TESTER.store(true, Ordering::Relaxed);
    print_final_output();
    std::process::exit(status)
}

/// If libtest succeeds, all failures came from `#[should_panic]` tests.
extern "C" fn clear_reports_on_success(status: i32, _: *mut std::ffi::c_void) {
    if status == 0 && RUNNING_TESTS.try_get().is_some_and(|running| running.is_empty()) {
        DEFERRED_REPORTS.with(String::clear);
        FINAL_SUMMARY.with(String::clear);
    }
}

extern "C" fn check_at_exit() {
    // A thread that holds the lock now is in a test, and may never release it.
    let running = RUNNING_TESTS.try_get().unwrap_or_else(|| vec!["a test".to_owned()]);
    if running.is_empty() {
        return print_final_output();
    }
    if ENDED_BY_TESTER.load(Ordering::Relaxed) {
        return;
    }
    print_unless_empty(&DEFERRED_REPORTS.try_get().unwrap_or_default());
    let text = format!(
        "--- FAIL: the process ended during {}\n    \
         a test or a server must not call std::process::exit\n",
        running.join(", ")
    );
    platform::exit_now(&text, FAILURE_STATUS);
}
