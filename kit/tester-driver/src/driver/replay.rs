//! Replays a failed run to explain it, or any run for `LAB_GREP`.

mod correct_code;

use std::sync::Arc;

use labrt::time::Duration;
use record::FailureKind;
use record::matches::Matches;
use story::{Progress, Search};

use crate::driver::recording::RECORDING_LOCK;
use crate::driver::single_run::{Replay, RunSetup, StuckReporter, Test, run_once};
use crate::driver::step_consumers::StepConsumers;
use crate::driver::{full_report, suite};
use crate::program::early_exit;
use crate::program::invocation::invocation;
use crate::report::failure_groups::Delivery;
use crate::report::outcome::{FailedRun, Outcome, PassedRun};
use crate::report::{json_lines, logging, search, warnings};
use tester_core::replay::server_states::{Coverage, Window};
use tester_core::run::console;
use tester_core::run::locks::Shared;
use tester_core::run::options::RunOptions;
use tester_core::run::output::Warning;

const STATE_BUDGET_BYTES: usize = 16 << 20;

/// A no-progress report mostly needs the last messages, so those before this tail are truncated.
const UNTRUNCATED_TAIL_BYTES: u64 = 4 << 20;

const NONDETERMINISM_NOTE: &str =
    "no steps to show: the seed gives a different run; try LAB_CHECK=1";
const SIDE_EFFECT_NOTE: &str =
    "no states to show, because `describe` or `is_leader` has side effects: make it read-only";
const BYPASS_NOTE: &str = "no states to show, because the seed does not always give the same run";
const NO_STEP_NUMBERS_NOTE: &str =
    "note: these steps have no numbers, because the report has read fewer states in this range";

/// Returns the outcome with what a replay adds to it, if a replay is possible and useful.
pub(super) fn explain(test: &Test, first: Outcome) -> Outcome {
    if first.run().is_virtual() && !test.needs_subprocess() {
        correct_code::compare_if_asked(test, &first);
    }
    if !is_useful(test, &first) {
        return first;
    }
    if first.failed().is_some() {
        test.progress.mark_failed();
    }
    let is_search = RunOptions::query().is_some();
    let _level = logging::LEVEL_LOCK.lock_shared_fair();
    let _guard = RECORDING_LOCK.lock();
    let test = test.with_trial(first.run().trial.for_replay());
    // A broken invariant needs the states, from which the replay finds its cause.
    if first.failed().is_none_or(needs_steps) || is_search || first.breach().is_some() {
        replay_with_steps(&test, first)
    } else if let Some((again, _)) = replay_once(&test, &first, None, StepConsumers::default()) {
        merge(first, again)
    } else {
        with_nondeterminism_note(first)
    }
}

pub(super) fn is_useful(test: &Test, first: &Outcome) -> bool {
    // A child process has replayed its own run.
    if !first.run().is_virtual() || test.needs_subprocess() {
        return false;
    }
    let is_search = RunOptions::query().is_some();
    match first {
        Outcome::Passed(passed) => is_search && passed.run.options.runs == 1,
        Outcome::Failed(_) if RunOptions::edits().stop.is_some() => false,
        Outcome::Failed(_) if invocation().is_count_only => false,
        Outcome::Failed(failed) => {
            is_search || failed.details.wants_replay || needs_summary(failed)
        }
    }
}

/// If the test has a custom report, only a bundle needs the steps.
fn needs_steps(failed: &FailedRun) -> bool {
    failed.explanation.summary.is_none() || failed.run.options.bundle.is_some()
}

fn needs_summary(failed: &FailedRun) -> bool {
    use FailureKind::{NotDeterministic, NotRun, Todo};
    RunOptions::summaries_enabled()
        && failed.run.counts.totals.is_some()
        && needs_steps(failed)
        && !matches!(failed.finding.kind, Todo | NotRun | NotDeterministic)
}

fn replay_with_steps(test: &Test, first: Outcome) -> Outcome {
    let window = Window {
        records_leaders: !is_about_progress(&first),
        coverage: RunOptions::query().map(|query| Arc::new(Coverage::new(query.nanos()))),
        ..state_window(&first, STATE_BUDGET_BYTES)
    };
    let replay =
        |states| replay_once(test, &first, states, StepConsumers::new(&first, end_nanos(&first)));
    let (replayed, states) = match replay(Some(window.clone())) {
        Some(replayed) => (Some(replayed), Some(window)),
        // Reading the states may have changed the run, so try again without them.
        None => (replay(None), None),
    };
    let Some((again, mut consumers)) = replayed else {
        return with_nondeterminism_note(first);
    };
    let noticed = first.breach().map_or(u64::MAX, |breach| breach.noticed);
    let merged = merge(first, again);
    if merged.breach().is_some_and(|breach| breach.noticed < noticed) {
        // Only the replay has compared the replicas, or has followed the messages of an event loop.
        // The summary must end at the violation that it has found.
        return replay_with_steps(test, merged);
    }
    let matches = consumers.search.take().map_or_default(|search| {
        search::export_matches(finish_search(test, &merged, search, states.as_ref()))
    });
    match merged {
        Outcome::Passed(passed) => Outcome::Passed(PassedRun { matches, ..passed }),
        Outcome::Failed(mut failed) => {
            if needs_summary(&failed)
                && let Some(explanation) = consumers.into_explanation(&failed)
            {
                failed.explanation = explanation;
            }
            failed.explanation.matches = matches;
            failed.explanation.has_states = states.is_some();
            failed.explanation.note = states.is_none().then(missing_states_note);
            Outcome::Failed(failed)
        }
    }
}

/// Adds what a replay has found to the first run.
///
/// If both fail in the same way, the replay's failure replaces the first one, because only a replay
/// sees the contents of messages. The statistics and the log always remain those of the first run.
fn merge(mut first: Outcome, again: Outcome) -> Outcome {
    // The messages may differ, because only a replay finds the callers of a helper that locks.
    let ending = |outcome: &Outcome| {
        outcome.failed().map(|it| (it.finding.kind, it.failure.time, it.failure.thread.clone()))
    };
    let is_same = first.failure().is_some() && ending(&first) == ending(&again);
    let takes_violation = is_same || first.breach().is_none();
    warnings::merge(&mut first.run_mut().warnings, &again.run().warnings);
    // The replay may have traced the first run's violation back to a different server.
    if is_same
        && first.breach() != again.breach()
        && let Some(symptom) = first.breach().map(Warning::subject_of)
    {
        first.run_mut().warnings.retain(|warning| warning.subject != symptom);
    }
    first.run_mut().missing_view.clone_from(&again.run().missing_view);
    first.run_mut().compared.clone_from(&again.run().compared);
    if takes_violation {
        first.run_mut().violation.clone_from(&again.run().violation);
    }
    let Outcome::Failed(mut first) = first else { return first };
    match again {
        Outcome::Failed(again) if is_same => first = FailedRun { run: first.run, ..again },
        // A replay skips the post-run checks, so it lacks their failures.
        again if takes_violation && again.breach().is_some() => {
            first.finding.breach = again.breach().cloned();
            first.finding.hints = match again {
                Outcome::Passed(again) => again.hints,
                Outcome::Failed(again) => again.finding.hints,
            };
        }
        _ => {}
    }
    Outcome::Failed(first)
}

fn with_nondeterminism_note(mut first: Outcome) -> Outcome {
    if let Outcome::Failed(failed) = &mut first {
        failed.explanation.note = Some(NONDETERMINISM_NOTE.to_owned());
    }
    first
}

/// Explains why only the replay without states has matched the run. If the code bypasses the
/// simulator, as with a real thread pool, any replay may differ by chance.
fn missing_states_note() -> String {
    let note = if lints::find().of_machine.is_empty() { SIDE_EFFECT_NOTE } else { BYPASS_NOTE };
    note.to_owned()
}

/// Returns the result of a search. If it has skipped states in its time range, searches again with
/// the whole budget in that range.
fn finish_search(test: &Test, first: &Outcome, search: Search, states: Option<&Window>) -> Matches {
    let mut matches = search.into_matches(true);
    let Some(window @ Window { coverage: Some(coverage), .. }) = states else {
        matches.notes.push(missing_states_note());
        return matches;
    };
    matches.notes = coverage.missed_state_notes();
    if let Some(focused) = coverage.for_focused_replay(end_nanos(first)).map(Arc::new) {
        let window = Window { coverage: Some(Arc::clone(&focused)), ..window.clone() };
        let consumers = StepConsumers::new(first, end_nanos(first));
        if let Some((_, consumers)) = replay_once(test, first, Some(window), consumers)
            && let Some(search) = consumers.search
        {
            matches = search.into_matches(false);
            matches.notes = focused.missed_state_notes();
            if !matches.first.is_empty() {
                matches.notes.push(NO_STEP_NUMBERS_NOTE.to_owned());
            }
        }
    }
    matches
}

/// Replays a run, and passes its steps to the consumers. Returns `None` if the run differs.
fn replay_once(
    test: &Test,
    first: &Outcome,
    state_window: Option<Window>,
    consumers: StepConsumers,
) -> Option<(Outcome, StepConsumers)> {
    let mut options = RunOptions { verbose: 0, bundle: None, ..first.run().options.clone() };
    options.config.backtrace |= first.failed().is_some_and(|it| it.details.wants_backtraces);
    let consumers = Arc::new(Shared::new(consumers));
    let is_brief = is_about_progress(first) && RunOptions::query().is_none();
    let totals = first.run().counts.totals.filter(|_| is_brief);
    let truncated_bytes =
        totals.map_or(0, |totals| totals.bytes.saturating_sub(UNTRUNCATED_TAIL_BYTES));
    let recorder = StepConsumers::recorder(Arc::clone(&consumers));
    let replay = Replay { recorder, state_window, truncated_bytes };
    let on_stuck = first_run_reporter(first.clone());
    let ends_at_rule = first.failed().is_some_and(|it| it.finding.kind == FailureKind::BrokenRule);
    let setup = RunSetup {
        replay: Some(replay),
        on_stuck: Some(on_stuck),
        counts_forwarded_replies: !ends_at_rule,
        ..RunSetup::default()
    };
    let again = run_once(test, &options, setup);
    let is_same = again.run().stats.hash == first.run().stats.hash;
    is_same.then(|| (again, consumers.with(std::mem::take)))
}

/// A `describe` that never returns ends the process, but must not hide the first run's failure.
fn first_run_reporter(first: Outcome) -> StuckReporter {
    Box::new(move |_| {
        if let Some(failed) = first.failed() {
            console::print_raw(&suite::with(|suite| suite.captured_output(Some(failed))));
            console::print(full_report(failed));
            suite::with(|it| early_exit::set_reports(it.failures.update(failed, &Delivery::Now)));
        }
        json_lines::append(&first);
        early_exit::print_final_output();
    })
}

/// Returns the part of a run whose states matter.
pub(super) fn state_window(first: &Outcome, budget_bytes: usize) -> Window {
    Window {
        from: RunOptions::edits().record_states_from.unwrap_or_default(),
        until: Duration::from_nanos(end_nanos(first)),
        budget_bytes,
        reads_on_role_change: false,
        records_leaders: false,
        restart_sizes: first.run().restart_sizes.as_slice().into(),
        coverage: None,
    }
}

/// Returns the time at which the first thing went wrong, or else the end of the run.
fn end_nanos(first: &Outcome) -> u64 {
    match first {
        Outcome::Failed(failed) => {
            story::end(&failed.finding, failed.failure.time.as_nanos() as u64)
        }
        Outcome::Passed(passed) => {
            let end = passed.run.stats.lab_time.as_nanos() as u64;
            first.breach().map_or(end, |breach| breach.noticed.min(end))
        }
    }
}

fn is_about_progress(outcome: &Outcome) -> bool {
    outcome.failed().is_some_and(|failed| Progress::explains(&failed.finding))
}
