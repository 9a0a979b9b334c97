//! Replays a failed run to build the trace summary for its report, or any run for `LAB_GREP`.

use std::sync::Arc;

use labrt::time::Duration;
use labrt::trace::{Moment, Origin};
use record::matches::Matches;
use record::step::{Fault, Step, What};
use record::story::Story;
use record::{FailureKind, Finding};
use story::{Progress, Search, Steps, Told};

use crate::driver::recording::RECORDING_LOCK;
use crate::driver::single_run::{Replay, StuckReporter, Test, run_once};
use crate::report::function_names::with_functions;
use crate::report::outcome::Outcome;
use crate::report::server_states::{Coverage, Window};
use crate::report::{failure_groups, failure_report, json_lines, search, warnings};
use crate::rules::handbook;
use crate::run::context::Context;
use crate::run::custom_report::Account;
use crate::run::locks::Shared;
use crate::run::options::RunOptions;
use crate::run::output::Warning;
use crate::run::steps::{SourceFiles, to_step};
use crate::run::{console, early_exit};

const STATE_BUDGET_BYTES: usize = 16 << 20;

/// A no-progress report mostly needs the last messages, so those before this tail are truncated.
const UNTRUNCATED_TAIL_BYTES: u64 = 4 << 20;

/// The steps of a longer run would need too much memory, so its calls are only counted.
const MAX_STORED_RPCS: u64 = 300_000;

const NONDETERMINISM_NOTE: &str =
    "no steps to show: the seed gives a different run; try LAB_CHECK=1";
const SIDE_EFFECT_NOTE: &str =
    "no states to show, because `describe` or `is_leader` has side effects: make it read-only";
const BYPASS_NOTE: &str = "no states to show, because the seed does not always give the same run";
const NO_STEP_NUMBERS_NOTE: &str =
    "note: these steps have no numbers, because the report has read fewer states in this range";

/// Returns the part of a failed run whose states matter.
pub(crate) fn state_window(failed: &Outcome, budget_bytes: usize) -> Window {
    let from = RunOptions::edits().record_states_from.unwrap_or_default();
    let until = Duration::from_nanos(end_nanos(failed));
    Window {
        from,
        until,
        budget_bytes,
        reads_on_role_change: false,
        records_leaders: false,
        restart_sizes: failed.restart_sizes.as_slice().into(),
        coverage: None,
    }
}

fn end_nanos(failed: &Outcome) -> u64 {
    let noticed = failed.failure().map_or(failed.run.stats.lab_time, |failure| failure.time);
    story::end(&failed.finding, noticed.as_nanos() as u64)
}

/// Replays a run that failed in virtual time, and adds its trace summary and fuller explanations.
pub(crate) fn add_to_outcome(test: &Test, failed: &mut Outcome) {
    use FailureKind::{NotDeterministic, NotRun, Todo};
    test.progress.mark_failed();
    // If the test has a custom report, only a bundle needs the steps.
    let needs_steps = failed.trace_summary.is_none() || failed.options.bundle.is_some();
    let has_steps = RunOptions::summaries_enabled() && failed.totals.is_some() && needs_steps;
    let summarize = has_steps && !matches!(failed.finding.kind, Todo | NotRun | NotDeterministic);
    if !summarize && !failed.wants_replay && RunOptions::query().is_none() {
        return;
    }
    let _guard = RECORDING_LOCK.lock();
    // A broken invariant needs the states, from which the replay finds its cause.
    if needs_steps || RunOptions::query().is_some() || failed.finding.breach.is_some() {
        replay(test, failed, summarize);
    } else {
        replay_for_custom_report(test, failed);
    }
}

/// Takes the custom report from a replay, which knows the contents of the messages. This report
/// needs no steps and no states.
fn replay_for_custom_report(test: &Test, failed: &mut Outcome) {
    let (again, _) = replay_once(test, failed, None, StepConsumers::default());
    if again.run.stats.hash != failed.run.stats.hash {
        failed.descriptions.push(NONDETERMINISM_NOTE.to_owned());
    } else if again.failure() == failed.failure() {
        failed.trace_summary = again.trace_summary;
        failed.state_details = again.state_details;
        failed.run.notes = again.run.notes;
    }
}

pub(super) fn search_passing_run(test: &Test, passed: &mut Outcome) {
    let can_repeat =
        passed.options.config.clock == labrt::Clock::Virtual && !test.needs_subprocess();
    if RunOptions::query().is_some() && passed.failure().is_none() && can_repeat {
        let _guard = RECORDING_LOCK.lock();
        replay(&Test { trial: passed.trial.for_replay(), ..test.clone() }, passed, false);
    }
}

pub(super) fn add_custom_report(context: &Context, outcome: &mut Outcome) {
    let reporter = context.reporter().with(Option::take);
    let is_wanted = outcome.finding.kind != FailureKind::Todo && RunOptions::edits().stop.is_none();
    let (Some(reporter), Err(failure), true) = (reporter, &mut outcome.run.result, is_wanted)
    else {
        return;
    };
    let account =
        labrt::sync::peek_at(outcome.run.stats.lab_time, reporter).unwrap_or_else(|why| Account {
            lines: vec![format!("no further details: {why}")],
            ..Account::default()
        });
    // The location of a failed check says nothing about the code under test.
    failure.location.take_if(|_| outcome.finding.check.is_some());
    if let Some(breach) = account.to_violation(failure.time.as_nanos() as u64) {
        outcome.finding.breach = Some(breach);
    }
    let indent = if account.rule.is_some() { "  " } else { "" };
    if let Some(rule) = &account.rule {
        outcome.violation_lines.push(handbook::broken_sentence(rule, account.sentence));
    }
    outcome.finding.needs_linux = account.needs_linux;
    outcome.suggested_search = account.search;
    // The custom report already lists the relevant faults.
    outcome.extra_requirements.clear();
    outcome.violation_lines.extend(account.fact.iter().map(|line| format!("{indent}{line}")));
    let mut story = Story::default();
    story.end = failure.time.as_nanos() as u64;
    story.account = account.lines;
    outcome.trace_summary = Some(Arc::new(Told::of_account(story, Steps::default())));
}

fn replay(test: &Test, failed: &mut Outcome, summarize: bool) {
    let records_leaders = !Progress::explains(&failed.finding);
    let coverage = RunOptions::query().map(|query| Arc::new(Coverage::new(query.nanos())));
    for states in [
        Some(Window { records_leaders, coverage, ..state_window(failed, STATE_BUDGET_BYTES) }),
        None,
    ] {
        let (again, mut consumers) =
            replay_once(test, failed, states.clone(), StepConsumers::new(failed));
        if again.run.stats.hash != failed.run.stats.hash {
            continue;
        }
        failed.view_hint.clone_from(&again.view_hint);
        warnings::merge(&mut failed.warnings, &again.warnings);
        if again.failure() == failed.failure() {
            // Only these final states have the encoded values.
            failed.state_details.clone_from(&again.state_details);
        }
        if failed.finding.breach.is_none() && again.finding.breach.is_some() {
            // Only the replay compared the replicas. The summary must end where they diverge.
            failed.finding.breach = again.finding.breach;
            failed.finding.hints = again.finding.hints;
            failed.violation_lines = again.violation_lines;
            failed.violation_details = again.violation_details;
            return replay(test, failed, summarize);
        }
        if again.failure() == failed.failure() && failed.wants_replay {
            // The replay may have traced the first run's violation back to a different server.
            if let Some(symptom) = &failed.finding.breach
                && failed.finding.breach != again.finding.breach
            {
                failed.warnings.retain(|warning| warning.subject != Warning::subject_of(symptom));
            }
            failed.run.notes = again.run.notes;
            if again.trace_summary.is_some() {
                // This custom report has the contents of the messages.
                failed.trace_summary = again.trace_summary;
            }
            failed.finding = again.finding;
            failed.violation_lines = again.violation_lines;
            failed.violation_details = again.violation_details;
        }
        if let Some(search) = consumers.search.take() {
            failed.grep_matches =
                search::export_matches(finish_search(test, failed, search, states.as_ref()));
        }
        if summarize && (consumers.steps.is_some() || consumers.progress.is_some()) {
            failed.source_files.clone_from(&consumers.state_files);
            let mut summary = match &failed.trace_summary {
                Some(own) => {
                    Told::of_account(own.story.clone(), consumers.steps.unwrap_or_default())
                }
                None => consumers.into_summary(&failed.finding),
            };
            summary.story.place = failure_location(failed);
            // Only the test's process can read the sources, and tools show these texts.
            let texts = summary.story.steps.iter_mut().map(|step| &mut step.text);
            for text in texts.chain(&mut summary.story.place) {
                *text = with_functions(text, &[]);
            }
            failed.trace_summary = Some(Arc::new(summary));
        }
        failed.can_read_states = states.is_some();
        failed.descriptions.extend(states.is_none().then(missing_states_note));
        return;
    }
    failed.descriptions.push(NONDETERMINISM_NOTE.to_owned());
}

/// Explains why only the replay without states has matched the run. If the code bypasses the
/// simulator, as with a real thread pool, any replay may differ by chance.
fn missing_states_note() -> String {
    let note = if slips::find().of_machine.is_empty() { SIDE_EFFECT_NOTE } else { BYPASS_NOTE };
    note.to_owned()
}

/// Returns the result of a search. If it has skipped states in its time range, searches again with
/// the whole budget in that range.
fn finish_search(
    test: &Test,
    failed: &Outcome,
    search: Search,
    states: Option<&Window>,
) -> Matches {
    let mut matches = search.into_matches(true);
    let Some(window @ Window { coverage: Some(coverage), .. }) = states else {
        matches.notes.push(missing_states_note());
        return matches;
    };
    matches.notes = coverage.missed_state_notes();
    if let Some(focused) = coverage.for_focused_replay(end_nanos(failed)).map(Arc::new) {
        let window = Window { coverage: Some(Arc::clone(&focused)), ..window.clone() };
        let (again, consumers) =
            replay_once(test, failed, Some(window), StepConsumers::new(failed));
        if let Some(search) = consumers.search
            && again.run.stats.hash == failed.run.stats.hash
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

fn failure_location(failed: &Outcome) -> Option<String> {
    let is_own = matches!(failed.finding.kind, FailureKind::Panic | FailureKind::BrokenRule);
    let failure = failed.failure().filter(|_| is_own)?;
    Some(format!("in thread {} {}", failure.thread, failure_report::location(failed, failure)?))
}

fn replay_once(
    test: &Test,
    failed: &Outcome,
    state_window: Option<Window>,
    consumers: StepConsumers,
) -> (Outcome, StepConsumers) {
    let options = RunOptions { verbose: 0, bundle: None, ..failed.options.clone() };
    let consumers = Arc::new(Shared::new(consumers));
    let shared = Arc::clone(&consumers);
    let resumes_from =
        consumers.with(|it| if it.traced_threads.is_empty() { it.resumes_from() } else { 0 });
    let recorder = Box::new(move |moment: &Moment<'_>| {
        if matches!(moment.origin, Origin::Schedule) && moment.event.nanos < resumes_from {
            return;
        }
        if let Some(step) = to_step(moment) {
            shared.with(|consumers| consumers.consume(step));
        }
    });
    // A `describe` that never returns ends the process, but must not hide the failure.
    let first = Outcome { is_deferred: false, ..failed.clone() };
    let on_stuck: StuckReporter = Box::new(move |_| {
        first
            .failure()
            .into_iter()
            .for_each(|it| console::print(failure_report::full_text(&first, it)));
        json_lines::append(&first);
        failure_groups::update_final_output(&first);
        early_exit::print_final_output();
    });
    let is_brief = Progress::explains(&failed.finding) && RunOptions::query().is_none();
    let totals = failed.totals.filter(|_| is_brief);
    let truncated_bytes =
        totals.map_or(0, |totals| totals.bytes.saturating_sub(UNTRUNCATED_TAIL_BYTES));
    let replay = Replay { recorder, state_window, truncated_bytes };
    let again = run_once(test, &options, Arc::default(), Some(replay), Some(on_stuck));
    (again, consumers.with(std::mem::take))
}

#[derive(Default)]
struct StepConsumers {
    steps: Option<Steps>,
    progress: Option<Progress>,
    search: Option<Search>,
    /// The threads for which every resumption counts as a step.
    traced_threads: Vec<u64>,
    /// The files whose locks guard the states.
    state_files: Vec<String>,
    sources: SourceFiles,
    /// Whether `progress` is about operations that are too slow.
    measures_speed: bool,
    /// Outside the course, the sizes of saved state and snapshots are meaningless.
    hides_save_sizes: bool,
}

impl StepConsumers {
    fn new(failed: &Outcome) -> Self {
        let is_long = failed.totals.is_some_and(|totals| totals.rpcs > MAX_STORED_RPCS);
        let is_counted = is_long || Progress::explains(&failed.finding);
        // A bundle lists all steps.
        let has_bundle = failed.options.bundle.is_some();
        let has_steps = !is_long && (!is_counted || has_bundle);
        let query = RunOptions::query().cloned();
        let has_summary = query.is_none() || has_bundle;
        let progress = (has_summary && is_counted)
            .then(|| Progress::until(end_nanos(failed), &failed.finding));
        StepConsumers {
            search: query
                .map(|it| Search::new(it, end_nanos(failed), |text| with_functions(text, &[]))),
            steps: (has_summary && has_steps)
                .then(|| Steps::until(end_nanos(failed)).with_details(has_bundle)),
            traced_threads: if is_counted { Vec::new() } else { failed.finding.threads.clone() },
            state_files: Vec::new(),
            sources: SourceFiles::default(),
            measures_speed: progress.as_ref().is_some_and(Progress::is_about_speed),
            progress,
            hides_save_sizes: failed.is_outside_course,
        }
    }

    /// Returns the time from which `progress` needs the resumptions of all threads.
    fn resumes_from(&self) -> u64 {
        self.progress.as_ref().map_or(u64::MAX, Progress::resumes_from)
    }

    fn consume(&mut self, mut step: Step<'_>) {
        let is_wanted = match step.what {
            What::Closed => false,
            What::Resume { .. } => {
                self.traced_threads.contains(&step.thread) && self.sources.is_user_code(&step)
            }
            What::Fault(Fault::Stall { .. }) => self.sources.is_user_code(&step),
            _ => true,
        };
        let is_counted = matches!(step.what, What::Resume { .. } | What::Closed)
            && step.t >= self.resumes_from();
        if !is_wanted && !is_counted {
            return;
        }
        if let (What::State { .. }, Some(site)) = (step.what, step.site) {
            let file = printing::with_slashes(site.file);
            if !self.state_files.iter().any(|known| *known == file) {
                self.state_files.push(file.into_owned());
            }
        }
        if let Some(steps) = self.steps.as_mut().filter(|_| is_wanted) {
            steps.take(&step);
        }
        if let Some(search) = self.search.as_mut().filter(|_| is_wanted) {
            search.take(&step);
        }
        if let Some(progress) = &mut self.progress {
            use What::{Alive, Closed, Resume, Spawn, Timer, Wrote};
            if matches!(
                step.what,
                Alive { .. } | Closed | Resume { .. } | Spawn { .. } | Timer | Wrote
            ) && !self.sources.is_under_test(&step)
            {
                if matches!(step.what, Timer | Wrote) && !self.measures_speed {
                    return;
                }
                step.site = None;
            }
            if matches!(step.what, What::Call { .. }) && !self.sources.is_user_code(&step) {
                step.site = None;
            }
            if !(self.hides_save_sizes && matches!(step.what, What::Save { .. })) {
                progress.take(&step);
            }
        }
    }

    fn into_summary(self, finding: &Finding) -> Told {
        let steps = self.steps.unwrap_or_default();
        match self.progress {
            Some(progress) => Told::of_stretch(progress, steps),
            None => Told::new(steps, finding),
        }
    }
}
