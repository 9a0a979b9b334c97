//! Repeats a course test that has passed with the next seeds, because one seed misses most races.

use std::time::Duration;

use crate::driver::single_run::Test;
use crate::driver::{count_warnings, early_stop, programs, run_seed, suite, title_lines};
use crate::program::early_exit;
use crate::report::outcome::{Outcome, Run};
use crate::report::{parts, past_runs};
use tester_core::run::options::RunOptions;
use tester_core::run::output::{TestLines, Warning};

/// The most runs of a test, including the first.
const MAX_RUNS: usize = 20;

/// A test gets no further seed once its runs have this [estimated cost](estimate_cpu).
const BUDGET: Duration = Duration::from_millis(200);

/// The typical costs in the plain solutions, in a debug build.
const NANOS_PER_OPERATION: u64 = 1200;
const NANOS_PER_BYTE: u64 = 1;

/// Runs further seeds if the test may have them. Returns the outcome of the one that fails, and
/// puts its lines into `lines`. Otherwise returns `first`. Stores the results of the other runs.
///
/// If a further seed fails, `test` says so afterwards, because its replay may need a subprocess too.
pub(super) fn run(test: &mut Test, first: Outcome, lines: &TestLines) -> Outcome {
    let mut options = first.run().options.clone();
    if first.failure().is_some()
        // A memory test is slow, and keeps the others waiting.
        || test.is_serial
        || !are_allowed(&options)
        || !parts::is_in_course(&test.name, test.file)
    {
        return first;
    }
    test.has_further_seeds = true;
    let mut passed = vec![first];
    while should_continue(&passed) {
        options.config.seed = options.config.seed.wrapping_add(1);
        let own_lines = title_lines(test, &options);
        let outcome = run_seed(test, &options, &own_lines);
        if outcome.failure().is_some() {
            lines.take();
            own_lines.take().lines().for_each(|line| lines.add(line));
            report_others(passed, &outcome, lines);
            return outcome;
        }
        passed.push(outcome);
    }
    suite::with(|suite| {
        suite.course_runs += passed.len();
        early_exit::set_run_count(format!(
            "runs of the course's tests: {}, with up to {MAX_RUNS} seeds for each test\n",
            suite.course_runs
        ));
    });
    test.has_further_seeds = false;
    let first = passed.remove(0);
    report_others(passed, &first, lines);
    first
}

/// A user or a tool that chooses the seeds gets exactly those. Details describe only one run.
fn are_allowed(options: &RunOptions) -> bool {
    ["LAB_SEED", "LAB_RUNS"].iter().all(|name| std::env::var_os(name).is_none())
        && early_stop::has_default_runs(options)
        && early_stop::has_default_runs(RunOptions::from_env())
        && !programs::wants_output()
}

fn should_continue(passed: &[Outcome]) -> bool {
    let cost: Duration = passed.iter().map(|outcome| estimate_cpu(outcome.run())).sum();
    // What a run leaks stays in the process, so many runs could exhaust its memory.
    let mut warnings = passed.iter().flat_map(|outcome| &outcome.run().warnings);
    let has_leak = warnings.any(|warning| warning.subject == Warning::LEAK_SUBJECT)
        || suite::with(|suite| suite.warnings.has_shown(Warning::LEAK_SUBJECT));
    let has_failure = suite::with(|suite| !suite.failures.is_empty());
    passed.len() < MAX_RUNS && cost < BUDGET && !has_leak && !has_failure
}

/// Estimates the CPU time of a run from its simulated work, which is the same on each machine.
fn estimate_cpu(run: &Run) -> Duration {
    let nanos = NANOS_PER_OPERATION * run.stats.operations + NANOS_PER_BYTE * run.stats.work_bytes;
    Duration::from_nanos(nanos) + run.counts.unseen_work
}

/// Stores the runs that have passed, and adds the warnings that `reported` does not have too.
fn report_others(others: Vec<Outcome>, reported: &Outcome, lines: &TestLines) {
    let _reporting = early_stop::delay_stop();
    past_runs::add_batch(&others);
    let known = &reported.run().warnings;
    for mut outcome in others {
        count_warnings(&outcome);
        outcome.run_mut().warnings.retain(|it| known.iter().all(|own| own.subject != it.subject));
        let text = suite::with(|suite| suite.warnings.format(&outcome, true));
        text.lines().for_each(|line| lines.add(line));
    }
}
