//! Decides which of several failures the user should read first. There are two total orders.
//!
//! * [`SortKey`] puts the simplest run first. It needs no replay, so it can choose the test that
//!   gets a cause's report. It is stored with each result, for `lab next` and `lab grep`.
//! * [`list_key`] orders the causes at the end of the output. It puts the shortest report first,
//!   because a long report would push a short one off the screen.
//!
//! Both begin with the earliest part of the lab, and end with costs, leaks and runs in real time.

use record::{FailureKind, Scope, name};

use crate::report::outcome::FailedRun;
use crate::report::parts::needed_part;

/// A run with no more calls is as easy to read as a scenario. `init_query_5A` has two.
const MAX_SHORT_RUN_RPCS: u64 = 20;

/// The key that is smallest for the simplest run of the earliest part.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SortKey {
    priority: Priority,
    is_long: bool,
    kind_rank: u64,
    /// Prefers the course's tests, and then runs without faults, with few threads and few calls.
    complexity: [u64; 5],
    /// Breaks ties, so that it does not matter which test ends first.
    test: [String; 2],
}

/// What both orders compare first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Priority {
    is_real_time: bool,
    is_cost_or_leak: bool,
    part: char,
}

impl SortKey {
    pub(super) fn new(FailedRun { run, finding, .. }: &FailedRun) -> Self {
        let rpcs = run.counts.totals.map(|totals| totals.rpcs);
        // The report of a `todo!` is one line, however long its run is.
        let is_small = run.traits.is_scripted
            || rpcs.is_some_and(|rpcs| rpcs <= MAX_SHORT_RUN_RPCS)
            || finding.kind == FailureKind::Todo;
        let has_faults =
            run.counts.faults > 0 || run.counts.coverage.faults.values().any(|&has| has);
        SortKey {
            priority: Priority {
                is_real_time: !run.is_virtual(),
                is_cost_or_leak: is_cost_or_leak(finding.kind),
                part: needed_part(&run.test),
            },
            is_long: !is_small,
            kind_rank: rank_and_label(finding.kind).0,
            complexity: [
                u64::from(!run.test.is_course_test()),
                u64::from(name::tag(&run.test.path) == Some(name::TORTURE)),
                u64::from(has_faults),
                run.stats.peak_threads as u64,
                rpcs.unwrap_or(0),
            ],
            test: [run.test.short_name().to_owned(), run.test.path.to_string()],
        }
    }

    /// Returns the key as a result stores it. If you change the meaning of a number, make the key
    /// longer: see [`record::Diagnosis::rank`].
    pub(super) fn to_numbers(&self) -> Vec<u64> {
        let Priority { is_real_time, is_cost_or_leak, part } = self.priority;
        let mut numbers = vec![is_real_time.into(), is_cost_or_leak.into(), part.into()];
        numbers.extend([self.is_long.into(), self.kind_rank]);
        numbers.extend(self.complexity);
        numbers
    }
}

/// What decides the position of a cause in the list.
pub(super) struct ListEntry {
    pub(super) sort_key: SortKey,
    /// The length of its report, if that waits for the end of the process.
    pub(super) deferred_rows: Option<usize>,
}

/// Returns a key that is smallest for the shortest deferred report of the earliest part. If no
/// report is deferred, the order is that of [`SortKey`].
///
/// A `todo!` has no report. It comes directly after the last safety violation, panic or deadlock.
/// Without one it comes first, because the missing code may be why other tests make no progress.
pub(super) fn list_key(entry: &ListEntry, all: &[ListEntry]) -> impl Ord + use<> {
    let key = &entry.sort_key;
    let is_todo = key.kind_rank == rank_and_label(FailureKind::Todo).0;
    if is_todo && !key.priority.is_real_time && all.iter().any(|it| it.deferred_rows.is_some()) {
        let more_serious = all.iter().filter(|other| {
            other.sort_key.kind_rank < key.kind_rank && !other.sort_key.priority.is_real_time
        });
        return (more_serious.map(position).max(), Some(key.clone()));
    }
    (Some(position(entry)), None)
}

/// A report that is already printed has no rows here, so it is the first of its part.
fn position(entry: &ListEntry) -> (Priority, Option<usize>, SortKey) {
    (entry.sort_key.priority, entry.deferred_rows, entry.sort_key.clone())
}

/// These failures explain no other, so they come after those of all parts.
fn is_cost_or_leak(kind: FailureKind) -> bool {
    matches!(kind, FailureKind::TooCostly | FailureKind::TooManyThreads | FailureKind::OutlivesKill)
}

/// Tells `lab next` whether a torture test can explain the failures of a part. A small case says no
/// more about a `todo!`, a cost or a leak than any other test.
pub(super) fn scope(failed: &FailedRun) -> Option<Scope> {
    let kind = failed.finding.kind;
    (kind != FailureKind::Todo && !is_cost_or_leak(kind)).then(|| Scope {
        is_small: failed.run.traits.is_scripted,
        part: needed_part(&failed.run.test),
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
