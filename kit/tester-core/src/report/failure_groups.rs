//! Groups the failed tests of a process by their causes. The simplest test of a group gets the
//! report, and the output ends with these reports and a list of the groups.

use std::sync::Arc;

use labrt::{Clock, Failure};
use record::{FailureKind, name};

use crate::report::layout::{Layout, Style};
use crate::report::outcome::Outcome;
use crate::report::{failure_report, hints};
use crate::rules::VIEW_CAVEAT;
use crate::run::early_exit;
use crate::run::locks::Shared;
use crate::run::test_name::TestName;

/// The list keeps this many characters at each end of a message. The report has more.
const HEAD_TAIL_CHARS: usize = 100;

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

/// How hard a failed run is to understand. The earlier fields matter more.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct DebugDifficulty {
    is_real_time: bool,
    is_beyond_course: bool,
    is_torture: bool,
    has_faults: bool,
    peak_threads: usize,
    rpc_count: u64,
    /// Makes the choice independent of the order in which the tests end.
    test: String,
}

struct Group {
    cause: Cause,
    kind: FailureKind,
    /// This field and the next two describe the first test, which gets the report.
    headline: String,
    replay_command: String,
    difficulty: DebugDifficulty,
    /// The command that may find a shorter form of the failure.
    search_command: Option<String>,
    tests: Vec<TestName>,
    is_in_extra_lab: bool,
    /// The run whose report waits for the end of the process.
    deferred_outcome: Option<Outcome>,
}

/// Returns whether the report of a failure may wait for those of other tests.
pub(crate) fn can_defer(outcome: &Outcome) -> bool {
    !matches!(outcome.finding.kind, FailureKind::Todo | FailureKind::NotRun)
        && !failure_report::needs_full_report(&outcome.options)
}

/// Adds a run to its group, if it has failed. If another test has the group's report, returns
/// the line that refers to that test.
pub(crate) fn add(outcome: &Outcome) -> Option<String> {
    let failure = outcome.failure()?;
    if outcome.finding.kind == FailureKind::NotRun {
        return None;
    }
    let new = Group::new(outcome, failure);
    let lints = failure_report::find_lints(outcome).of_machine;
    let reference = GROUPS.with(|groups| {
        let mut reference = None;
        match groups.iter_mut().find(|group| group.cause == new.cause) {
            Some(group) => {
                group.add(new, outcome.is_deferred);
                reference = (group.tests[0] != outcome.test).then(|| group.cross_reference());
            }
            None => groups.push(new),
        }
        groups.sort_by_key(|group| {
            (group.difficulty.is_real_time, rank_and_label(group.kind).0, group.is_beyond_course())
        });
        early_exit::FINAL_SUMMARY.with(|ending| *ending = format_groups(groups, &lints));
        reference
    });
    if failure_report::needs_full_report(&outcome.options) { None } else { reference }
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

/// Defers a report until the process exits, unless a simpler test failed with the same cause.
pub(crate) fn defer_report(outcome: &Outcome) {
    if !outcome.is_deferred {
        return;
    }
    // The steps of a long run need much memory.
    let trace_summary =
        outcome.trace_summary.as_ref().map(|summary| Arc::new(summary.without_steps()));
    GROUPS.with(|groups| {
        if let Some(group) = groups.iter_mut().find(|group| group.tests[0] == outcome.test) {
            group.deferred_outcome = Some(Outcome { trace_summary, ..outcome.clone() });
        }
        let reports = failure_report::format_all(
            groups.iter().filter_map(|group| group.deferred_outcome.as_ref()),
        );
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

impl DebugDifficulty {
    fn new(outcome: &Outcome) -> Self {
        DebugDifficulty {
            is_real_time: outcome.options.config.clock == Clock::Real,
            is_beyond_course: !outcome.test.is_course_test(),
            is_torture: name::tag(&outcome.test.path) == Some(name::TORTURE),
            has_faults: outcome.fault_count > 0 || outcome.coverage.faults.values().any(|&has| has),
            peak_threads: outcome.run.stats.peak_threads,
            rpc_count: outcome.totals.map_or(0, |totals| totals.rpcs),
            test: outcome.test.path.clone(),
        }
    }
}

/// Returns the rank of a kind in the list, and its name there.
fn rank_and_label(kind: FailureKind) -> (u8, &'static str) {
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

impl Group {
    fn new(outcome: &Outcome, failure: &Failure) -> Self {
        let cause = Cause::new(outcome, failure);
        let (text, places) = match &cause {
            Cause::Todo(place) => (outcome.finding.waiting.first(), place.as_slice()),
            Cause::Violation { place, .. } => (outcome.violation_lines.first(), place.as_slice()),
            Cause::Panic(places) | Cause::Blocked(FailureKind::OutlivesKill, places) => {
                (None, &places[..])
            }
            _ => (None, &[][..]),
        };
        let first = text.unwrap_or(&failure.message).lines().next().unwrap_or_default();
        let mut headline = printing::without_middle(first.trim_end_matches(':'), HEAD_TAIL_CHARS);
        if !places.is_empty() {
            headline += &format!(" ({})", places.join(", "));
        }
        let is_from_view = outcome.finding.breach.as_ref().is_some_and(|it| it.from_view);
        if is_from_view && matches!(cause, Cause::Violation { .. }) {
            headline += &format!("\n{VIEW_CAVEAT}");
        }
        let is_safety = rank_and_label(outcome.finding.kind).0 == 0;
        let is_searchable = is_safety && outcome.supports_lab_search && outcome.test.is_lab_test();
        Group {
            cause,
            kind: outcome.finding.kind,
            headline,
            replay_command: outcome.replay_command(),
            difficulty: DebugDifficulty::new(outcome),
            search_command: is_searchable
                .then(|| format!("cargo lab search {}", outcome.test.package)),
            tests: vec![outcome.test.clone()],
            is_in_extra_lab: outcome.is_in_extra_lab,
            deferred_outcome: None,
        }
    }

    /// Adds the test of a new group. A simpler one comes first, if no report is printed yet.
    fn add(&mut self, mut new: Group, is_held: bool) {
        if self.tests.contains(&new.tests[0]) {
            return;
        }
        if is_held && new.difficulty < self.difficulty {
            new.deferred_outcome = self.deferred_outcome.take();
            std::mem::swap(self, &mut new);
        }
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

/// Formats the final list of causes. `lints` name code that can cause any failure.
fn format_groups(groups: &[Group], lints: &[String]) -> String {
    let mut text = Layout::for_stderr();
    text.line(Style::Failure, "causes of the failures, safety first:");
    for (number, group) in (1..).zip(groups) {
        let (_, class) = rank_and_label(group.kind);
        let test = group.tests[0].short_name();
        text.line(
            Style::Strong,
            &format!("{number:2}. {class} in {test} ({})", group.describe_count()),
        );
        text.push_indented(Style::Plain, &group.headline);
        // Any other failure has its command in its report.
        if group.kind == FailureKind::Todo {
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
    if let Some(search_command) = groups.iter().find_map(|group| group.search_command.as_ref()) {
        text.line(Style::Advice, "to search for a script of a few lines that breaks safety:");
        text.command(search_command);
    }
    text.finish() + "\n"
}
