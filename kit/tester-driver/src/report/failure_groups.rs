//! Groups the failed tests of a process by their causes. The simplest test of a group gets the
//! report, and the output ends with a list of the groups and these reports, the first group's last.

use std::sync::Arc;

use record::{FailureKind, name};

use crate::program::child_test;
use crate::program::early_exit::FinalReports;
use crate::program::test_name::TestName;
use crate::report::failure_report::Screen;
use crate::report::layout::{Layout, Style};
use crate::report::order::{self, ListEntry, SortKey};
use crate::report::outcome::FailedRun;
use crate::report::{diagnosis, failure_report, footer, hints};
use tester_core::run::options::RunOptions;

/// The failures of a suite.
#[derive(Default)]
pub(crate) struct Failures {
    groups: Vec<Group>,
    /// The causes that have been shown as warnings.
    warned: Vec<Cause>,
    pub(crate) screen: Screen,
}

/// When the report of a failure is printed.
#[derive(PartialEq)]
pub(crate) enum Delivery {
    Now,
    /// At the end of the process, where it stays on the screen.
    AtExit,
    /// Likewise, and its replay waits for the end of the suite.
    AfterLateReplay,
    /// Never, because a different test has failed in the same way. This line refers to it.
    Duplicate(String),
}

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
#[derive(PartialEq)]
struct Symptom {
    kind: FailureKind,
    proven_causes: Vec<String>,
    check_location: Option<String>,
    message: String,
    waiting_for: Vec<String>,
}

impl Symptom {
    /// Ignores the source line if other evidence matches, because many tests repeat the same check.
    /// So two symptoms can resemble a third, but not each other.
    fn resembles(&self, other: &Self) -> bool {
        let has_same_wait = !self.waiting_for.is_empty() && self.waiting_for == other.waiting_for;
        (self.kind, &self.proven_causes) == (other.kind, &other.proven_causes)
            && (self.check_location == other.check_location
                || self.message == other.message
                || has_same_wait)
    }
}

struct Group {
    /// The causes of its tests. Only symptoms can differ.
    causes: Vec<Cause>,
    tests: Vec<TestName>,
    /// The smallest key of its tests.
    sort_key: SortKey,
    /// The run that gets the report.
    first: FailedRun,
    /// Whether that report waits for the end of the process.
    is_deferred: bool,
    /// Whether that report still lacks its replay.
    awaits_replay: bool,
}

/// Returns whether a run has a report that may wait for the end of the process.
pub(crate) fn can_defer(failed: &FailedRun) -> bool {
    !matches!(failed.finding.kind, FailureKind::Todo | FailureKind::NotRun)
        && !failure_report::needs_full_report(&failed.run.options)
        && !child_test::is_child()
}

impl Failures {
    /// Adds a run to its group, and decides when its report is printed.
    pub(crate) fn add(&mut self, failed: &FailedRun, is_deferred: bool) -> Delivery {
        let own = if is_deferred { Delivery::AtExit } else { Delivery::Now };
        if failed.finding.kind == FailureKind::NotRun || RunOptions::edits().stop.is_some() {
            return own;
        }
        let test = &failed.run.test;
        self.screen.has_course_failure |= test.is_course_test() || test.is_twin();
        let new = Group::new(failed, is_deferred);
        let has_own_report = failure_report::needs_full_report(&failed.run.options);
        // A symptom can have the check of one group and the message of another. It joins them,
        // because the groups would otherwise depend on the order in which the tests end.
        let matching = self.groups.extract_if(.., |group| new.causes[0].is_among(&group.causes));
        let group = match matching.reduce(|one, other| one.join(other, true)) {
            Some(known) => known.join(new, is_deferred || has_own_report),
            None => new,
        };
        let is_duplicate = !group.has_report_of(failed) && !has_own_report;
        let delivery =
            if is_duplicate { Delivery::Duplicate(group.cross_reference()) } else { own };
        self.groups.push(group);
        delivery
    }

    /// Returns whether this is the first failure with its cause that the suite shows as a warning.
    pub(crate) fn is_new_warning(&mut self, failed: &FailedRun) -> bool {
        let cause = Cause::new(failed);
        let is_new = !cause.is_among(&self.warned);
        self.warned.push(cause);
        is_new
    }

    /// Stores a failure after its replay, and returns the text that now ends the process.
    pub(crate) fn update(&mut self, failed: &FailedRun, delivery: &Delivery) -> FinalReports {
        if let Some(group) = self.groups.iter_mut().find(|group| group.has_report_of(failed)) {
            group.first = without_steps(failed);
            group.awaits_replay = *delivery == Delivery::AfterLateReplay;
            group.is_deferred = *delivery == Delivery::AtExit || group.awaits_replay;
        }
        self.final_reports(&failure_report::find_lints(failed).of_machine)
    }

    /// Returns the text that ends a process which stops before these tests have finished.
    pub(crate) fn stop(&mut self, unfinished: &[TestName], note: &str) -> FinalReports {
        // Such a test might fail too.
        self.screen.has_course_failure |= unfinished.iter().any(TestName::is_course_test);
        self.screen.rows_below = note.lines().count();
        let lints = self.groups.iter().map(|it| failure_report::find_lints(&it.first).of_machine);
        self.final_reports(&lints.max_by_key(Vec::len).unwrap_or_default())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Returns whether the test with this path has failed.
    pub(crate) fn has(&self, path: &str) -> bool {
        self.groups.iter().flat_map(|group| &group.tests).any(|test| test.path == path)
    }

    /// Returns the run that has the report of each cause, in the order of the list.
    pub(crate) fn reported(&self) -> Vec<&FailedRun> {
        self.sorted().into_iter().map(|group| &group.first).collect()
    }

    /// Returns what a progress line says about the failed tests. It is empty if there are none.
    pub(crate) fn status(&self) -> String {
        let Some(&first) = self.reported().first() else { return String::new() };
        let count: usize = self.groups.iter().map(|group| group.tests.len()).sum();
        let tests = if count == 1 { "test has" } else { "tests have" };
        let command = first.short_command();
        format!(
            "; {count} {tests} failed, and this command reports the first cause:\n    {command}"
        )
    }

    fn sorted(&self) -> Vec<&Group> {
        let entries = Vec::from_iter(self.groups.iter().map(|it| it.list_entry(&self.screen)));
        let mut listed = Vec::from_iter(self.groups.iter().zip(&entries));
        listed.sort_by_cached_key(|(_, entry)| order::list_key(entry, &entries));
        listed.into_iter().map(|(group, _)| group).collect()
    }

    fn final_reports(&self, lints: &[String]) -> FinalReports {
        let groups = self.sorted();
        let Some(first) = groups.first() else { return FinalReports::default() };
        let runs = groups.iter().filter(|group| group.is_deferred).map(|group| &group.first);
        let deferred = failure_report::format_all(runs, &self.screen);
        let mut parts = [format_groups(&groups, lints, &self.screen), deferred.clone()];
        // The first cause must end the output, even if it has no report here, like a `todo!`.
        if !first.is_deferred {
            parts.reverse();
        }
        FinalReports { deferred, summary: parts.join("\n").trim_start().to_owned() }
    }
}

/// The steps of a long run need much memory.
fn without_steps(failed: &FailedRun) -> FailedRun {
    let mut copy = failed.clone();
    copy.explanation.summary = copy.explanation.summary.map(|it| Arc::new(it.without_steps()));
    copy
}

impl Cause {
    fn is_among(&self, causes: &[Cause]) -> bool {
        causes.iter().any(|other| match (self, other) {
            (Cause::Unknown(one), Cause::Unknown(other)) => one.resembles(other),
            _ => self == other,
        })
    }

    fn new(failed: &FailedRun) -> Self {
        use FailureKind::{Deadlock, OutlivesKill, Panic, Todo};
        let FailedRun { failure, finding, details, .. } = failed;
        let check_location = finding.check.clone().or(failure.location.clone());
        match (finding.kind, &finding.breach) {
            (Todo, _) => Cause::Todo(check_location),
            (Panic, _) if check_location.is_some() => {
                Cause::Panic(check_location.into_iter().chain(details.callers.clone()).collect())
            }
            (Deadlock | OutlivesKill, _) if !finding.places.is_empty() => {
                let mut places = finding.places.clone();
                places.sort();
                places.dedup();
                // A double lock has a call stack, like a panic.
                places.extend(details.callers.clone());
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
    fn new(failed: &FailedRun, is_deferred: bool) -> Self {
        Group {
            causes: vec![Cause::new(failed)],
            tests: vec![failed.run.test.clone()],
            sort_key: SortKey::new(failed),
            first: without_steps(failed),
            is_deferred,
            awaits_replay: false,
        }
    }

    /// Joins two groups. With `can_replace`, a simpler test of the other group gets the report.
    fn join(mut self, mut other: Group, can_replace: bool) -> Self {
        if can_replace && other.sort_key < self.sort_key {
            std::mem::swap(&mut self, &mut other);
        }
        self.sort_key = self.sort_key.min(other.sort_key);
        self.causes.extend(other.causes);
        other.tests.retain(|test| !self.tests.contains(test));
        self.tests.extend(other.tests);
        self
    }

    fn list_entry(&self, screen: &Screen) -> ListEntry {
        let deferred_rows = if self.awaits_replay {
            // It has no steps yet. A cause of the same part whose report has them comes first.
            Some(usize::MAX)
        } else {
            self.is_deferred.then(|| failure_report::count_rows(&self.first, screen))
        };
        ListEntry { sort_key: self.sort_key.clone(), deferred_rows }
    }

    fn has_report_of(&self, failed: &FailedRun) -> bool {
        self.first.run.test == failed.run.test
    }

    /// Describes what a later failure has in common with the first.
    fn cross_reference(&self) -> String {
        let first = self.first.run.test.short_name();
        match self.causes[0] {
            Cause::Todo(_) => format!("as in {first}"),
            Cause::Panic(_) => format!("panics at the same line as {first}"),
            Cause::Blocked(..) => format!("threads wait at the same lines as in {first}"),
            Cause::Violation { .. } => format!("breaks the same rule at the same line as {first}"),
            Cause::Unknown(_) => format!("has a similar symptom to {first}; the cause may differ"),
        }
    }

    fn is_optional(&self, screen: &Screen) -> bool {
        self.tests.iter().all(|test| name::tag(&test.path) == Some(name::TORTURE))
            && !screen.has_course_failure
            && !self.first.run.traits.is_in_extra_lab
    }

    /// Describes how many tests fail, and whether the course requires them.
    fn describe_count(&self, screen: &Screen) -> String {
        let count = self.tests.len();
        let mut text = format!("{count} {}", if count == 1 { "test" } else { "tests" });
        if count > 1 && matches!(self.causes[0], Cause::Unknown(_)) {
            text += " with this symptom";
        }
        if self.is_optional(screen) {
            text += "; only in `_X` tests";
        }
        text
    }
}

/// Formats the list of causes, unless it would only repeat the report that follows it.
fn format_groups(groups: &[&Group], lints: &[String], screen: &Screen) -> String {
    let mut text = Layout::for_stderr();
    if groups.len() > 1 || !groups[0].is_deferred {
        write_causes(&mut text, groups, lints, screen);
    }
    if let Some(group) = groups.iter().find(|group| diagnosis::suggests_search(&group.first)) {
        text.line(Style::Advice, "to search for a script of a few lines that breaks safety:");
        text.command(&format!("cargo lab search {}", group.first.run.test.package));
    }
    text.finish()
}

/// Lists the causes. `lints` name code that can cause any failure.
fn write_causes(text: &mut Layout, groups: &[&Group], lints: &[String], screen: &Screen) {
    text.line(Style::Failure, "causes of the failures, earliest part first:");
    for (number, group) in (1..).zip(groups) {
        let kind = group.first.finding.kind;
        let class = if group.first.is_due_to_stale_view() {
            "stale view"
        } else if group.first.finding.checks_timing {
            "timing"
        } else {
            order::rank_and_label(kind).1
        };
        let test = group.first.run.test.short_name();
        text.line(
            Style::Strong,
            &format!("{number:2}. {class} in {test} ({})", group.describe_count(screen)),
        );
        text.push_indented(Style::Plain, &diagnosis::headline_with_caveat(&group.first));
        // A deferred report has the command. Any other report is far above the list.
        if kind == FailureKind::Todo || number == 1 && !group.is_deferred {
            text.command(&group.first.short_command());
        }
    }
    if groups.iter().any(|it| it.is_optional(screen) && !it.first.is_due_to_stale_view()) {
        text.line(
            Style::Advice,
            "`_X` tests do not count for MIT's points, but a class may count them, and a `safety` \
             failure is a real bug",
        );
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
    if !groups[0].is_deferred {
        footer::write_twin(text, groups[0].first.details.twin.as_deref());
    }
}
