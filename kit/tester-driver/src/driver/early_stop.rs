//! Ends a slow `cargo test` at a terminal soon after its first failure.
//!
//! One bug can make test after test run to its limit, and the reports wait for the last test.
//! libtest has no way to cancel tests, so a timer thread prints the reports and ends the process.
//! The other tests block in [`delay_stop`], so they print and store nothing more.

#![expect(clippy::disallowed_methods, reason = "watches the tests from outside, on the real clock")]

use std::time::Duration;

use labrt::{Clock, Config};
use record::{FailureKind, name};

use crate::driver::suite::{self, Suite};
use crate::driver::{late_replays, leftovers};
use crate::program::early_exit;
use crate::program::invocation::invocation;
use crate::program::test_name::TestName;
use crate::report::failure_report;
use crate::report::outcome::Outcome;
use crate::report::parts::needed_part;
use tester_core::platform;
use tester_core::run::locks::RunLock;
use tester_core::run::options::RunOptions;
use tester_core::run::{console, thread_pool};

/// The time that the suite gets after its first failure, and after each course test that passes.
const GRACE_PERIOD: Duration = Duration::from_secs(5);

/// The most time that it gets, even if an earlier part has no verdict yet.
const MAX_WAIT: Duration = Duration::from_secs(15);

/// The timer counts its sleeps, so the time of a suspended process does not count.
const TICK: Duration = Duration::from_millis(100);

/// The options that only select tests or change their lines. With others, such as `--show-output`,
/// libtest has more to say after the last test.
const HARMLESS_OPTIONS: [&str; 8] = [
    "-q",
    "--color",
    "--exact",
    "--ignored",
    "--include-ignored",
    "--quiet",
    "--skip",
    "--test-threads",
];

/// Tests share this lock while they print. The timer takes it, and keeps it until the exit.
static STOP_LOCK: RunLock = RunLock::new();

/// Returns whether a student watches a plain `cargo test` of several tests in their workspace.
pub(super) fn is_enabled() -> bool {
    cfg!(unix)
        && RunOptions::year().is_some()
        && invocation().is_watched
        && !invocation().is_uncaptured
        && invocation().has_only(&HARMLESS_OPTIONS)
        && has_default_runs(RunOptions::from_env())
        && !RunOptions::finishes_all_tests()
        && invocation().runs_multiple_tests()
}

/// Returns whether no variable asks for more runs, longer runs or more details.
pub(super) fn has_default_runs(options: &RunOptions) -> bool {
    options.runs == 1
        && options.config.clock == Clock::Virtual
        && options.config.limit == Config::default().limit
        && RunOptions::edits().text.is_empty()
        && RunOptions::trial_budget().is_none()
        && !failure_report::needs_full_report(options)
}

/// Delays the stop until the result is dropped. Once the stop has begun, this never returns.
pub(super) fn delay_stop() -> impl Sized {
    STOP_LOCK.lock_shared_fair()
}

/// Counts the result of a test. The first failure of a provided test starts the timer.
pub(super) fn add_result(outcome: &Outcome) {
    let test = &outcome.run().test;
    let is_failure = |kind| kind != FailureKind::NotRun && suite::is_provided(test);
    let starts_timer =
        outcome.failed().is_some_and(|it| is_failure(it.finding.kind) && is_enabled());
    suite::with(|suite| {
        suite.mark_finished(test);
        if outcome.failure().is_none() && test.is_course_test() && is_enabled() {
            suite.course_passes.push(test.clone());
        }
        if starts_timer && (test.is_course_test() || test.is_twin()) {
            let part = needed_part(test);
            suite.failed_part = Some(part.min(suite.failed_part.unwrap_or(part)));
        }
        if starts_timer && !std::mem::replace(&mut suite.has_timer, true) {
            thread_pool::spawn(Box::new(run_timer));
        }
    });
}

fn run_timer() {
    let mut waited = Duration::ZERO;
    let mut since_pass = Duration::ZERO;
    let mut passes = 0;
    while !suite::with(|suite| should_stop(suite, waited, since_pass)) {
        std::thread::sleep(TICK);
        waited += TICK;
        let before = std::mem::replace(&mut passes, suite::with(|it| it.course_passes.len()));
        since_pass = if passes > before { Duration::ZERO } else { since_pass + TICK };
    }
    let _stop = STOP_LOCK.lock();
    let unfinished = suite::with(|suite| suite.unfinished());
    if !unfinished.is_empty() && !platform::is_debugged() {
        stop(&unfinished);
    }
}

/// Returns whether the suite stops now. The times count from its first failure, and from the last
/// pass of a course test after that.
///
/// The suite goes on for the verdict of an earlier part, because libtest sorts tests by their
/// paths: Raft's `agreement` of part B runs before `election` of part A.
fn should_stop(suite: &Suite, waited: Duration, since_pass: Duration) -> bool {
    if since_pass < GRACE_PERIOD {
        return waited >= MAX_WAIT;
    }
    let mut awaited = suite.unfinished();
    if suite.failed_part.is_some() {
        // If a part has passed so far, its remaining tests may be queued behind the slowest ones.
        let passed_parts = Vec::from_iter(suite.course_passes.iter().map(needed_part));
        awaited.retain(|test| suite.is_running(test) || !passed_parts.contains(&needed_part(test)));
    }
    waited >= MAX_WAIT || first_without_verdict(&awaited, suite.failed_part).is_none()
}

/// Returns an unfinished course test of the earliest part, if that precedes the failed part.
fn first_without_verdict(unfinished: &[TestName], failed_part: Option<char>) -> Option<&TestName> {
    let course_tests = unfinished.iter().filter(|test| test.is_course_test());
    let earliest = course_tests.min_by_key(|test| needed_part(test))?;
    failed_part.is_none_or(|part| needed_part(earliest) < part).then_some(earliest)
}

fn stop(unfinished: &[TestName]) {
    let note = format_note(unfinished, suite::with(|suite| suite.failed_part));
    // With one test thread, libtest is in the middle of a line.
    console::print("\n");
    late_replays::run();
    console::print_raw(&suite::with(|suite| suite.captured_output(None)));
    early_exit::set_reports(suite::with(|suite| suite.failures.stop(unfinished, &note)));
    early_exit::print_final_output();
    leftovers::remove_all();
    platform::exit_now(&note, early_exit::FAILURE_STATUS);
}

/// Formats the last lines of the output, which say what the stop has left out.
fn format_note(unfinished: &[TestName], failed_part: Option<char>) -> String {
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
    note
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_suite_waits_only_for_course_tests_of_earlier_parts() {
        for (path, is_running, failed_part, waits) in [
            ("election::a_3A", false, Some('B'), true),
            ("agreement::a_3B", true, Some('B'), false),
            ("persistence::a_3C", false, Some('B'), false),
            ("persistence::a_3C", false, None, true),
            ("scenarios::a_X", true, None, false),
            ("persistence::a_3C", false, Some('D'), false),
            ("variants_2025::a_3C", true, Some('D'), true),
            ("variants_2025::a_3A", false, Some('D'), true),
        ] {
            let mut suite = Suite::of(&[path]);
            suite.failed_part = failed_part;
            suite.course_passes.push(TestName::of("raft", "passed_3C"));
            if is_running {
                suite.mark_started(&TestName::of("raft", path));
            }
            let [early, late, last] = [4, 14, 15].map(Duration::from_secs);
            assert!(!should_stop(&suite, late, early), "{path} after {failed_part:?}");
            assert_eq!(should_stop(&suite, late, late), !waits, "{path} after {failed_part:?}");
            assert!(should_stop(&suite, last, early), "{path} after {failed_part:?}");
        }
    }

    #[test]
    fn the_note_names_the_earliest_part_without_a_verdict() {
        let tests = ["b::a_3D", "torture::a_X", "variants_2025::a_3C"]
            .map(|path| TestName::of("raft", path));
        let note = format_note(&tests, Some('D'));
        assert!(note.starts_with("stopped: 3 tests did not finish (2 of the course)"), "{note}");
        assert!(note.contains("\npart 3C has no verdict yet: cargo test -p raft 3C\n"), "{note}");
        assert!(!format_note(&tests, Some('C')).contains("no verdict"));
    }
}
