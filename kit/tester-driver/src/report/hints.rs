//! Selects the hints of a failure report.
//!
//! The rest of a report states what the run has observed. An inferred cause or a piece of advice
//! may be wrong, so it comes last, and is labelled.

use lints::Lints;
use record::{FailureKind, Finding, WriteRole};

use crate::report::failure_report::Screen;
use crate::report::outcome::FailedRun;
use tester_core::cluster::ONE_SERVER_RULE;
use tester_core::faults::LateRequests;

const MAX_HINTS: usize = 2;

const UNKNOWN_LINE_HINT: &str = "the optimiser has removed the caller's line. To see it, put \
    #[track_caller] on the function that panics, and on the accessors that call it";

/// The [extra requirement](tester_core::run::context::report_input::Report::asks_more) of a test that stores large or unusual data.
pub const ANY_DATA_RULE: &str = "keys and values are any strings, of any size and in any number";

/// Returns the formatted hints, the most specific first. A hint that would be the same in many
/// reports appears only in the first.
pub(super) fn select(failed: &FailedRun, lints: &Lints, screen: &mut Screen) -> Vec<String> {
    let mut hints = Vec::new();
    // Code that bypasses the simulator can cause any failure.
    let bypasses = lints.of_machine.join("\n");
    if !bypasses.is_empty() && screen.is_new(&bypasses) {
        hints.push(bypasses);
    }
    if failed.details.callers.first().is_some_and(|caller| !caller.contains(".rs:")) {
        hints.push(UNKNOWN_LINE_HINT.to_owned());
    }
    hints.extend_from_slice(&failed.finding.hints);
    for hint in general_hints(failed, lints, screen.has_course_failure) {
        if hints.len() < MAX_HINTS && screen.is_new(&hint) {
            hints.push(hint);
        }
    }
    hints.iter().take(MAX_HINTS).map(|hint| format_hint(hint)).collect()
}

/// Returns only the formatted hints about the run itself, for a short report.
pub(crate) fn for_finding(finding: &Finding) -> Vec<String> {
    finding.hints.iter().take(MAX_HINTS).map(|hint| format_hint(hint)).collect()
}

/// Formats a hint. Its further lines are indented, so that they do not read as facts.
pub(super) fn format_hint(hint: &str) -> String {
    format!("hint: {}", hint.replace('\n', "\n  "))
}

/// Returns the hints about the sources and the test, rather than about this run.
fn general_hints(failed: &FailedRun, lints: &Lints, has_course_failure: bool) -> Vec<String> {
    let mut hints = Vec::new();
    if let Some(name) = &failed.finding.shared_static {
        hints.push(format!(
            "the simulated processes share the static {name}, but real processes would not\n\
             keep such state in a struct or a local variable"
        ));
    } else if !lints.of_habit.is_empty() {
        hints.push(lints.of_habit.join("\n"));
    }
    // Neither injected faults nor state views are relevant to a leak.
    if failed.finding.kind == FailureKind::OutlivesKill || failed.run.traits.is_outside_course {
        return hints;
    }
    if let Some(requirement) =
        failed.run.traits.requirements.iter().find(|it| is_relevant(failed, it))
    {
        if failed.run.traits.is_in_extra_lab {
            hints.push(format!("in this test, {requirement}"));
        } else if !has_course_failure {
            hints.push(format!("this test asks for more than MIT's tests: {requirement}"));
        }
    }
    let has_history =
        failed.explanation.summary.as_ref().is_some_and(|summary| summary.story.life.is_some());
    // Rules reveal wrong steps, not missing ones. A lab with a comparison has a line of its own.
    if let Some(page) = &failed.run.missing_view
        && failed.run.compared.reference.is_none()
        && !has_history
        && !failed.finding.kind.is_about_result()
        && !story::Progress::explains(&failed.finding)
    {
        hints.push(format!(
            "with a view, the tests could name the step that breaks a rule: see {page}"
        ));
    }
    hints
}

/// Returns whether a requirement beyond the course's is relevant to this failure.
fn is_relevant(failed: &FailedRun, requirement: &str) -> bool {
    let summary = failed.explanation.summary.as_ref();
    match requirement {
        // The report already says why the client waits, for example for an unreachable server.
        ANY_DATA_RULE => summary.is_none_or(|summary| !summary.has_stuck_client),
        ONE_SERVER_RULE => !failed.finding.kind.is_about_result(),
        // The history of a key often has a late duplicate that the servers have correctly ignored.
        LateRequests::RULE if failed.finding.kind.is_about_result() => {
            failed.finding.writes.iter().any(|write| write.role == WriteRole::Late)
        }
        LateRequests::RULE => summary.is_none_or(|summary| summary.has_late_request),
        _ => true,
    }
}
