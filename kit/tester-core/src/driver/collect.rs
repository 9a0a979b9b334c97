//! Collects the outcome of a run that has ended.

use labrt::time::Duration;
use labrt::{Cause, Clock, Failure, Run};
use record::{FailureKind, Finding};

use crate::driver::{programs, trace_summary};
use crate::faults::fault_log;
use crate::report::outcome::Outcome;
use crate::report::{logging, warnings};
use crate::rules::wording::StepDetails;
use crate::run::context::Context;
use crate::run::options::RunOptions;
use crate::run::overrides::EarlyEnd;
use crate::run::sampler::StateForm;
use crate::run::test_name::TestName;
use crate::run::{findings, post_run};

/// Runs the post-run checks and collects the outcome of the run.
pub(super) fn collect_outcome(
    context: &Context,
    test: TestName,
    options: RunOptions,
    mut run: Run<()>,
    cause: &Cause,
    is_replay: bool,
) -> Outcome {
    programs::restore_dirs();
    let is_real = options.config.clock == Clock::Real;
    let keeps_files = options.bundle.is_some() && (is_replay || is_real);
    let mut finding = settle_result(context, &mut run, cause);
    let mut inconclusive_checks = 0;
    // A leak must not hide a linearizability violation.
    let has_leaked = finding.as_ref().is_some_and(|it| it.kind == FailureKind::OutlivesKill);
    // A trace summary needs only the steps, and checking a history can be slow.
    if (run.result.is_ok() || has_leaked) && (keeps_files || !is_replay) {
        let check_finding;
        (inconclusive_checks, check_finding) =
            post_run::run_all(context.take_checks(), &mut run, |line| context.print(line));
        finding = check_finding.or(finding);
    }
    let mut finding = finding.unwrap_or_default();
    let (violation_lines, violation_details) = cite_rules(context, &mut finding);
    locate_failure(context, &mut run, &finding);
    let failed = run.result.is_err();
    let waits = sort_notes(context, &mut run, &finding, is_replay);
    let end = (options.config.clock == Clock::Virtual).then_some(run.stats.lab_time);
    let [state_details, descriptions] =
        if failed { describe_servers(context, end) } else { Default::default() };
    let attachments =
        take_attachments(context, keeps_files && (failed || RunOptions::bundles_passing_runs()));
    let swept = if failed {
        context.incidents().with(|all| fault_log::injection_lines(all))
    } else {
        Vec::new()
    };
    let view_hint = note_missing_view(context, &mut finding, failed);
    // A leak and a `todo!` are not the consequences of a broken rule.
    let is_consequence = !matches!(finding.kind, FailureKind::OutlivesKill | FailureKind::Todo);
    let mut outcome = Outcome {
        test,
        options,
        finding,
        violation_lines,
        violation_details,
        broken_rule: context.broken_rule().filter(|_| is_consequence),
        view_hint,
        supports_lab_search: context.suggests_search(),
        is_outside_course: context.is_outside_course(),
        is_in_extra_lab: context.is_in_extra_lab(),
        totals: context.totals(),
        ops: context.ops(),
        fault_count: context.incidents().with(|all| fault_log::count_faults(all)),
        inconclusive_checks,
        warnings: context.warnings(),
        log_side_effect: context.log_side_effect(),
        extra_requirements: context.requirements().into_iter().map(str::to_owned).collect(),
        duplicate_note: None,
        is_deferred: false,
        scenario: None,
        is_scripted: false,
        coverage: context.coverage().get(),
        trial: context.trial().with(std::mem::take),
        injected_faults: swept,
        wants_replay: failed && context.wants_replay(),
        body_time: context.body_time(),
        passed_line: context.passed_line(context.body_time().unwrap_or(run.stats.lab_time)),
        descriptions,
        state_details,
        trace_summary: None,
        grep_matches: Vec::new(),
        suggested_search: None,
        source_files: Vec::new(),
        can_read_states: false,
        restart_sizes: context.restart_sizes().get(),
        twin: None,
        attachments,
        log: logging::take_lines(),
        run,
    };
    trace_summary::add_custom_report(context, &mut outcome);
    add_hints(context, &mut outcome.finding, waits);
    outcome
}

/// Sets the result of a run to its earliest failure, and returns that failure's finding.
fn settle_result(context: &Context, run: &mut Run<()>, cause: &Cause) -> Option<Finding> {
    if findings::downcast::<EarlyEnd>(cause).is_some() {
        (run.result, run.notes, run.backtraces) = (Ok(()), Vec::new(), Vec::new());
    }
    let in_run = run.result.clone().err().map(|failure| {
        let finding = findings::from_cause(&failure, cause);
        (failure, finding)
    });
    let (failure, finding) = earlier_failure(context.failure(), in_run).unzip();
    run.result = failure.map_or(Ok(()), Err);
    if RunOptions::edits().is_stuck_without_peers(context) {
        run.result = Ok(());
    }
    finding
}

/// Adds the causes and the rules to a finding. Returns the report's lines about a broken rule.
fn cite_rules(context: &Context, finding: &mut Finding) -> (Vec<String>, StepDetails) {
    finding.causes = context.causes();
    // A leak report already cites its own rule.
    if finding.kind != FailureKind::OutlivesKill {
        finding.rules = context.cited_rules();
    }
    let (breach, lines) = context.checks().violation().unzip();
    finding.breach = breach;
    lines.unwrap_or_default()
}

/// Replaces or removes a failure's source line if it would not help the user.
fn locate_failure(context: &Context, run: &mut Run<()>, finding: &Finding) {
    if let (Err(failure), FailureKind::BrokenRule) = (&mut run.result, finding.kind) {
        // The panic's own location is inside the tester.
        failure.location.clone_from(&finding.check);
    }
    if let Err(failure) = &mut run.result
        && context.is_outside_course()
        && finding.kind != FailureKind::Panic
    {
        failure.location.take_if(|place| labrt::is_framework(place));
    }
}

/// Turns the simulator's notes into warnings if the run has passed. Otherwise returns the notes
/// that are only hints.
fn sort_notes(
    context: &Context,
    run: &mut Run<()>,
    finding: &Finding,
    is_replay: bool,
) -> Vec<String> {
    let failed = run.result.is_err();
    warnings::warn_of_missed_states(context, failed || is_replay);
    let mut waits = Vec::new();
    if failed {
        // The simulator's notes describe blocked or spinning threads, which may be harmless. For a
        // stuck run, however, the note locates the failure.
        if finding.kind != FailureKind::Stuck {
            waits = std::mem::take(&mut run.notes);
        }
        run.notes.splice(..0, context.take_explanations());
    } else if !is_replay {
        run.notes.iter().for_each(|note| context.warn(note));
        // Only a user who chose the seed expects a specific run.
        if let Some(line) = context.log_side_effect().filter(|_| RunOptions::has_chosen_seed()) {
            context.warn(&line);
        }
    }
    waits
}

/// Returns the detailed and the short descriptions of the final state.
fn describe_servers(context: &Context, end: Option<Duration>) -> [Vec<String>; 2] {
    let (detailed, short): (Vec<_>, _) =
        context.descriptions(end).into_iter().partition(|it| it.is_detail);
    [detailed, short].map(|all| all.into_iter().map(|it| it.text).collect())
}

/// Removes the attachments from the context, and builds them if a bundle needs them.
fn take_attachments(context: &Context, is_needed: bool) -> Vec<(String, Vec<u8>)> {
    let attachments = context.take_attachments();
    if !is_needed {
        return Vec::new();
    }
    let files = attachments.into_iter().map(|(name, contents)| (name, contents()));
    files.filter(|(_, contents)| !contents.is_empty()).collect()
}

/// Records whether the servers lack a view. Returns the advice to write one, if that would help.
fn note_missing_view(context: &Context, finding: &mut Finding, failed: bool) -> Option<String> {
    let view_hint = context
        .checks()
        .view_hint()
        .filter(|_| context.sampler().first_panic(StateForm::View).is_none());
    finding.lacks_view = failed && view_hint.is_some();
    // State views reveal wrong steps, not missing ones.
    view_hint.filter(|_| !story::Progress::explains(finding))
}

/// Adds the hints of the test, and those of the simulator, to the hints of the failed check.
fn add_hints(context: &Context, finding: &mut Finding, waits: Vec<String>) {
    if finding.kind == FailureKind::OutlivesKill {
        return;
    }
    // An invariant violation is more informative than a list of possible causes.
    if finding.breach.is_some() {
        finding.hints.clear();
    } else if matches!(finding.kind, FailureKind::NoProgress | FailureKind::TimeLimit) {
        finding.hints.extend(context.stuck_hint());
    }
    // A report shows few hints, and the test's older ones must not displace a blocked lock.
    let mut test_hints = context.hints().into_iter();
    finding.hints.extend(test_hints.next());
    if finding.kind.may_be_due_to_waits() {
        finding.hints.extend(waits);
    }
    finding.hints.extend(test_hints);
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
