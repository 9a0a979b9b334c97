//! Groups the failed tests of a process by their causes. The simplest test of a group gets the
//! report, and the output ends with a list of the groups and these reports, the first group's last.

use std::sync::Arc;

use labrt::Failure;
use record::{FailureKind, Scope, name};

use crate::report::diagnosis::{self, rank_and_label};
use crate::report::layout::{Layout, Style};
use crate::report::outcome::Outcome;
use crate::report::{failure_report, footer, hints};
use crate::run::locks::Shared;
use crate::run::options::RunOptions;
use crate::run::test_name::TestName;
use crate::run::{child_test, early_exit};

/// The groups, in the order of the list.
static GROUPS: Shared<Vec<Group>> = Shared::new(Vec::new());

/// What is known about the cause of a failure.
#[derive(PartialEq)]
enum Cause {
    /// A `todo!`, with its source location.
    Todo(Option<String>),
    /// A panic, with its location and callers, because two bugs can reach the same function.
    Panic(Vec<String>),
    /// Threads that wait forever at these lines.
    Blocked(FailureKind, Vec<String>),
    /// A step at this source location violated an invariant.
    Violation { rule: String, place: Option<String> },
    /// No line of the code under test is known.
    Unknown(Symptom),
}

/// A failed check.
struct Symptom {
    kind: FailureKind,
    proven_causes: Vec<String>,
    check_location: Option<String>,
    message: String,
    waiting_for: Vec<String>,
}

/// Ignores the source line if other evidence matches, because many tests repeat the same check.
impl PartialEq for Symptom {
    fn eq(&self, other: &Self) -> bool {
        let has_same_wait = !self.waiting_for.is_empty() && self.waiting_for == other.waiting_for;
        (self.kind, &self.proven_causes) == (other.kind, &other.proven_causes)
            && (self.check_location == other.check_location
                || self.message == other.message
                || has_same_wait)
    }
}

struct Group {
    cause: Cause,
    kind: FailureKind,
    /// This field and the next two describe the first test, which gets the report.
    headline: String,
    replay_command: String,
    scope: Option<Scope>,
    twin: Option<Arc<Outcome>>,
    /// The smallest key of its tests. The name makes it independent of the order in which they end.
    sort_key: (Vec<u64>, String),
    /// The command that may find a shorter form of the failure.
    search_command: Option<String>,
    tests: Vec<TestName>,
    is_in_extra_lab: bool,
    /// The run whose report waits for the end of the process.
    deferred_outcome: Option<Outcome>,
}

/// Returns whether a run has a report that may wait for the end of the process.
pub(crate) fn can_defer(outcome: &Outcome) -> bool {
    outcome.failure().is_some()
        && !matches!(outcome.finding.kind, FailureKind::Todo | FailureKind::NotRun)
        && !failure_report::needs_full_report(&outcome.options)
        && !child_test::is_child()
}

/// Adds a run to its group, if it has failed. If another test has the group's report, returns
/// the line that refers to that test.
pub(crate) fn add(outcome: &Outcome) -> Option<String> {
    let failure = outcome.failure()?;
    if outcome.finding.kind == FailureKind::NotRun || RunOptions::edits().stop.is_some() {
        return None;
    }
    let new = Group::new(outcome, failure);
    let has_own_report = failure_report::needs_full_report(&outcome.options);
    let reference = GROUPS.with(|groups| {
        let mut reference = None;
        match groups.iter_mut().find(|group| group.cause == new.cause) {
            Some(group) => {
                group.add(new, outcome.is_deferred || has_own_report);
                reference = (group.tests[0] != outcome.test).then(|| group.cross_reference());
            }
            None => groups.push(new),
        }
        groups.sort_by(|one, other| one.sort_key.cmp(&other.sort_key));
        Scope::put_small_first(groups, |group| group.scope);
        reference
    });
    if has_own_report { None } else { reference }
}

/// Returns whether this is the first failure with its cause that the process shows as a warning.
pub(crate) fn is_new_warning(outcome: &Outcome) -> bool {
    static WARNED: Shared<Vec<Cause>> = Shared::new(Vec::new());
    let Some(failure) = outcome.failure() else { return false };
    let cause = Cause::new(outcome, failure);
    WARNED.with(|causes| {
        let is_new = !causes.contains(&cause);
        causes.push(cause);
        is_new
    })
}

/// Updates the text that ends the process. Call this after a failure's replay.
pub(crate) fn update_final_output(outcome: &Outcome) {
    let Some(failure) = outcome.failure() else { return };
    let lints = failure_report::find_lints(outcome).of_machine;
    GROUPS.with(|groups| {
        if let Some(group) = groups.iter_mut().find(|group| group.tests[0] == outcome.test) {
            group.headline = diagnosis::headline_with_caveat(outcome, failure);
            if outcome.is_deferred {
                // The steps of a long run need much memory.
                let summary = outcome.trace_summary.as_ref();
                let trace_summary = summary.map(|summary| Arc::new(summary.without_steps()));
                group.deferred_outcome = Some(Outcome { trace_summary, ..outcome.clone() });
            }
        }
        let Some(first) = groups.first() else { return };
        let reports = failure_report::format_all(
            groups.iter().filter_map(|group| group.deferred_outcome.as_ref()),
        );
        let mut parts = [format_groups(groups, &lints), reports.clone()];
        // The first cause must end the output, even if it has no report here, like a `todo!`.
        if first.deferred_outcome.is_none() {
            parts.reverse();
        }
        early_exit::FINAL_SUMMARY.with(|text| *text = parts.join("\n").trim_start().to_owned());
        early_exit::DEFERRED_REPORTS.with(|text| *text = reports);
    });
}

impl Cause {
    fn new(outcome: &Outcome, failure: &Failure) -> Self {
        use FailureKind::{Deadlock, OutlivesKill, Panic, Todo};
        let finding = &outcome.finding;
        let check_location = finding.check.clone().or(failure.location.clone());
        match (finding.kind, &finding.breach) {
            (Todo, _) => Cause::Todo(check_location),
            (Panic, _) if check_location.is_some() => Cause::Panic(
                check_location.into_iter().chain(outcome.run.callers.clone()).collect(),
            ),
            (Deadlock | OutlivesKill, _) if !finding.places.is_empty() => {
                let mut places = finding.places.clone();
                places.sort();
                places.dedup();
                // A double lock has a call stack, like a panic.
                places.extend(outcome.run.callers.clone());
                Cause::Blocked(finding.kind, places)
            }
            // A course test continues after a violation, and may then hang for a different reason.
            (kind, Some(breach)) if !kind.may_be_due_to_waits() => {
                Cause::Violation { rule: breach.rule.clone(), place: breach.place.clone() }
            }
            (kind, _) => Cause::Unknown(Symptom {
                kind,
                proven_causes: finding.causes.clone(),
                check_location,
                message: failure.message.lines().next().unwrap_or_default().to_owned(),
                waiting_for: finding.waiting.clone(),
            }),
        }
    }
}

impl Group {
    fn new(outcome: &Outcome, failure: &Failure) -> Self {
        Group {
            cause: Cause::new(outcome, failure),
            kind: outcome.finding.kind,
            headline: diagnosis::headline_with_caveat(outcome, failure),
            replay_command: outcome.replay_command(),
            scope: diagnosis::scope(outcome),
            twin: outcome.twin.clone(),
            sort_key: (diagnosis::sort_key(outcome), outcome.test.short_name().to_owned()),
            search_command: diagnosis::suggests_search(outcome)
                .then(|| format!("cargo lab search {}", outcome.test.package)),
            tests: vec![outcome.test.clone()],
            is_in_extra_lab: outcome.is_in_extra_lab,
            deferred_outcome: None,
        }
    }

    /// Adds the test of a new group. A simpler one comes first, if it can still get the report.
    fn add(&mut self, mut new: Group, can_replace: bool) {
        if self.tests.contains(&new.tests[0]) {
            return;
        }
        let is_simpler = Scope::precedes(new.scope, self.scope)
            || new.sort_key < self.sort_key && !Scope::precedes(self.scope, new.scope);
        if can_replace && is_simpler {
            new.deferred_outcome = self.deferred_outcome.take();
            std::mem::swap(self, &mut new);
        }
        self.sort_key = new.sort_key.min(self.sort_key.clone());
        self.tests.extend(new.tests);
    }

    /// Describes what a later failure has in common with the first.
    fn cross_reference(&self) -> String {
        let first = self.tests[0].short_name();
        match self.cause {
            Cause::Todo(_) => format!("as in {first}"),
            Cause::Panic(_) => format!("panics at the same line as {first}"),
            Cause::Blocked(..) => format!("threads wait at the same lines as in {first}"),
            Cause::Violation { .. } => format!("breaks the same rule at the same line as {first}"),
            Cause::Unknown(_) => format!("has the same symptom as {first}; the cause may differ"),
        }
    }

    fn is_beyond_course(&self) -> bool {
        self.tests.iter().all(|test| name::tag(&test.path) == Some(name::TORTURE))
    }

    /// Describes how many tests fail, and whether the course requires them.
    fn describe_count(&self) -> String {
        let count = self.tests.len();
        let mut text = format!("{count} {}", if count == 1 { "test" } else { "tests" });
        if count > 1 && matches!(self.cause, Cause::Unknown(_)) {
            text += " with this symptom";
        }
        if self.is_beyond_course() && !self.is_in_extra_lab {
            text += "; only in `_X` tests, and MIT does not require those";
        }
        text
    }
}

/// Formats the list of causes, unless it would only repeat the report that follows it.
fn format_groups(groups: &[Group], lints: &[String]) -> String {
    let mut text = Layout::for_stderr();
    if groups.len() > 1 || groups[0].deferred_outcome.is_none() {
        write_causes(&mut text, groups, lints);
    }
    if let Some(search_command) = groups.iter().find_map(|group| group.search_command.as_ref()) {
        text.line(Style::Advice, "to search for a script of a few lines that breaks safety:");
        text.command(search_command);
    }
    text.finish()
}

/// Lists the causes. `lints` name code that can cause any failure.
fn write_causes(text: &mut Layout, groups: &[Group], lints: &[String]) {
    text.line(Style::Failure, "causes of the failures, safety first:");
    for (number, group) in (1..).zip(groups) {
        let (_, class) = rank_and_label(group.kind);
        let test = group.tests[0].short_name();
        text.line(
            Style::Strong,
            &format!("{number:2}. {class} in {test} ({})", group.describe_count()),
        );
        text.push_indented(Style::Plain, &group.headline);
        // A deferred report has the command. Any other report is far above the list.
        if group.kind == FailureKind::Todo || number == 1 && group.deferred_outcome.is_none() {
            text.command(&group.replay_command);
        }
    }
    if !lints.is_empty() {
        text.push_indented(Style::Strong, &hints::format_hint(&lints.join("\n")));
    }
    if groups.len() > 1 {
        text.line(
            Style::Advice,
            "one mistake can cause several of these: fix the first, then test again",
        );
    }
    if groups[0].deferred_outcome.is_none() {
        footer::write_twin(text, groups[0].twin.as_deref());
    }
}
