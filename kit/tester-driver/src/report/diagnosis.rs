//! Decides which sentence and which source lines stand for a failure.

use std::path::Path;

use labrt::{Backtrace, Failure};
use record::{Diagnosis, FailureKind, Finding};

use crate::report::difference;
use crate::report::function_names::with_functions;
use crate::report::order::{self, SortKey};
use crate::report::outcome::FailedRun;
use tester_core::VIEW_CAVEAT;
use tester_core::replay::steps::is_under_test;
use tester_core::run::options::RunOptions;

/// A message with a long value keeps this many characters at each end.
pub(super) const HEAD_TAIL_CHARS: usize = 200;

/// Returns the diagnosis. A replay can improve it, for example by naming a request's sender.
pub(crate) fn diagnose(failed: &FailedRun) -> Diagnosis {
    let finding = &failed.finding;
    let violation_lines = failed.violation_lines();
    let sentence = match finding.kind {
        FailureKind::Todo => finding.waiting.first(),
        _ => {
            let violation = violation_lines.first().or(failed.details.broken_rule.as_ref());
            violation.or(stuck_client(failed).first())
        }
    };
    let line = sentence.unwrap_or(&failed.failure.message).lines().next().unwrap_or_default();
    let line = printing::without_middle(line.trim_end_matches(':'), HEAD_TAIL_CHARS);
    let mut diagnosis = Diagnosis::default();
    diagnosis.sentence = with_functions(&line, &[]);
    for place in places(failed) {
        // An absolute path leads into a library, such as std.
        let is_own = is_under_test(&place) && !Path::new(&place).has_root();
        let place = with_functions(&place, &[]);
        if (is_own || finding.kind == FailureKind::Todo) && !diagnosis.places.contains(&place) {
            diagnosis.places.push(place);
        }
    }
    diagnosis.sort_key = SortKey::new(failed).to_numbers();
    diagnosis.scope = order::scope(failed);
    diagnosis.suggests_search = suggests_search(failed);
    diagnosis
}

/// Returns whether a test of a lab that has a search has found a violation of safety.
pub(super) fn suggests_search(failed: &FailedRun) -> bool {
    let is_safety =
        order::rank_and_label(failed.finding.kind).0 == 0 && !failed.finding.checks_timing;
    is_safety
        && !failed.is_due_to_stale_view()
        && failed.run.traits.suggests_search
        && failed.run.test.is_lab_test()
}

/// Returns the headline, and a warning if a wrong state view could also cause the failure.
pub(super) fn headline_with_caveat(failed: &FailedRun) -> String {
    let headline = diagnose(failed).headline();
    if failed.relies_on_view() { format!("{headline}\n{VIEW_CAVEAT}") } else { headline }
}

/// Returns the finding with its diagnosis, as the tools read it.
pub(super) fn stored_finding(failed: &FailedRun) -> Finding {
    let mut finding = failed.finding.clone();
    // The many trials of `lab explain` have no report, and must not parse the sources.
    if RunOptions::edits().stop.is_none() {
        finding.diagnosis = Some(diagnose(failed));
    }
    finding
}

/// Returns the sentence about a stuck client, if the time limit is only its consequence.
pub(super) fn stuck_client(failed: &FailedRun) -> &[String] {
    if let Some(summary) = &failed.explanation.summary
        && let Some(stretch) = &summary.story.stretch
        && failed.finding.kind == FailureKind::TimeLimit
        && summary.has_stuck_client
    {
        return &stretch.chain;
    }
    &[]
}

/// Returns the lines that stand for a failure, also those outside the code under test.
pub(crate) fn places(failed: &FailedRun) -> Vec<String> {
    let FailedRun { failure, finding, details, .. } = failed;
    let mut places = match (finding.kind, &finding.breach) {
        // If a child process hit the `todo!`, the finding has its location.
        (FailureKind::Todo, _) => {
            return Vec::from_iter(finding.check.clone().or(source_line(failure)));
        }
        // The line that reveals a difference is correct if the other replica has lost the field.
        (_, Some(breach)) if breach.diverged && breach.is_symptom => return Vec::new(),
        (_, Some(_)) if failed.stale_view().is_some() => return Vec::new(),
        (_, Some(breach)) => {
            return Vec::from_iter(
                breach.place.as_ref().and_then(|it| difference::place(failed, it)),
            );
        }
        // A custom report's first sentence names its own line. A later panic may be a second bug.
        (FailureKind::Panic, _) if !details.facts.is_empty() => return Vec::new(),
        (FailureKind::Deadlock | FailureKind::OutlivesKill, _) => finding.places.clone(),
        (FailureKind::Stuck, _) => {
            Vec::from_iter(details.backtraces.first().and_then(Backtrace::line_under_test))
        }
        _ => Vec::from_iter(source_line(failure)),
    };
    places.extend_from_slice(&details.callers);
    places
}

/// Returns the location of a failure without its column.
pub(super) fn source_line(failure: &Failure) -> Option<String> {
    let location = failure.location.as_deref()?;
    let line = location.rsplit_once(':').filter(|(line, _)| line.contains(".rs:"));
    Some(line.map_or(location, |(line, _column)| line).to_owned())
}
