//! Decides which sentence and which source lines stand for a failure, and which failure comes first.

use std::path::Path;

use labrt::{Backtrace, Clock, Failure};
use record::{Diagnosis, FailureKind, Finding, Scope, name};

use crate::report::function_names::with_functions;
use crate::report::outcome::Outcome;
use crate::report::parts::needed_part;
use crate::rules::VIEW_CAVEAT;
use crate::run::options::RunOptions;
use crate::run::steps::is_under_test;

/// A message with a long value keeps this many characters at each end.
pub(super) const HEAD_TAIL_CHARS: usize = 200;

/// A run with no more calls is as easy to read as a scenario. `init_query_5A` has two.
const MAX_SHORT_RUN_RPCS: u64 = 20;

/// Returns the diagnosis. A replay can improve it, for example by naming a request's sender.
pub(crate) fn diagnose(outcome: &Outcome, failure: &Failure) -> Diagnosis {
    let finding = &outcome.finding;
    let sentence = match finding.kind {
        FailureKind::Todo => finding.waiting.first(),
        _ => {
            let violation = outcome.violation_lines.first().or(outcome.broken_rule.as_ref());
            violation.or(stuck_client(outcome).first())
        }
    };
    let line = sentence.unwrap_or(&failure.message).lines().next().unwrap_or_default();
    let line = printing::without_middle(line.trim_end_matches(':'), HEAD_TAIL_CHARS);
    let mut diagnosis = Diagnosis::default();
    diagnosis.sentence = with_functions(&line, &[]);
    for place in places(outcome, failure) {
        // An absolute path leads into a library, such as std.
        let is_own = is_under_test(&place) && !Path::new(&place).has_root();
        let place = with_functions(&place, &[]);
        if (is_own || finding.kind == FailureKind::Todo) && !diagnosis.places.contains(&place) {
            diagnosis.places.push(place);
        }
    }
    diagnosis.sort_key = sort_key(outcome);
    diagnosis.scope = scope(outcome);
    diagnosis.suggests_search = suggests_search(outcome);
    diagnosis.is_duplicate = outcome.duplicate_note.is_some();
    diagnosis
}

/// Returns whether a test of a lab that has a search has found a violation of safety.
pub(super) fn suggests_search(outcome: &Outcome) -> bool {
    let is_safety = rank_and_label(outcome.finding.kind).0 == 0;
    is_safety && outcome.supports_lab_search && outcome.test.is_lab_test()
}

/// Returns the headline, and a warning if a wrong state view could also cause the failure.
pub(super) fn headline_with_caveat(outcome: &Outcome, failure: &Failure) -> String {
    let headline = diagnose(outcome, failure).headline();
    if outcome.relies_on_view() { format!("{headline}\n{VIEW_CAVEAT}") } else { headline }
}

/// Returns the finding with its diagnosis, as the tools read it.
pub(super) fn stored_finding(outcome: &Outcome, failure: &Failure) -> Finding {
    let mut finding = outcome.finding.clone();
    // The many trials of `lab explain` have no report, and must not parse the sources.
    if RunOptions::edits().stop.is_none() {
        finding.diagnosis = Some(diagnose(outcome, failure));
    }
    finding
}

/// Returns the sentences about a stuck client, if the time limit is only its consequence.
pub(super) fn stuck_client(outcome: &Outcome) -> &[String] {
    if let Some(summary) = &outcome.trace_summary
        && let Some(stretch) = &summary.story.stretch
        && outcome.finding.kind == FailureKind::TimeLimit
        && !summary.stuck_client().is_empty()
    {
        return &stretch.chain;
    }
    &[]
}

/// Returns the lines that stand for a failure, also those outside the code under test.
pub(crate) fn places(outcome: &Outcome, failure: &Failure) -> Vec<String> {
    let Outcome { finding, run, .. } = outcome;
    let mut places = match (finding.kind, &finding.breach) {
        // If a child process hit the `todo!`, the finding has its location.
        (FailureKind::Todo, _) => {
            return Vec::from_iter(finding.check.clone().or(source_line(failure)));
        }
        (_, Some(breach)) => return Vec::from_iter(breach.place.clone()),
        (FailureKind::Deadlock | FailureKind::OutlivesKill, _) => finding.places.clone(),
        (FailureKind::Stuck, _) => {
            Vec::from_iter(run.backtraces.first().and_then(Backtrace::line_under_test))
        }
        _ => Vec::from_iter(source_line(failure)),
    };
    places.extend_from_slice(&run.callers);
    places
}

/// Returns the location of a failure without its column.
pub(super) fn source_line(failure: &Failure) -> Option<String> {
    let location = failure.location.as_deref()?;
    let line = location.rsplit_once(':').filter(|(line, _)| line.contains(".rs:"));
    Some(line.map_or(location, |(line, _column)| line).to_owned())
}

/// Puts safety first, and then the run that is easiest to understand.
pub(super) fn sort_key(outcome: &Outcome) -> Vec<u64> {
    let has_faults = outcome.fault_count > 0 || outcome.coverage.faults.values().any(|&has| has);
    vec![
        u64::from(outcome.options.config.clock == Clock::Real),
        rank_and_label(outcome.finding.kind).0,
        u64::from(!outcome.test.is_course_test()),
        u64::from(name::tag(&outcome.test.path) == Some(name::TORTURE)),
        u64::from(has_faults),
        outcome.run.stats.peak_threads as u64,
        outcome.totals.map_or(0, |totals| totals.rpcs),
    ]
}

/// Returns what decides between a small run and a long one. A failure without a scope keeps its
/// place: a small case says no more about a `todo!`, a cost or a leak than any other test.
pub(super) fn scope(outcome: &Outcome) -> Option<Scope> {
    use FailureKind::{OutlivesKill, Todo, TooCostly, TooManyThreads};
    let kind = outcome.finding.kind;
    let is_short = outcome.totals.is_some_and(|totals| totals.rpcs <= MAX_SHORT_RUN_RPCS);
    if matches!(kind, Todo | TooCostly | TooManyThreads | OutlivesKill)
        || is_short && !outcome.is_scripted
    {
        return None;
    }
    Some(Scope {
        is_small: outcome.is_scripted,
        part: needed_part(&outcome.test),
        is_about_safety: !kind.may_be_due_to_waits(),
    })
}

/// Returns the rank of a kind in the list of causes, and its name there.
pub(super) fn rank_and_label(kind: FailureKind) -> (u64, &'static str) {
    match kind {
        FailureKind::Panic => (1, "panic"),
        _ if !kind.may_be_due_to_waits() => (0, "safety"),
        FailureKind::Deadlock | FailureKind::Stuck => (2, "stuck"),
        FailureKind::Todo => (3, "to do"),
        FailureKind::NoEffect => (4, "no effect"),
        FailureKind::NoProgress | FailureKind::TimeLimit => (5, "no progress"),
        FailureKind::TooCostly | FailureKind::TooManyThreads => (6, "cost"),
        FailureKind::OutlivesKill => (7, "leak"),
        _ => (4, "failed check"),
    }
}
