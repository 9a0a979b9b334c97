//! Runs the trials of `lab explain` on all cores, each in its own process.

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use indicatif::{ProgressBar, ProgressStyle};
use record::FailureKind;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::{Clock, Failure, Run, RunMode, Runner, Seeds, logs};

use super::run_spec::RunSpec;

/// The timeout of a trial until the typical duration of a run is known.
const INITIAL_TIMEOUT: Duration = Duration::from_mins(3);

/// A virtual time limit that no test reaches.
pub(super) const NO_TIME_LIMIT: Duration = Duration::from_secs(1_000_000);

#[derive(Clone, Debug)]
pub(super) struct FailedRun<'a> {
    pub(super) spec: RunSpec<'a>,
    pub(super) failure: Failure,
    peers: usize,
    pub(super) rpcs: u64,
    pub(super) faults: u64,
    pub(super) virtual_time: Duration,
    pub(super) hash: String,
    /// The wall-clock time of its process.
    pub(super) wall_time: Duration,
}

impl FailedRun<'_> {
    /// Returns the cost that the search minimizes.
    pub(super) fn cost(&self) -> (u64, u64, Duration) {
        (self.rpcs, self.faults, self.virtual_time)
    }

    /// Returns whether the history check failed.
    pub(super) fn has_wrong_history(&self) -> bool {
        self.failure.finding.kind == FailureKind::WrongHistory
    }

    /// Returns whether a client got a wrong result, as found by the history check or an assertion.
    pub(super) fn has_wrong_result(&self) -> bool {
        self.failure.finding.kind.is_about_result()
    }

    /// Returns whether two runs fail in the same way, so that the same bug is the likely cause.
    pub(super) fn fails_like(&self, other: &FailedRun<'_>) -> bool {
        if self.violation() != other.violation()
            || self.failure.finding.causes != other.failure.finding.causes
        {
            return false;
        }
        if self.has_wrong_result() {
            return other.has_wrong_result();
        }
        // Very different bugs miss the same deadline, so the workload must match too.
        if self.failure.finding.kind.may_be_due_to_waits()
            && (self.spec.test != other.spec.test || (self.peers == 1) != (other.peers == 1))
        {
            return false;
        }
        self.failed_check() == other.failed_check()
    }

    /// Returns the violated invariant, and the source location of the step that violated it.
    fn violation(&self) -> Option<(&str, Option<&str>)> {
        let breach = self.failure.finding.breach.as_ref()?;
        Some((&breach.rule, breach.place.as_deref()))
    }

    fn failed_check(&self) -> (FailureKind, Option<&String>) {
        let Failure { finding, place, .. } = &self.failure;
        (finding.kind, finding.check.as_ref().or(place.as_ref()))
    }
}

/// How much of a bundle to record.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum BundleScope {
    /// Only the trace summary, which takes half the time.
    Summary,
    Full,
}

/// The outcome of a trial.
pub(super) enum Trial<'a> {
    Failed(Box<FailedRun<'a>>),
    /// The run passed, or reached its limit.
    Passed,
    /// Ctrl-C or the deadline stopped the trial.
    Stopped,
    /// The test is not simulated, or its process hung or aborted. The text says which.
    Unusable(String),
}

/// Runs trials, counts them and shows the progress.
pub(super) struct Trials {
    runner: Runner,
    count: AtomicU64,
    pub(super) progress: ProgressBar,
}

impl Trials {
    /// Creates a runner that stops all trials at `end`.
    pub(super) fn new(end: Instant) -> Result<Self> {
        let mut runner =
            Runner::new(Clock::Virtual, Some(INITIAL_TIMEOUT), StopFlag::on_signals()?)
                .context("cannot prepare the runs")?;
        runner.deadline = Some(end);
        let style = ProgressStyle::with_template("{elapsed} {pos} tries, {msg}");
        let progress = ProgressBar::no_length().with_style(style.expect("the template is valid"));
        Ok(Trials { runner, count: 0.into(), progress })
    }

    /// From now on, times out a trial that takes far longer than `usual`, and stops all at `end`.
    pub(super) fn set_time_limits(&mut self, usual: &FailedRun<'_>, end: Instant) {
        self.runner.deadline = Some(end);
        self.runner.timeout = Some(Duration::from_secs(2) + 4 * usual.wall_time);
    }

    /// Returns whether another trial may begin.
    pub(super) fn has_time(&self, deadline: Instant) -> bool {
        Instant::now() < deadline && !self.runner.stop.interrupted()
    }

    /// Calls `work` in a loop on all cores, until it returns false or the deadline passes.
    pub(super) fn repeat_on_all_cores(&self, deadline: Instant, work: impl Fn() -> bool + Sync) {
        std::thread::scope(|scope| {
            for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
                scope.spawn(|| while self.has_time(deadline) && work() {});
            }
        });
    }

    /// Runs a trial with a limit on virtual time.
    pub(super) fn run<'a>(&self, spec: &RunSpec<'a>, stop: Duration) -> Trial<'a> {
        self.run_limited(spec, stop, u64::MAX)
    }

    /// Runs a trial with limits on virtual time and on the number of RPCs.
    pub(super) fn run_limited<'a>(
        &self,
        spec: &RunSpec<'a>,
        stop: Duration,
        calls: u64,
    ) -> Trial<'a> {
        self.progress.set_position(self.count.fetch_add(1, Relaxed) + 1);
        let limits = format!("stop:{},calls:{}", stop.as_micros(), calls.saturating_add(1));
        match self.execute(spec, &[limits], None) {
            // A test may go on after its failure. If a limit ends it, its true length is unknown.
            Trial::Failed(found) if found.virtual_time >= stop || found.rpcs > calls => {
                Trial::Passed
            }
            tried => tried,
        }
    }

    /// Runs a whole test, which makes many runs if it injects faults systematically.
    pub(super) fn run_test<'a>(&self, spec: &RunSpec<'a>) -> Trial<'a> {
        self.progress.set_position(self.count.fetch_add(1, Relaxed) + 1);
        self.execute(spec, &[format!("sweep,stop:{}", NO_TIME_LIMIT.as_micros())], None)
    }

    /// Repeats a failed run, and writes its bundle into a folder. Returns `None` if it is stopped.
    pub(super) fn record_bundle<'a>(
        &self,
        found: &FailedRun<'a>,
        folder: &Path,
        scope: BundleScope,
    ) -> Result<Option<FailedRun<'a>>> {
        let folder = std::path::absolute(folder)?;
        // Without any edit, systematic fault injection would start over.
        let edit = if scope == BundleScope::Summary { "story" } else { "states:0" };
        match self.execute(&found.spec, &[edit.to_owned()], Some(&folder)) {
            // The process may have reported its run, but not finished the bundle.
            _ if self.runner.deadline.is_some_and(|end| !self.has_time(end)) => Ok(None),
            Trial::Failed(again) if again.hash == found.hash => Ok(Some(*again)),
            Trial::Unusable(why) => bail!(why),
            _ => bail!(
                "seed {:#x} gives a different run each time, so no search is possible: run the \
                 test with LAB_CHECK=1 to find out why",
                found.spec.seed
            ),
        }
    }

    /// Clears the progress line, and returns the number of trials.
    pub(super) fn finish(&self) -> u64 {
        self.progress.finish_and_clear();
        self.count.load(Relaxed)
    }

    fn execute<'a>(&self, spec: &RunSpec<'a>, more: &[String], folder: Option<&Path>) -> Trial<'a> {
        let (test, seeds) = (spec.test, Seeds { start: spec.seed, count: 1 });
        let outcome =
            match self.runner.run(test, seeds, RunMode::Edited(&spec.format_edits(more), folder)) {
                Ok(outcome) => outcome,
                Err(error) => {
                    return Trial::Unusable(format!("cannot run {}: {error}", test.name()));
                }
            };
        let output = logs::read_tail(&outcome.output, 1000).unwrap_or_default();
        outcome.remove_output();
        let Some(run) = outcome.runs.into_iter().next() else {
            return Trial::Stopped;
        };
        let Run { metrics, failure, .. } = run;
        match (metrics.filter(|metrics| metrics.is_simulation()), failure) {
            (Some(_), None) => Trial::Passed,
            (Some(metrics), Some(failure)) => Trial::Failed(Box::new(FailedRun {
                spec: spec.with_faults(metrics.injected_faults),
                failure,
                peers: metrics.peers,
                rpcs: metrics.rpcs,
                faults: metrics.faults,
                virtual_time: Duration::try_from_secs_f64(metrics.clock_seconds)
                    .unwrap_or(NO_TIME_LIMIT),
                hash: metrics.hash,
                wall_time: outcome.exit.wall_time,
            })),
            (None, Some(failure)) => {
                let output = String::from_utf8_lossy(&output);
                let error = output.lines().find_map(|line| line.strip_prefix("error: "));
                let why = error.or(failure.message.lines().next()).unwrap_or_default();
                Trial::Unusable(format!("{} with seed {:#x}: {why}", test.name(), spec.seed))
            }
            (None, None) => Trial::Unusable(format!("{} is not a simulated test", test.name())),
        }
    }
}
