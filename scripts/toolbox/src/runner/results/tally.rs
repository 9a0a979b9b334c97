//! Counts and measures the runs of one test.

use record::line::Coverage;
use record::warning::WarnedRuns;
use serde::{Deserialize, Serialize};

use super::FailureRecord;
use crate::go_times;
use crate::plural::pluralize;
use crate::runner::merge::RangeSet;
use crate::runner::process::ExitInfo;
use crate::runner::replay::CommandBuilder;
use crate::runner::statistics::{Moments, wilson_interval};
use crate::runner::workspace::Test;
use crate::runner::{Clock, Run};

/// The results of a test.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Tally {
    pub package: String,
    /// The path of the test.
    pub test: String,
    /// Finished runs.
    pub runs: u64,
    pub failed: u64,
    /// The clock that the tester has reported for the runs. A test may insist on one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<Clock>,
    /// The seeds of the runs. Files of earlier versions lack them.
    #[serde(default, skip_serializing_if = "RangeSet::is_empty")]
    pub seeds: RangeSet,
    /// In merged results, the id of each batch.
    #[serde(default, skip_serializing_if = "RangeSet::is_empty")]
    pub batches: RangeSet,
    /// The seconds per run: CPU time in a batch with the virtual clock, otherwise time on the wall
    /// clock.
    pub time_s: Moments,
    /// The seconds per run on the run's own clock, virtual or real.
    pub virtual_s: Moments,
    /// Requests per run.
    pub rpcs: Moments,
    /// The number of inconclusive checks.
    #[serde(default)]
    pub unknown: u64,
    /// The runs that have passed with a warning.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<WarnedRuns>,
    /// In how many runs each kind of fault and each situation happened.
    #[serde(default, skip_serializing_if = "Coverage::is_empty")]
    pub coverage: Coverage<u64>,
    /// The time that all processes of the test used.
    pub processes: ProcessTimes,
    /// The failed runs, in the order in which they ended.
    pub failures: Vec<FailureRecord>,
}

/// Time that processes used, in seconds.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct ProcessTimes {
    /// On the wall clock.
    pub real_s: f64,
    /// CPU time in user code.
    pub user_s: f64,
    /// CPU time in the system.
    pub system_s: f64,
}

impl Tally {
    pub fn new(test: &Test) -> Self {
        Tally { package: test.package.clone(), test: test.path.clone(), ..Tally::default() }
    }

    /// Returns the name of the test's function.
    pub fn name(&self) -> &str {
        record::name::leaf(&self.test)
    }

    /// Adds a run. [`Tally::add_failure`] adds the details of a failure.
    pub fn add_run(&mut self, run: &Run) {
        self.runs += 1;
        self.seeds.insert(run.seed, run.seed);
        self.failed += u64::from(run.failure.is_some());
        if let Some(seconds) = run.seconds {
            self.time_s.add(seconds);
        }
        if let Some(metrics) = &run.metrics {
            self.clock = metrics.clock;
            self.virtual_s.add(metrics.clock_seconds);
            if metrics.counts_rpcs {
                self.rpcs.add(metrics.rpcs as f64);
            }
            self.unknown = self.unknown.saturating_add(metrics.undecided_checks);
            self.coverage.add(&metrics.coverage);
        }
    }

    /// Counts the warning of a passed run, if it has one. The grader does not call this, because a
    /// warning would give a secret seed away.
    pub fn add_warning(&mut self, test: &Test, run: &Run, commands: &CommandBuilder) {
        let warning = run.metrics.as_ref().and_then(|metrics| metrics.warning.clone());
        if let Some(warning) = warning.filter(|_| run.failure.is_none()) {
            let replay = commands.for_run(test, run.seed).line();
            WarnedRuns { replay, ..warning }.add_to(&mut self.warnings);
        }
    }

    /// Adds the time that a process used.
    pub fn add_process(&mut self, exit: &ExitInfo) {
        self.processes.real_s += exit.wall_time.as_secs_f64();
        self.processes.user_s += exit.user_time.as_secs_f64();
        self.processes.system_s += exit.system_time.as_secs_f64();
    }

    pub fn add_failure(&mut self, failed: FailureRecord) {
        self.failures.push(failed);
        assert!(self.failures.len() as u64 <= self.failed, "only failed runs have failures");
    }

    /// Adds a tally that shares no runs with this one.
    pub(in crate::runner) fn add(&mut self, other: Tally) {
        self.batches = self.batch_ids();
        self.batches.extend(&other.batch_ids());
        self.seeds.extend(&other.seeds);
        self.clock = self.clock.or(other.clock);
        self.runs += other.runs;
        self.failed += other.failed;
        self.time_s.merge(&other.time_s);
        self.virtual_s.merge(&other.virtual_s);
        self.rpcs.merge(&other.rpcs);
        self.unknown += other.unknown;
        for warned in &other.warnings {
            warned.add_to(&mut self.warnings);
        }
        self.coverage.add(&other.coverage);
        self.processes.real_s += other.processes.real_s;
        self.processes.user_s += other.processes.user_s;
        self.processes.system_s += other.processes.system_s;
        self.failures.extend(other.failures);
    }

    pub fn warned_runs(&self) -> u64 {
        self.warnings.iter().map(|warned| warned.runs).fold(0, u64::saturating_add)
    }

    pub fn failure_rate(&self) -> f64 {
        if self.runs == 0 { 0.0 } else { self.failed as f64 / self.runs as f64 }
    }

    /// Returns the 95 % confidence interval of the failure rate.
    pub fn confidence_interval(&self) -> (f64, f64) {
        wilson_interval(self.failed, self.runs)
    }

    /// Returns the seconds of a run in Go, if they were measured.
    pub fn go_seconds(&self) -> Option<f64> {
        go_times::go_seconds(&self.package, self.name())
    }
}

/// Returns a note if checks of these tests gave up. The runs count as passed, although their
/// histories may be wrong, so every report of a result must include this note.
pub fn describe_undecided<'a>(tests: impl IntoIterator<Item = &'a Tally>) -> Option<String> {
    let unknown = tests.into_iter().map(|tally| tally.unknown).fold(0, u64::saturating_add);
    (unknown > 0).then(|| format!("{} could not be decided", pluralize(unknown, "check")))
}
