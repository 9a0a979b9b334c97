//! Writes the first difference of a [comparison](tester_core::rules::comparison), and the source lines
//! that may have caused a difference or a violation.

use record::FailureKind;

use crate::program::invocation::invocation;
use crate::report::candidates::{self, Candidate, search};
use crate::report::layout::{Layout, Style};
use crate::report::outcome::{FailedRun, STALE_VIEW_ADVICE};
use tester_core::rules::comparison::{Compared, Difference};

/// Returns the first difference, unless the verdict is about the same step.
pub(super) fn shown(failed: &FailedRun) -> Option<&Difference> {
    let first = failed.run.compared.first.as_ref()?;
    let step = (first.server as u64, first.time.as_nanos() as u64);
    let is_reported =
        failed.finding.breach.as_ref().is_some_and(|it| (it.server, it.nanos) == step);
    (!is_reported && failed.stale_view().is_none()).then_some(first)
}

pub(super) fn write(text: &mut Layout, failed: &FailedRun) {
    let Some((first, reference)) = shown(failed).zip(failed.run.compared.reference.as_ref()) else {
        return;
    };
    let heading = format!("the first difference from {reference}, which may be harmless:");
    text.push_indented(Style::Strong, &heading);
    let mut lines = first.lines();
    lines.extend(search(first.candidates()).iter().map(Candidate::text));
    lines.extend(first.is_view_stale.then(|| format!("hint: {STALE_VIEW_ADVICE}")));
    for line in lines {
        text.push_indented(Style::Plain, &format!("  {line}"));
    }
}

/// Writes the candidates for the step that has broken a rule, unless an earlier step has its own.
pub(super) fn write_candidates(text: &mut Layout, failed: &FailedRun) {
    let has_earlier = shown(failed).is_some_and(|first| !search(first.candidates()).is_empty());
    if !has_earlier && failed.stale_view().is_none() {
        let lines = Vec::from_iter(of_violation(failed).iter().map(Candidate::text));
        text.push_indented(Style::Plain, &lines.join("\n"));
    }
}

/// Returns the line that stands for the step that has broken a rule under this lock. An event loop
/// takes the same lock for all its steps, so its first candidate says more.
pub(super) fn place(failed: &FailedRun, lock: &str) -> Option<String> {
    let wanted = failed.run.violation.as_ref().and_then(|verdict| verdict.candidates.as_ref());
    let is_forwarded = wanted.is_some_and(|(start, _)| start.message.is_some());
    // Parsing the sources would slow down a tool that only counts failures.
    if invocation().is_count_only || !is_forwarded && !candidates::only_publishes(lock) {
        return Some(lock.to_owned());
    }
    if wanted.is_some_and(candidates::is_written_under_lock) {
        return Some(lock.to_owned());
    }
    of_violation(failed).into_iter().next().map(|candidate| candidate.line)
}

fn of_violation(failed: &FailedRun) -> Vec<Candidate> {
    let wanted = failed.run.violation.as_ref().and_then(|verdict| verdict.candidates.as_ref());
    // The report names the function with the lock already. More lines would only be guesses.
    if wanted.is_some_and(candidates::is_written_under_lock) {
        return Vec::new();
    }
    // The comparison has seen the message too, so it knows better which field is wrong.
    let same_step = failed.run.compared.first.as_ref().filter(|_| shown(failed).is_none());
    let found = search(same_step.and_then(Difference::candidates));
    if found.is_empty() { search(wanted) } else { found }
}

/// Says what a view would show, if the lab has a comparison and the servers have no view.
pub(super) fn missing_view_line(failed: &FailedRun) -> Option<String> {
    use FailureKind::{NotDeterministic, OutlivesKill, Todo};
    let reference = failed.run.compared.reference.as_ref()?;
    // A view shows no threads, and the other two kinds get no replay.
    let could_help = !matches!(failed.finding.kind, OutlivesKill | Todo | NotDeterministic);
    let page = failed.run.missing_view.as_ref().filter(|_| could_help)?;
    Some(format!(
        "hint: with a view, the tests could name the first step that differs from {reference} or \
         breaks a rule: see {page}"
    ))
}

/// Returns a copy whose report has nothing from this module.
pub(super) fn without_evidence(failed: &FailedRun) -> FailedRun {
    let mut copy = failed.clone();
    if failed.stale_view().is_none() {
        copy.run.compared = Compared::default();
    }
    if let Some(verdict) = &mut copy.run.violation {
        verdict.candidates = None;
        verdict.doubt = None;
    }
    copy
}
