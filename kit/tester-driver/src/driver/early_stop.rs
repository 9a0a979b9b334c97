//! Ends a slow `cargo test` at a terminal soon after its first failure.
//!
//! One bug can make test after test run to its limit, and the reports wait for the last test.
//! libtest has no way to cancel tests, so a timer thread prints the reports and ends the process.
//! The other tests block in [`delay_stop`], so they print and store nothing more.

#![expect(clippy::disallowed_methods, reason = "watches the tests from outside, on the real clock")]

use std::io::{self, IsTerminal};
use std::time::Duration;

use labrt::{Clock, Config};
use record::{FailureKind, name};

use crate::driver::{filter_hint, late_replays, leftovers, suite};
use crate::program::test_name::TestName;
use crate::program::{early_exit, libtest};
use crate::report::outcome::Outcome;
use crate::report::parts::needed_part;
use crate::report::{failure_groups, failure_report};
use tester_core::platform;
use tester_core::run::locks::{Once, RunLock, Shared};
use tester_core::run::options::RunOptions;
use tester_core::run::{console, thread_pool};

/// The time that the suite gets after its first failure, and after each course test that passes.
const GRACE_PERIOD: Duration = Duration::from_secs(5);

/// The most time that it gets, even if an earlier part has no verdict yet.
const MAX_WAIT: Duration = Duration::from_secs(15);

/// The timer counts its sleeps, so the time of a suspended process does not count.
const TICK: Duration = Duration::from_millis(100);

/// Tests share this lock while they print. The timer takes it, and keeps it until the exit.
static STOP_LOCK: RunLock = RunLock::new();

static RESULTS: Shared<Results> = Shared::new(Results { course_passes: 0, failed_part: None });

#[derive(Clone)]
struct Results {
    course_passes: usize,
    /// The earliest part in which a course test or its twin has failed.
    failed_part: Option<char>,
}

/// Returns whether a student watches a plain `cargo test` of several tests in their workspace.
pub(super) fn is_enabled() -> bool {
    static ANSWER: Once<bool> = Once::new();
    *ANSWER.get_or_init(|| {
        let options = RunOptions::from_env();
        let is_watched = io::stdout().is_terminal()
            && io::stderr().is_terminal()
            && std::env::var_os("CI").is_none()
            && std::env::var_os("CARGO_PKG_NAME").is_some()
            && RunOptions::year().is_some();
        let is_plain = options.runs == 1
            && options.config.clock == Clock::Virtual
            && options.config.limit == Config::default().limit
            && RunOptions::edits().text.is_empty()
            && RunOptions::trial_budget().is_none()
            && !RunOptions::finishes_all_tests()
            && !failure_report::needs_full_report(options)
            && !libtest::is_uncaptured()
            && !filter_hint::has_options();
        cfg!(unix) && is_watched && is_plain && filter_hint::runs_multiple_tests()
    })
}

/// Delays the stop until the result is dropped. Once the stop has begun, this never returns.
pub(super) fn delay_stop() -> impl Sized {
    STOP_LOCK.lock_shared_fair()
}

/// Counts the result of a test. The first failure of a provided test starts the timer.
pub(super) fn add_result(outcome: &Outcome) {
    static TIMER: Once<()> = Once::new();
    let test = &outcome.run().test;
    let Some(failed) = outcome.failed() else {
        return RESULTS.with(|results| results.course_passes += usize::from(test.is_course_test()));
    };
    if failed.finding.kind == FailureKind::NotRun || !suite::is_provided(test) || !is_enabled() {
        return;
    }
    if test.is_course_test() || test.is_twin() {
        let part = needed_part(test);
        RESULTS.with(|it| it.failed_part = Some(part.min(it.failed_part.unwrap_or(part))));
    }
    TIMER.get_or_init(|| _ = thread_pool::spawn(Box::new(run_timer)));
}

fn run_timer() {
    let mut waited = Duration::ZERO;
    let mut deadline = GRACE_PERIOD;
    let mut passes = 0;
    while waited < MAX_WAIT {
        std::thread::sleep(TICK);
        waited += TICK;
        let Results { course_passes, failed_part } = RESULTS.get();
        if course_passes > passes {
            passes = course_passes;
            deadline = waited + GRACE_PERIOD;
        }
        if waited >= deadline && !must_wait(&suite::unfinished(), failed_part) {
            break;
        }
    }
    let _stop = STOP_LOCK.lock();
    let unfinished = suite::unfinished();
    if !unfinished.is_empty() && !platform::is_debugged() {
        stop(&unfinished);
    }
}

/// Returns whether the suite should go on for the verdict of an earlier part. libtest sorts tests
/// by their paths, so Raft's `agreement` of part B runs before `election` of part A.
fn must_wait(unfinished: &[&TestName], failed_part: Option<char>) -> bool {
    let mut tests = unfinished.to_vec();
    if failed_part.is_some() {
        // These start only after the slowest tests, as Raft's `variants_2025` does.
        tests.retain(|test| test.path.as_str() < "torture::");
    }
    first_without_verdict(&tests, failed_part).is_some()
}

/// Returns an unfinished course test of the earliest part, if that precedes the failed part.
fn first_without_verdict<'a>(
    unfinished: &[&'a TestName],
    failed_part: Option<char>,
) -> Option<&'a TestName> {
    let course_tests = unfinished.iter().filter(|test| test.is_course_test());
    let earliest = course_tests.min_by_key(|test| needed_part(test))?;
    failed_part.is_none_or(|part| needed_part(earliest) < part).then_some(earliest)
}

fn stop(unfinished: &[&TestName]) {
    let note = format_note(unfinished, RESULTS.get().failed_part);
    early_exit::STOP_NOTE.with(|stop_note| *stop_note = note);
    // With one test thread, libtest is in the middle of a line.
    console::print("\n");
    late_replays::run();
    failure_groups::update_for_stop(unfinished);
    early_exit::print_final_output();
    leftovers::remove_all();
    platform::exit_now(&early_exit::STOP_NOTE.get(), early_exit::FAILURE_STATUS);
}

/// Formats the last lines of the output, which say what the stop has left out.
fn format_note(unfinished: &[&TestName], failed_part: Option<char>) -> String {
    let count = unfinished.len();
    let tests = if count == 1 { "test" } else { "tests" };
    let of_course = unfinished.iter().filter(|test| test.is_course_test()).count();
    let mut note = format!(
        "stopped: {count} {tests} did not finish ({of_course} of the course); LAB_FINISH=1 runs all\n"
    );
    if let Some(test) = first_without_verdict(unfinished, failed_part) {
        let part = name::last_word(&test.path);
        let package = &test.package;
        note += &format!("part {part} has no verdict yet: cargo test -p {package} {part}\n");
    }
    // libtest prints what it has captured only after its last test.
    note + "the lines of println! are left out; a failed test's command shows them\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_suite_waits_only_for_course_tests_of_earlier_parts() {
        for (path, failed_part, waits) in [
            ("election::a_3A", Some('B'), true),
            ("agreement::a_3B", Some('B'), false),
            ("persistence::a_3C", Some('B'), false),
            ("persistence::a_3C", None, true),
            ("scenarios::a_X", None, false),
            ("variants_2025::a_3C", Some('D'), false),
            ("variants_2025::a_3C", None, true),
        ] {
            let test = TestName { path: path.to_owned(), ..TestName::default() };
            assert_eq!(must_wait(&[&test], failed_part), waits, "{path} after {failed_part:?}");
        }
    }

    #[test]
    fn the_note_names_the_earliest_part_without_a_verdict() {
        let tests = ["b::a_3D", "torture::a_X", "variants_2025::a_3C"].map(|path| TestName {
            package: "raft".to_owned(),
            path: path.to_owned(),
            title: String::new(),
        });
        let note = format_note(&tests.each_ref(), Some('D'));
        assert!(note.starts_with("stopped: 3 tests did not finish (2 of the course)"), "{note}");
        assert!(note.contains("\npart 3C has no verdict yet: cargo test -p raft 3C\n"), "{note}");
        assert!(!format_note(&tests.each_ref(), Some('C')).contains("no verdict"));
    }
}
