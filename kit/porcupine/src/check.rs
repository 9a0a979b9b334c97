//! Checks a whole history: searches its [partitions](crate::Model::partition)
//! in turn, within limits.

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
const SLICE_STEPS: u64 = 512;

/// If a batch of steps takes longer than this, the limits are checked after the next single step.
const SLOW_BATCH_TIME: Duration = Duration::from_millis(1);

/// Limits on the cost of a check, over all partitions together.
///
/// Steps and bytes depend only on the history, so a check with only these
/// limits has the same verdict in every run. A time limit does not have this
/// property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of calls of [`Model::step`].
    pub steps: Option<u64>,
    /// The maximum memory for configurations in bytes, as the checker estimates
    /// it.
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

    /// A time limit of one second, as in the course, and a memory limit of 1
    /// GB.
    pub const ONE_SECOND: Limits =
        Limits { steps: None, bytes: Some(1_000_000_000), time: Some(Duration::from_secs(1)) };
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
    Check::new(model, history, limits, false).run()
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
    Check::new(model, history, limits, true).run()
}

/// Checks a history of events, as [`check_operations`] checks a history of
/// operations.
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
    /// The number of steps of all partitions so far.
    steps: AtomicU64,
    /// The memory of the undecided searches, in bytes.
    bytes: AtomicUsize,
}

/// A check in progress.
pub(crate) struct Check<'a, M: Model> {
    pub(crate) verbose: bool,
    pub(crate) budget: Budget,
    partitions: Vec<PartitionReport>,
    /// The searches of the undecided partitions, each with the partition's
    /// position in `partitions`.
    pub(crate) undecided: Vec<(usize, Search<'a, M>)>,
}

impl Budget {
    fn new(limits: Limits) -> Budget {
        // If the clock cannot represent the deadline, there is no time limit.
        let deadline = limits.time.and_then(|time| Instant::now().checked_add(time));
        Budget { limits, deadline, steps: AtomicU64::new(0), bytes: AtomicUsize::new(0) }
    }

    /// Searches a partition for at most `SLICE_STEPS` steps, or until a limit. A model's steps
    /// may be slow or need much memory, so this checks the limits after one step, and doubles the
    /// interval only while steps are fast.
    pub(crate) fn run_slice<M: Model>(&self, search: &mut Search<'_, M>) -> Verdict {
        let steps = self.steps.load(Relaxed);
        let mut left = self
            .limits
            .steps
            .map_or(SLICE_STEPS, |limit| limit.saturating_sub(steps))
            .min(SLICE_STEPS);
        let mut part = 1;
        loop {
            let start = self.deadline.map(|_| Instant::now());
            let (steps, bytes) = (search.counts().steps, search.bytes());
            let verdict = search.run(part.min(left));
            let ran = search.counts().steps - steps;
            left -= ran;
            self.steps.fetch_add(ran, Relaxed);
            self.bytes.fetch_add(search.bytes() - bytes, Relaxed);
            if verdict != Verdict::Unknown || left == 0 || self.is_exhausted() {
                return verdict;
            }
            let is_slow = start.is_some_and(|start| start.elapsed() > SLOW_BATCH_TIME);
            part = if is_slow { 1 } else { 2 * part };
        }
    }

    pub(crate) fn is_exhausted(&self) -> bool {
        self.limits.steps.is_some_and(|limit| self.steps.load(Relaxed) >= limit)
            || self.limits.bytes.is_some_and(|limit| self.bytes.load(Relaxed) > limit)
            || self.deadline.is_some_and(|deadline| Instant::now() > deadline)
    }
}

impl<'a, M: Model> Check<'a, M> {
    pub(crate) fn new(
        model: &'a M,
        history: &'a [Operation<M::Input, M::Output>],
        limits: Limits,
        verbose: bool,
    ) -> Check<'a, M> {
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
        Check { verbose, budget: Budget::new(limits), partitions, undecided }
    }

    fn run(mut self) -> Report {
        while !self.undecided.is_empty() && !self.budget.is_exhausted() {
            let refuted = self.run_round();
            if refuted && !self.verbose {
                break;
            }
        }
        self.report()
    }

    /// Searches each undecided partition for at most `SLICE_STEPS` steps. Returns
    /// whether a partition was refuted. Stops early when a limit is reached.
    /// Unless the check is verbose, it also stops at the first refutation.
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
                self.record(at, search, verdict);
            }
        }
        refuted
    }

    /// Records the result of a search.
    pub(crate) fn record(&mut self, at: usize, search: Search<'a, M>, verdict: Verdict) {
        self.budget.bytes.fetch_sub(search.bytes(), Relaxed);
        let partition = &mut self.partitions[at];
        partition.verdict = verdict;
        partition.counts = search.counts();
        partition.partial_linearizations = search.partial_linearizations();
    }

    /// Ends the searches that are still open, and returns the report.
    pub(crate) fn report(mut self) -> Report {
        for (at, search) in std::mem::take(&mut self.undecided) {
            self.record(at, search, Verdict::Unknown);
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
