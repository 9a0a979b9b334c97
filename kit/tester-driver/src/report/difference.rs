//! Writes the first difference of a [comparison](tester_core::rules::comparison), and the source lines
//! that may have caused a difference or a violation.

use std::collections::BTreeMap;

use record::FailureKind;
use slips::Mentions;

use crate::report::layout::{Layout, Style};
use crate::report::outcome::FailedRun;
use tester_core::rules::comparison::{Candidates, Compared, Difference, Wanted};
use tester_core::run::locks::Shared;

const MAX_CANDIDATES: usize = 3;

/// The crates that have been read, by their folders.
static MENTION_CACHE: Shared<BTreeMap<String, Mentions>> = Shared::new(BTreeMap::new());

/// Returns the first difference, unless the verdict is about the same step.
pub(super) fn shown(failed: &FailedRun) -> Option<&Difference> {
    let first = failed.run.compared.first.as_ref()?;
    let step = (first.server as u64, first.time.as_nanos() as u64);
    let is_reported =
        failed.finding.breach.as_ref().is_some_and(|it| (it.server, it.nanos) == step);
    (!is_reported).then_some(first)
}

pub(super) fn write(text: &mut Layout, failed: &FailedRun) {
    let Some((first, reference)) = shown(failed).zip(failed.run.compared.reference.as_ref()) else {
        return;
    };
    let heading = format!("the first difference from {reference}, which may be harmless:");
    text.push_indented(Style::Strong, &heading);
    for line in first.lines().into_iter().chain(search(first.candidates())) {
        text.push_indented(Style::Plain, &format!("  {line}"));
    }
}

/// Writes the candidates for the step that has broken a rule, unless an earlier step has its own.
pub(super) fn write_candidates(text: &mut Layout, failed: &FailedRun) {
    let of_difference = search(failed.run.compared.first.as_ref().and_then(Difference::candidates));
    let lines = if of_difference.is_empty() {
        search(failed.run.violation.as_ref().and_then(|verdict| verdict.candidates.as_ref()))
    } else if shown(failed).is_none() {
        // The comparison has seen the message too, so it knows better which field is wrong.
        of_difference
    } else {
        return;
    };
    text.push_indented(Style::Plain, &lines.join("\n"));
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
    copy.run.compared = Compared::default();
    if let Some(verdict) = &mut copy.run.violation {
        verdict.candidates = None;
        verdict.doubt = None;
    }
    copy
}

fn search(candidates: Option<&Candidates>) -> Vec<String> {
    let Some((near, wanted)) = candidates else { return Vec::new() };
    let Some((package, _)) = near.rsplit_once("/src/") else { return Vec::new() };
    MENTION_CACHE.with(|cache| {
        let mentions = cache.entry(package.to_owned()).or_insert_with(|| Mentions::read(package));
        let (verb, found) = match wanted {
            Wanted::Writers(fields) => (Some("writes"), mentions.writers(fields, near)),
            Wanted::Fillers { field, fields } => (Some("fills"), mentions.fillers(field, fields)),
            Wanted::Function(name) => (None, mentions.function(name)),
        };
        let mut lines = Vec::new();
        for (line, name) in found.into_iter().take(MAX_CANDIDATES) {
            let action = verb.map(|verb| format!(" {verb} `{name}`")).unwrap_or_default();
            lines.push(format!("candidate: {line}{action}"));
        }
        lines
    })
}
