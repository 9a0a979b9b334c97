//! Collects the outcome of a run that has ended.

use std::sync::Arc;

use labrt::output::Printer;
use labrt::{Cause, Clock, Failure};
use record::story::Story;
use record::{FailureKind, Finding};
use story::{Steps, TraceSummary};

use crate::driver::programs;
use crate::driver::single_run::{StuckReporter, Test};
use crate::driver::suite;
use crate::program::invocation::invocation;
use crate::report::outcome::{Counts, Details, Explanation, FailedRun, Outcome, PassedRun, Run};
use crate::report::{first_mistakes, logging, script_file, warnings};
use tester_core::run::context::Context;
use tester_core::run::context::report_input::{Remarks, TestTraits};
use tester_core::run::custom_report::CustomReport;
use tester_core::run::locks::Shared;
use tester_core::run::options::RunOptions;
use tester_core::run::overrides::EarlyEnd;
use tester_core::run::printed::PrintBuffer;
use tester_core::run::sampler::StateForm;
use tester_core::run::{console, findings, handbook, post_run};
use tester_core::{count_faults, injection_lines};

/// Reads a run's context after its end. The watchdog has a clone, in case the run gets stuck.
#[derive(Clone)]
pub(super) struct Collector {
    pub(super) test: Test,
    pub(super) options: RunOptions,
    pub(super) context: Context,
    pub(super) is_replay: bool,
    pub(super) printed: Arc<Shared<PrintBuffer>>,
}

impl Collector {
    /// Returns the receiver of the run's printed lines, unless these must appear at once.
    pub(super) fn printer(&self) -> Option<Printer> {
        let buffer = Arc::clone(&self.printed);
        let printer: Printer = Arc::new(move |site, text| buffer.with(|it| it.add(site, text)));
        (!self.is_replay && !invocation().is_uncaptured).then_some(printer)
    }

    /// Returns the callback through which the watchdog reports a run that cannot finish.
    pub(super) fn on_stuck(&self, report: StuckReporter) -> labrt::OnStuck {
        let collector = self.clone();
        let stuck = Cause::Own(Arc::new(Finding::new(FailureKind::Stuck)));
        Box::new(move |ended| report(collector.collect(ended, &stuck)))
    }

    /// Runs the post-run checks, and returns the outcome of the run.
    pub(super) fn collect(&self, mut ended: labrt::Run<()>, cause: &Cause) -> Outcome {
        programs::restore_dirs();
        if findings::downcast::<EarlyEnd>(cause).is_some() {
            (ended.result, ended.notes, ended.backtraces) = (Ok(()), Vec::new(), Vec::new());
        }
        let mut failure = self.first_failure(&ended, cause);
        let mut inconclusive_checks = 0;
        // A leak must not hide a linearizability violation.
        let needs_checks =
            failure.as_ref().is_none_or(|(_, finding)| finding.kind == FailureKind::OutlivesKill);
        // A trace summary needs only the steps, and checking a history can be slow.
        if needs_checks && (self.keeps_files() || !self.is_replay) {
            let found;
            (inconclusive_checks, found) = post_run::run_all(&self.context, &mut ended.stats);
            failure = found.or(failure);
        }
        warnings::warn_of_missed_states(&self.context);
        // A failure report names spent budgets itself.
        if failure.is_none()
            && !self.is_replay
            && self.context.state().servers.sampler.any_budget_spent()
            && suite::with(|suite| suite.warnings.is_new("spent budgets"))
        {
            console::print("note: to save time, long runs have their views checked only in part\n");
        }
        let outcome = match failure {
            None => Outcome::Passed(self.passed(ended, inconclusive_checks)),
            Some(failure) => Outcome::Failed(self.failed(ended, failure, inconclusive_checks)),
        };
        self.context.state().servers.values.clear();
        outcome
    }

    fn first_failure(&self, ended: &labrt::Run<()>, cause: &Cause) -> Option<(Failure, Finding)> {
        let in_run = ended.result.as_ref().err();
        let in_run = in_run.map(|failure| (failure.clone(), findings::from_cause(failure, cause)));
        earlier_failure(self.context.state().failure(), in_run)
            .filter(|_| !RunOptions::edits().is_stuck_without_peers(&self.context))
    }

    /// Returns whether a bundle takes its files from this run.
    fn keeps_files(&self) -> bool {
        self.options.bundle.is_some()
            && (self.is_replay || self.options.config.clock == Clock::Real)
    }

    fn passed(&self, ended: labrt::Run<()>, inconclusive_checks: u64) -> PassedRun {
        let context = &self.context;
        if !self.is_replay {
            ended.notes.iter().for_each(|note| context.warn(note));
            // Only a user who chose the seed expects a specific run.
            if let Some(line) =
                context.state().log_side_effect().filter(|_| RunOptions::has_chosen_seed())
            {
                context.warn(&line);
            }
        }
        let has_bundle = RunOptions::bundles_passing_runs();
        let run = self.run(ended.stats, ended.events, inconclusive_checks, has_bundle);
        let line = context.state().passed_line(run.counts.time);
        let hints = context.report().remarks().hints;
        PassedRun { run, line, notes: ended.notes, hints, matches: Vec::new() }
    }

    fn failed(
        &self,
        ended: labrt::Run<()>,
        (mut failure, mut finding): (Failure, Finding),
        inconclusive_checks: u64,
    ) -> FailedRun {
        use FailureKind::{OutlivesKill, Stuck, Todo};
        let context = &self.context;
        let labrt::Run { stats, events, callers, backtraces, notes, .. } = ended;
        let end = (self.options.config.clock == Clock::Virtual).then_some(stats.lab_time);
        // A description may write debug lines, so it comes before `run`, which reads them.
        let (states, mut descriptions) = context.state().descriptions(end);
        let mut run = self.run(stats, events, inconclusive_checks, true);
        finding.breach = run.violation.as_ref().map(|verdict| verdict.breach.clone());
        finding.lacks_view = run.missing_view.is_some();
        locate_failure(&mut failure, &finding, &run.traits);
        let account = context.report().custom_report(finding.kind, run.stats.lab_time);
        if let Some(account) = &account {
            account.amend(&mut failure, &mut finding);
            // The custom report already lists the relevant faults.
            run.traits.requirements.clear();
        }
        // The simulator's notes describe blocked or spinning threads, which may be harmless. For a
        // stuck run, however, the note locates the failure.
        let (notes, waits) = if finding.kind == Stuck { (notes, vec![]) } else { (vec![], notes) };
        // Not earlier, because the custom reporter may add hints.
        let remarks = context.report().remarks();
        self.add_causes(&mut finding, &remarks, waits);
        let script = context.state().written_script.get();
        let written = script_file::save_and_describe(&script, &run.test, &mut descriptions);
        // A leak and a `todo!` are not the consequences of a broken rule.
        let is_consequence = !matches!(finding.kind, OutlivesKill | Todo);
        let mut details = Details {
            callers,
            backtraces,
            facts: account.as_ref().map_or_default(first_lines),
            broken_rule: remarks.broken_rule.filter(|_| is_consequence),
            notes: [remarks.explanations, notes].concat(),
            injected_faults: context.state().incidents().with(|all| injection_lines(all)),
            states,
            descriptions,
            suggested_search: account.as_ref().and_then(|account| account.search.clone()),
            wants_replay: remarks.wants_replay,
            wants_backtraces: false,
            scenario: written.or(self.test.scenario()),
            twin: self.test.twin.clone(),
        };
        first_mistakes::explain_constructor(remarks.constructor, &failure, &finding, &mut details);
        first_mistakes::explain_silence(&run, &mut finding, &mut details);
        let summary = account.map(|account| custom_summary(account, &failure));
        let explanation = Explanation { summary, ..Explanation::default() };
        FailedRun { run, failure, finding, details, explanation }
    }

    /// Adds the rules, the causes and the hints that may explain a failure.
    fn add_causes(&self, finding: &mut Finding, remarks: &Remarks, waits: Vec<String>) {
        finding.causes.clone_from(&remarks.causes);
        // A leak report has its own rule and hints.
        if finding.kind != FailureKind::OutlivesKill {
            finding.rules = self.context.state().cited_rules();
            add_hints(finding, remarks, waits);
        }
        if self.test.uses_real_files() && finding.kind != FailureKind::Todo {
            finding.shared_static = lints::changing_static();
        }
    }

    /// Collects what every run has. `has_bundle` is whether `LAB_BUNDLE` would keep this run.
    fn run(
        &self,
        stats: labrt::Stats,
        events: Vec<labrt::trace::Event>,
        inconclusive_checks: u64,
        has_bundle: bool,
    ) -> Run {
        let context = &self.context;
        let view_panics = context.state().servers.sampler.first_panic(StateForm::View).is_some();
        Run {
            test: self.test.name.clone(),
            traits: TestTraits {
                is_scripted: self.test.is_scripted(),
                ..context.report().traits()
            },
            options: self.options.clone(),
            trial: context.cases().trial.with(std::mem::take),
            counts: Counts {
                totals: context.state().totals(),
                ops: context.progress().ops(),
                unseen_work: context.progress().unseen_work(),
                faults: context.state().incidents().with(|all| count_faults(all)),
                inconclusive_checks,
                coverage: context.state().coverage().get(),
                time: context.state().body_time.get().unwrap_or(stats.lab_time),
            },
            stats,
            events,
            violation: context.state().checks().violation(),
            missing_view: context.state().checks().missing_view().filter(|_| !view_panics),
            compared: context.state().checks().compared(),
            restart_sizes: context.state().servers.restart_sizes.get(),
            attachments: context.report().take_attachments(has_bundle && self.keeps_files()),
            warnings: context.state().warnings.get(),
            log_side_effect: context.state().log_side_effect(),
            log: logging::pending_lines(),
            printed: self.printed.with(PrintBuffer::printed),
        }
    }
}

/// Replaces or removes a failure's source line if it would not help the user.
fn locate_failure(failure: &mut Failure, finding: &Finding, traits: &TestTraits) {
    if finding.kind == FailureKind::BrokenRule {
        // The panic's own location is inside the tester.
        failure.location.clone_from(&finding.check);
    }
    if traits.is_outside_course && finding.kind != FailureKind::Panic {
        failure.location.take_if(|place| labrt::is_framework(place));
    }
}

/// Adds the hints of the test, and those of the simulator, to the hints of the failed check.
fn add_hints(finding: &mut Finding, remarks: &Remarks, waits: Vec<String>) {
    // An invariant violation is more informative than a list of possible causes.
    if finding.breach.is_some() {
        finding.hints.clear();
    } else if matches!(finding.kind, FailureKind::NoProgress | FailureKind::TimeLimit) {
        finding.hints.extend(remarks.stuck_hint.clone());
    }
    // A report shows few hints, and the test's older ones must not displace a blocked lock.
    let mut test_hints = remarks.hints.iter().cloned();
    finding.hints.extend(test_hints.next());
    if finding.kind.may_be_due_to_waits() {
        finding.hints.extend(waits);
    }
    finding.hints.extend(test_hints);
}

/// Returns the lines with which a custom report begins: the broken rule, and its evidence.
fn first_lines(account: &CustomReport) -> Vec<String> {
    let Some(rule) = &account.rule else { return account.fact.clone() };
    let facts = account.fact.iter().map(|line| format!("  {line}"));
    [handbook::broken_sentence(rule, account.sentence)].into_iter().chain(facts).collect()
}

fn custom_summary(account: CustomReport, failure: &Failure) -> Arc<TraceSummary> {
    let mut story = Story::default();
    story.end = failure.time.as_nanos() as u64;
    story.account = account.lines;
    if !account.waits.is_empty() {
        story.stretch.get_or_insert_default().waits = account.waits;
    }
    Arc::new(TraceSummary::of_account(story, Steps::default()))
}

fn earlier_failure<T>(
    one: Option<(Failure, T)>,
    other: Option<(Failure, T)>,
) -> Option<(Failure, T)> {
    match (one, other) {
        (Some(one), Some(other)) if other.0.time < one.0.time => Some(other),
        (one, other) => one.or(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrt::time::Duration;

    #[test]
    fn earliest_failure_wins() {
        let failure = |message: &str, seconds| Failure {
            message: message.to_owned(),
            location: None,
            thread: "main".to_owned(),
            time: Duration::from_secs(seconds),
        };
        let (one, two) = ((failure("one", 1), ()), (failure("two", 2), ()));
        assert_eq!(earlier_failure(Some(two.clone()), Some(one.clone())), Some(one.clone()));
        assert_eq!(earlier_failure(Some(one.clone()), Some(two)), Some(one.clone()));
        assert_eq!(earlier_failure(None, Some(one.clone())), Some(one));
        assert_eq!(earlier_failure::<()>(None, None), None);
    }
}
