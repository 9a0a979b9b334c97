//! Checks a history by searching its [partitions](crate::Model::partition) in turn, within limits.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::time::{Duration, Instant};

use crate::report::{Counts, PartitionReport, Report, Verdict};
use crate::search::Search;
use crate::{EventError, HistoryEvent, Model, Operation, operations_of};

/// The number of steps spent on one partition before switching to the next.
///
/// One partition may be refuted immediately while another takes forever. Small slices find the
/// first refutation early, and switching is cheap.
const STEPS_PER_SLICE: u64 = 512;

/// If a batch of steps takes longer than this, the limits are checked after the next single step.
const SLOW_BATCH_TIME: Duration = Duration::from_millis(1);

/// Limits on the cost of a check, over all partitions together.
///
/// Step and byte limits give the same verdict in every run. A time limit does not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of calls of [`Model::step`].
    pub steps: Option<u64>,
    /// The maximum estimated memory for configurations, in bytes.
    pub bytes: Option<usize>,
    /// The maximum time on the machine's clock.
    pub time: Option<Duration>,
}

impl Limits {
    /// No limits, so the check searches to the end.
    pub const NONE: Limits = Limits { steps: None, bytes: None, time: None };

    /// 4,000,000 steps and 200 MB. Tests in virtual time use these limits,
    /// because a check with these limits has the same verdict in every run.
    pub const REPLAYABLE: Limits =
        Limits { steps: Some(4_000_000), bytes: Some(200_000_000), time: None };
}

/// Checks a history. Stops at the first partition that is not linearizable.
///
/// # Panics
///
/// If an operation returns before its call.
pub fn check_operations<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    limits: Limits,
) -> Report {
    Checker::new(model, history, limits, false).run()
}

/// Checks a history and collects the data for its [page](crate::Page). Searches
/// every partition to its end, even after it finds one that is not
/// linearizable. Set a limit, because this search may take very long.
///
/// # Panics
///
/// If an operation returns before its call.
pub fn check_operations_verbose<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    limits: Limits,
) -> Report {
    Checker::new(model, history, limits, true).run()
}

/// Like [`check_operations`], for a history of events.
///
/// # Errors
/// If the events are not a history; see [`operations_of`].
pub fn check_events<M: Model>(
    model: &M,
    events: impl IntoIterator<Item = HistoryEvent<M::Input, M::Output>>,
    limits: Limits,
) -> Result<Report, EventError> {
    Ok(check_operations(model, &operations_of(events)?, limits))
}

/// A check's limits and resource usage.
pub(crate) struct Budget {
    limits: Limits,
    deadline: Option<Instant>,
    steps_used: AtomicU64,
    /// The memory of the undecided searches, in bytes.
    bytes_used: AtomicUsize,
}

/// A check in progress.
pub(crate) struct Checker<'a, M: Model> {
    pub(crate) verbose: bool,
    pub(crate) budget: Budget,
    partitions: Vec<PartitionReport>,
    /// The unfinished searches, each with its index in `partitions`.
    pub(crate) undecided: Vec<(usize, Search<'a, M>)>,
}

impl Budget {
    fn new(limits: Limits) -> Budget {
        // If the clock cannot represent the deadline, there is no time limit.
        let deadline = limits.time.and_then(|time| Instant::now().checked_add(time));
        Budget { limits, deadline, steps_used: AtomicU64::new(0), bytes_used: AtomicUsize::new(0) }
    }

    /// Searches a partition for at most `STEPS_PER_SLICE` steps, or until a limit. A model's steps
    /// may be slow or need much memory, so this checks the limits after one step, and doubles the
    /// interval only while steps are fast.
    pub(crate) fn run_slice<M: Model>(&self, search: &mut Search<'_, M>) -> Verdict {
        let steps = self.steps_used.load(Relaxed);
        let mut left = self
            .limits
            .steps
            .map_or(STEPS_PER_SLICE, |limit| limit.saturating_sub(steps))
            .min(STEPS_PER_SLICE);
        let mut part = 1;
        loop {
            let start = self.deadline.map(|_| Instant::now());
            let (steps, bytes) = (search.counts().steps, search.memory_bytes());
            let verdict = search.run(part.min(left));
            let ran = search.counts().steps - steps;
            left -= ran;
            self.steps_used.fetch_add(ran, Relaxed);
            self.bytes_used.fetch_add(search.memory_bytes() - bytes, Relaxed);
            if verdict != Verdict::Unknown || left == 0 || self.is_exhausted() {
                return verdict;
            }
            let is_slow = start.is_some_and(|start| start.elapsed() > SLOW_BATCH_TIME);
            part = if is_slow { 1 } else { 2 * part };
        }
    }

    pub(crate) fn is_exhausted(&self) -> bool {
        self.limits.steps.is_some_and(|limit| self.steps_used.load(Relaxed) >= limit)
            || self.limits.bytes.is_some_and(|limit| self.bytes_used.load(Relaxed) > limit)
            || self.deadline.is_some_and(|deadline| Instant::now() > deadline)
    }
}

impl<'a, M: Model> Checker<'a, M> {
    pub(crate) fn new(
        model: &'a M,
        history: &'a [Operation<M::Input, M::Output>],
        limits: Limits,
        verbose: bool,
    ) -> Checker<'a, M> {
        for (at, Operation { call, ret, .. }) in history.iter().enumerate() {
            assert!(call <= ret, "operation {at} returns at {ret}, before its call at {call}");
        }
        let mut partitions = Vec::new();
        let mut undecided = Vec::new();
        for (at, operations) in model.partition(history).into_iter().enumerate() {
            undecided.push((at, Search::new(model, history, &operations, verbose)));
            partitions.push(PartitionReport {
                operations,
                verdict: Verdict::Unknown,
                counts: Counts::default(),
                partial_linearizations: Vec::new(),
            });
        }
        Checker { verbose, budget: Budget::new(limits), partitions, undecided }
    }

    fn run(mut self) -> Report {
        while !self.undecided.is_empty() && !self.budget.is_exhausted() {
            let refuted = self.run_round();
            if refuted && !self.verbose {
                break;
            }
        }
        self.into_report()
    }

    /// Runs one slice of each undecided partition, and returns whether any was refuted. Stops at a
    /// limit or, unless verbose, at the first refutation.
    fn run_round(&mut self) -> bool {
        let mut refuted = false;
        for (at, mut search) in std::mem::take(&mut self.undecided) {
            if (refuted && !self.verbose) || self.budget.is_exhausted() {
                self.undecided.push((at, search));
                continue;
            }
            let verdict = self.budget.run_slice(&mut search);
            refuted |= verdict == Verdict::Illegal;
            if verdict == Verdict::Unknown {
                self.undecided.push((at, search));
            } else {
                self.record_verdict(at, search, verdict);
            }
        }
        refuted
    }

    pub(crate) fn record_verdict(&mut self, at: usize, search: Search<'a, M>, verdict: Verdict) {
        self.budget.bytes_used.fetch_sub(search.memory_bytes(), Relaxed);
        let partition = &mut self.partitions[at];
        partition.verdict = verdict;
        partition.counts = search.counts();
        partition.partial_linearizations = search.partial_linearizations();
    }

    /// Ends the searches that are still open, and returns the report.
    pub(crate) fn into_report(mut self) -> Report {
        for (at, search) in std::mem::take(&mut self.undecided) {
            self.record_verdict(at, search, Verdict::Unknown);
        }
        let any = |verdict| self.partitions.iter().any(|part| part.verdict == verdict);
        let verdict = if any(Verdict::Illegal) {
            Verdict::Illegal
        } else if any(Verdict::Unknown) {
            Verdict::Unknown
        } else {
            Verdict::Ok
        };
        let counts =
            self.partitions.iter().map(|part| part.counts).fold(Counts::default(), |sum, part| {
                Counts {
                    steps: sum.steps + part.steps,
                    insertions: sum.insertions + part.insertions,
                    depth: sum.depth.max(part.depth),
                }
            });
        Report { verdict, counts, partitions: self.partitions }
    }
}
