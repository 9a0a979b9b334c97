//! Fails a test process that exits in the middle of a test, and prints deferred reports at exit.
//!
//! If a server calls `std::process::exit(0)`, the process ends with status 0 before
//! libtest can print a result. `cargo test` would then count all tests as passed.

use std::mem::take;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use crate::program::test_name::TestName;
use tester_core::platform;
use tester_core::run::locks::{Once, Shared};

/// The status after a premature exit. libtest uses the same one for a failed test.
pub(crate) const FAILURE_STATUS: i32 = 101;

static STATE: Once<Shared<State>> = Once::new();

/// Whether the tester itself ends the process. It has then printed an error.
static ENDED_BY_TESTER: AtomicBool = AtomicBool::new(false);

/// What the exit handlers need. Its texts are formatted already, because the thread-locals that a
/// report uses are gone by then.
#[derive(Clone, Default)]
struct State {
    running_tests: Vec<String>,
    started_tests: usize,
    reports: FinalReports,
    /// The escaped lines that repeat a broken rule, and the number of seeds that each test runs.
    warning: (String, u64),
    /// The line with the number of runs, and the line about the torture tests.
    last_lines: [String; 2],
}

/// The escaped text that follows libtest's result.
#[derive(Clone, Default)]
pub(crate) struct FinalReports {
    /// The reports that have waited for the end.
    pub(crate) deferred: String,
    /// The same reports with the list of their causes, for a process that has run several tests.
    pub(crate) summary: String,
}

#[derive(Debug)]
pub(crate) struct RunningTest(String);

fn state() -> &'static Shared<State> {
    STATE.get_or_init(Shared::default)
}

pub(crate) fn set_reports(reports: FinalReports) {
    state().with(|state| state.reports = reports);
}

pub(crate) fn set_warning(text: String, seeds: u64) {
    state().with(|state| state.warning = (text, seeds));
}

pub(crate) fn set_run_count(line: String) {
    state().with(|state| state.last_lines[0] = line);
}

pub(crate) fn set_torture_hint(line: String) {
    state().with(|state| state.last_lines[1] = line);
}

/// Prints the final reports, once. If no test has failed, prints the warning and the last lines.
pub(crate) fn print_final_output() {
    let (has_several, reports, (warning, seeds)) =
        state().with(|it| (it.started_tests > 1, take(&mut it.reports), take(&mut it.warning)));
    print_unless_empty(if has_several { &reports.summary } else { &reports.deferred });
    // After a single run, its own warning is still on the screen.
    if reports.summary.is_empty() && (has_several || seeds > 1) {
        print_unless_empty(&warning);
    }
    let last_lines = state().with(|it| take(&mut it.last_lines));
    if reports.summary.is_empty() {
        print_unless_empty(&last_lines.concat());
    }
}

/// Even an empty write takes the `stderr` lock, which a killed thread may hold on Windows.
fn print_unless_empty(text: &str) {
    if !text.is_empty() {
        printing::raw_to_stderr(text);
    }
}

pub(crate) fn has_run_a_test() -> bool {
    state().try_get().is_none_or(|state| state.started_tests > 0)
}

impl RunningTest {
    /// Marks a test as running until this value is dropped.
    pub(crate) fn new(name: &TestName) -> Self {
        state().with(|state| {
            if state.started_tests == 0 {
                platform::on_exit(check_at_exit);
                // Exit handlers run in reverse order of registration.
                platform::on_exit_status(clear_reports_on_success);
            }
            state.started_tests += 1;
            state.running_tests.push(name.path.clone());
        });
        RunningTest(name.path.clone())
    }
}

impl Drop for RunningTest {
    fn drop(&mut self) {
        state().with(|State { running_tests: running, .. }| {
            let position = running.iter().position(|path| *path == self.0);
            running.swap_remove(position.expect("`new` has added the test"));
        });
    }
}

/// Ends the process after an error that the tester has printed.
pub(crate) fn end_process(status: i32) -> ! {
    ENDED_BY_TESTER.store(true, Relaxed);
    print_final_output();
    std::process::exit(status)
}

/// If libtest succeeds, all failures came from `#[should_panic]` tests.
extern "C" fn clear_reports_on_success(status: i32, _: *mut std::ffi::c_void) {
    if status == 0 && state().try_get().is_some_and(|state| state.running_tests.is_empty()) {
        set_reports(FinalReports::default());
    }
}

extern "C" fn check_at_exit() {
    // A thread that holds the lock now is in a test, and may never release it.
    let in_a_test = || State { running_tests: vec!["a test".to_owned()], ..State::default() };
    let state = state().try_get().unwrap_or_else(in_a_test);
    if state.running_tests.is_empty() {
        return print_final_output();
    }
    if ENDED_BY_TESTER.load(Relaxed) {
        return;
    }
    print_unless_empty(&state.reports.deferred);
    let text = format!(
        "--- FAIL: the process ended during {}\n    \
         a test or a server must not call std::process::exit\n",
        state.running_tests.join(", ")
    );
    platform::exit_now(&text, FAILURE_STATUS);
}
