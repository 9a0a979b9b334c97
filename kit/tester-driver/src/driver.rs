//! Runs a test with one seed or many, and reports the result.
//!
//! A lab's `#[test]` calls a function of [`entry`], which calls [`run_test`]. That function passes
//! each seed to [`process_seed`], which shows the five stages from the run to its bundle.

mod case_counts;
mod child_run;
mod collect;
mod determinism;
mod early_stop;
pub(crate) mod entry;
mod fault_trials;
mod filter_hint;
#[cfg(test)]
mod findings_tests;
mod further_seeds;
mod late_replays;
mod leftovers;
mod own_tests;
pub mod programs;
mod progress;
pub(crate) mod recording;
mod replay;
pub(crate) mod scenario_queue;
pub(crate) mod single_run;
mod step_consumers;
mod suite;
mod torture_hint;
mod watchdog;

use std::sync::Arc;

use labrt::{Clock, Failure};

use crate::driver::single_run::{RunSetup, StuckReporter, Test, TestKind, run_once};
use crate::program::early_exit::{self, RunningTest};
use crate::program::invocation::invocation;
use crate::report::failure_groups::{self, Delivery};
use crate::report::json_lines::{self, Summary};
use crate::report::logging::TailCapture;
use crate::report::outcome::{FailedRun, Outcome, PassedRun};
use crate::report::{bundle, failed_seeds, failure_report, logging, search, warnings};
use tester_core::processes;
use tester_core::run::console;
use tester_core::run::locks::{Once, RunLock};
use tester_core::run::options::RunOptions;
use tester_core::run::output::{self, FlushMode, TestLines};

/// Serializes tests that must not run in parallel: real-time tests, whose timing others would
/// disturb; tests with debug lines, which share one buffer; and tests that measure memory.
static SERIAL_TESTS: RunLock = RunLock::new();

static ALLOCATOR_SETUP: Once<()> = Once::new();

pub(crate) fn must_run_serially(environment: &RunOptions) -> bool {
    environment.config.clock == Clock::Real || logging::is_enabled(environment)
}

pub(crate) fn run_test(test: &Test, options: &RunOptions, alone: bool) {
    processes::serve_if_child();
    if options.config.clock == Clock::Real && !RunOptions::edits().text.is_empty() {
        printing::to_stderr("error: the test runs in real time, so it cannot be repeated\n");
        early_exit::end_process(2);
    }
    if RunOptions::query().is_some() {
        labrt::unobserved::hide_lines();
    }
    ALLOCATOR_SETUP.get_or_init(tester_core::platform::keep_freed_memory);
    logging::install(options);
    json_lines::open(options);
    bundle::check_writable(options);
    if child_run::is_child() {
        return run_for_parent(test, options);
    }
    suite::with(|suite| suite.mark_started(&test.name));
    output::print_header(&options.config, test.has_own_processes());
    // dstest and the grader start too many processes to read the sources in each.
    if options.report.is_none() {
        crate::report::past_runs::hash_sources();
        suite::with(|suite| suite.warnings.warn_of_core_atomics());
    }
    labrt::on_leak(report_leak);
    let test = &Test { is_serial: alone, ..test.clone() };
    let _guard = alone.then(|| SERIAL_TESTS.lock());
    let _shared_guard =
        (!alone && options.config.clock == Clock::Real).then(|| SERIAL_TESTS.lock_shared());
    let _level =
        logging::captures_tail(options).then(|| (logging::LEVEL_LOCK.lock(), TailCapture::start()));
    let _running = RunningTest::new(&test.name);
    let interval = progress::interval(options.config.clock);
    let showing = test.progress.start_printing(test.name.replay(options), interval, |line| {
        let _running = early_stop::delay_stop();
        console::print_wrapped(line);
    });
    let failure =
        if options.runs > 1 { run_batch(test, options) } else { run_single(test, options) };
    drop(showing);
    late_replays::run_if_last();
    if failure.is_none() && options.runs > 1 && RunOptions::query().is_some() {
        console::print("no run has failed; to search one that passes, unset LAB_RUNS\n");
    }
    if let Some(failure) = failure {
        // Do not use `panic!`, which would print the message of the failure report again.
        std::panic::resume_unwind(Box::new(format!("{}: {}", test.name.title, failure.message)));
    }
    torture_hint::add_pass(test);
}

/// Runs one seed, and perhaps [further ones](further_seeds), below its title as in MIT's tests.
fn run_single(test: &Test, options: &RunOptions) -> Option<Failure> {
    process_seed(test, options, &title_lines(test, options)).failure().cloned()
}

/// Returns the lines of a run, which begin with the test's title.
fn title_lines(test: &Test, options: &RunOptions) -> Arc<TestLines> {
    let immediately = options.config.clock == Clock::Real || logging::is_streaming(options);
    let when =
        if immediately && test.is_serial { FlushMode::Immediately } else { FlushMode::AtEnd };
    let lines = Arc::new(TestLines::new(when));
    lines.add(&format!("{} ...", test.name.title));
    lines
}

/// Runs many seeds, up to the first failure, and prints a summary instead of each `Passed` line.
fn run_batch(test: &Test, options: &RunOptions) -> Option<Failure> {
    let mut summary = Summary::default();
    let mut failure = None;
    for run in 0..options.runs {
        let mut options = options.clone();
        options.config.seed = options.config.seed.wrapping_add(run);
        let outcome = process_seed(test, &options, &Arc::default());
        summary.add(&outcome);
        failure = outcome.failure().cloned();
        if failure.is_some() {
            break;
        }
    }
    console::print(summary.line(&test.name));
    failure
}

/// Takes one seed through all five stages:
///
/// 1. Run the test. If a course test passes, a [further seed](further_seeds) may fail in its place.
/// 2. Decide when the report of a failure is printed, if at all.
/// 3. Replay the run to collect the steps for that report, now or [later](late_replays).
/// 4. Print the outcome, and store it.
/// 5. With `LAB_BUNDLE`, replay the run once more to write its bundle.
///
/// Two cases skip stages: see [`run_for_parent`] and [`stuck_reporter`].
fn process_seed(test: &Test, options: &RunOptions, lines: &Arc<TestLines>) -> Outcome {
    let first = run_seed(test, options, lines);
    let test = &mut test.clone();
    let mut outcome = further_seeds::run(test, first, lines);
    let _reporting = early_stop::delay_stop();
    let delivery = choose_delivery(test, &outcome);
    match delivery {
        Delivery::Now | Delivery::AtExit => outcome = replay::explain(test, outcome),
        Delivery::AfterLateReplay => late_replays::postpone(test, &mut outcome),
        Delivery::Duplicate(_) => {}
    }
    report_outcome(test, lines, &outcome, &delivery);
    write_bundle(test, &outcome, true);
    outcome
}

/// Runs one seed, which takes many runs with several cases or systematic fault injection. Returns
/// the outcome of the failed run, or else of the first.
fn run_seed(test: &Test, options: &RunOptions, lines: &Arc<TestLines>) -> Outcome {
    if let TestKind::Scenarios(queue) = &test.kind {
        queue.rewind();
    }
    let mut outcome = run_checked(test, options, lines, stuck_reporter(test, lines));
    if let TestKind::Scenarios(queue) = &test.kind {
        while outcome.failure().is_none() && queue.advance() {
            let mut warnings = std::mem::take(&mut outcome.run_mut().warnings);
            outcome = run_checked(test, options, lines, stuck_reporter(test, lines));
            warnings::merge(&mut warnings, &outcome.run().warnings);
            outcome.run_mut().warnings = warnings;
        }
    }
    let Outcome::Passed(mut first) = outcome else { return outcome };
    let run = |trial| {
        run_checked(&test.with_trial(trial), options, &Arc::default(), stuck_reporter(test, lines))
    };
    let run_muted = |trial| logging::run_muted(options, || run(trial));
    match fault_trials::run_trials(&mut first.run, run_muted) {
        Ok(tried) => {
            tried.inspect(|tried| lines.add(&format!("  {tried}")));
            Outcome::Passed(first)
        }
        Err(failed) => {
            if logging::is_streaming(options) {
                lines.add("  the run above passes; these are the lines of the run that fails:");
                run(failed.run.trial.for_replay());
            }
            Outcome::Failed(*failed)
        }
    }
}

/// Runs a test once, in a child process if it needs one. With `LAB_CHECK`, compares two runs.
fn run_checked(
    test: &Test,
    options: &RunOptions,
    lines: &Arc<TestLines>,
    on_stuck: StuckReporter,
) -> Outcome {
    // After a stop, a sweep must leave the CPU to the replay.
    drop(early_stop::delay_stop());
    let is_virtual = options.config.clock == Clock::Virtual;
    let _level = is_virtual.then(|| logging::LEVEL_LOCK.lock_shared_fair());
    test.stop_if_rebuilt();
    let outcome = if test.needs_subprocess() {
        child_run::run_test(&test.name, options)
    } else {
        let setup =
            RunSetup { lines: Arc::clone(lines), on_stuck: Some(on_stuck), ..RunSetup::default() };
        let first = run_once(test, options, setup);
        if options.check && is_virtual { determinism::check(test, first) } else { first }
    };
    if invocation().shows_output() {
        printing::raw_to_captured_stderr(&outcome.run().printed.text);
    }
    test.stop_if_rebuilt();
    outcome
}

/// Adds a failure to the group of its cause, and returns when its report is printed.
fn choose_delivery(test: &Test, outcome: &Outcome) -> Delivery {
    let Some(failed) = outcome.failed() else { return Delivery::Now };
    // The other tests may take minutes in real time, which is too long to wait for a report.
    // Windows kills a real-time test's threads at exit, even one that holds the `stderr` lock.
    let is_deferred = failure_groups::can_defer(failed)
        && (failed.run.is_virtual() || !cfg!(windows) && !invocation().runs_multiple_tests());
    match suite::with(|suite| suite.failures.add(failed, is_deferred)) {
        Delivery::AtExit if late_replays::should_postpone(test, outcome) => {
            Delivery::AfterLateReplay
        }
        delivery => delivery,
    }
}

/// Prints the `Passed` line, the warnings and the failure report, and stores the result.
fn report_outcome(test: &Test, lines: &TestLines, outcome: &Outcome, delivery: &Delivery) {
    // libtest would keep the text of all runs of a batch, although it shows none that passes.
    if !invocation().shows_output()
        && (outcome.failure().is_some() || outcome.run().options.runs == 1)
    {
        printing::raw_to_captured_stderr(&outcome.run().printed.text);
    }
    if outcome.run().options.runs == 1 {
        print_if_passed(test, lines, outcome);
    }
    let edits = RunOptions::edits();
    if edits.expected_hash.is_some_and(|hash| hash != outcome.run().stats.hash as u32) {
        console::print(
            "note: the code has changed, so this is not the run that `lab explain` has found\n",
        );
    }
    let warnings = suite::with(|suite| suite.warnings.format_new(outcome));
    if !warnings.is_empty() {
        console::print(lines.take() + &warnings);
    }
    if let Some(failed) = outcome.failed().filter(|_| edits.stop.is_none()) {
        print_failure(&lines.take(), failed, delivery);
        failed_seeds::add(failed);
    }
    json_lines::append(outcome);
    if edits.text.is_empty() && RunOptions::query().is_none() {
        let lacks_replay = matches!(delivery, Delivery::Duplicate(_) | Delivery::AfterLateReplay);
        crate::report::past_runs::add(outcome, lacks_replay);
    }
    early_stop::add_result(outcome);
    count_warnings(outcome);
}

fn count_warnings(outcome: &Outcome) {
    if let Some(text) = suite::with(|suite| suite.warnings.count_broken_rule(outcome)) {
        early_exit::set_warning(text, outcome.run().options.runs);
    }
    warnings::panic_if_denied(outcome);
}

/// Prints the part of a failure that is due now, and keeps the rest for the end of the process.
fn print_failure(title: &str, failed: &FailedRun, delivery: &Delivery) {
    // With the lock held, the report that has some advice is also the first on the screen.
    suite::with(|suite| {
        failure_report::print(title, failed, delivery, &mut suite.failures.screen);
        early_exit::set_reports(suite.failures.update(failed, delivery));
    });
}

/// Returns the whole report of a failure, whatever earlier reports have said.
fn full_report(failed: &FailedRun) -> String {
    failure_report::full_text(failed, &suite::with(|suite| suite.failures.screen.blank()))
}

/// Prints the lines of a run that has passed: its title, any remarks and the `Passed` line.
fn print_if_passed(test: &Test, lines: &TestLines, outcome: &Outcome) {
    let Outcome::Passed(PassedRun { run, line, matches, .. }) = outcome else { return };
    search::format_result(run, matches).lines().for_each(|line| lines.add(line));
    suite::with(|suite| suite.warnings.format_new(outcome))
        .lines()
        .for_each(|line| lines.add(line));
    match lines.pending_count() {
        // Print the title only if a remark follows it.
        1 if omits_title(test, &run.options) => _ = lines.take(),
        2.. if omits_title(test, &run.options) => {}
        _ => lines.add(line),
    }
    failed_seeds::changed_run_note(run).lines().for_each(|line| lines.add(line));
    lines.flush();
    if invocation().shows_output() {
        printing::to_captured_stderr(&run.log);
    }
}

/// Returns whether libtest's line suffices for a passing test: a torture test among several tests.
/// Runs started by a tool skip this check, because listing the tests is slow.
fn omits_title(test: &Test, options: &RunOptions) -> bool {
    let is_torture = record::name::tag(&test.name.path) == Some(record::name::TORTURE);
    is_torture && options.report.is_none() && invocation().runs_multiple_tests()
}

fn write_bundle(test: &Test, outcome: &Outcome, has_ended: bool) {
    // A child writes its own bundle.
    if (outcome.failure().is_some() || RunOptions::bundles_passing_runs())
        && !test.needs_subprocess()
    {
        let test = test.with_trial(outcome.run().trial.for_replay());
        recording::write_bundle(&test, outcome, has_ended);
    }
}

/// Runs the test once in a child process. The parent gets the outcome, and does stages 2 and 4.
fn run_for_parent(test: &Test, options: &RunOptions) {
    let interval = progress::interval(options.config.clock);
    let _showing =
        test.progress.start_printing(test.name.replay(options), interval, console::print_wrapped);
    let on_stuck = Box::new(|outcome| child_run::send_outcome(&outcome));
    let outcome = run_checked(test, options, &Arc::default(), on_stuck);
    let outcome = replay::explain(test, outcome);
    child_run::send_outcome(&outcome);
    write_bundle(test, &outcome, true);
}

/// Returns the callback for a run that cannot finish. It does stages 2, 4 and 5, without a replay
/// for the report.
fn stuck_reporter(test: &Test, lines: &Arc<TestLines>) -> StuckReporter {
    let (test, lines) = (test.clone(), Arc::clone(lines));
    Box::new(move |outcome| {
        let _reporting = early_stop::delay_stop();
        // The process is about to end, so even a duplicate gets its report now.
        if let Some(failed) = outcome.failed() {
            suite::with(|suite| suite.failures.add(failed, false));
        }
        console::print_raw(&suite::with(|suite| suite.captured_output(outcome.failed())));
        report_outcome(&test, &lines, &outcome, &Delivery::Now);
        write_bundle(&test, &outcome, false);
        early_exit::print_final_output();
    })
}

/// Ends a process that earlier runs have filled. No seed is to blame, so no result is stored.
fn report_leak(message: &str) {
    let _reporting = early_stop::delay_stop();
    let warning = suite::with(|suite| suite.warnings.leak.clone());
    let advice = "dstest avoids this, because it starts new processes";
    let text = format!("{warning}error: {message}\n    {advice}\n");
    console::print(printing::wrap(&text, printing::columns()));
    early_exit::end_process(early_exit::FAILURE_STATUS);
}
