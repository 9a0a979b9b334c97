//! Decides which runs of a test process passed, from its report, exit status and output.
//!
//! The report has a line per seed, but the harness's result overrides it: a test may expect a
//! panic, return an error after its last run, or not use the tester at all.

use record::line::Line;
use record::{FailureKind, Finding};

use super::process::ExitInfo;
use super::workspace::{Harness, Test};
use super::{Clock, ExitCause, Failure, Metrics, Run, Runner, Seeds, libtest, sandbox};

/// What is known about a process that has ended, apart from its report.
pub(super) struct FinishedProcess<'a> {
    pub(super) runner: &'a Runner,
    pub(super) test: &'a Test,
    pub(super) seeds: Seeds,
    pub(super) cause: ExitCause,
    pub(super) exit: ExitInfo,
    /// The end of the output.
    pub(super) output: &'a str,
}

impl FinishedProcess<'_> {
    /// Turns the report's lines into runs, one for each seed up to the first failure. For example,
    /// if the third of ten seeds fails, there are three runs.
    ///
    /// Also returns whether one process can run many seeds of this test; see
    /// [`super::Outcome::is_batchable`].
    pub(super) fn runs(&self, lines: Vec<Result<Line, String>>) -> (Vec<Run>, bool) {
        let count = lines.len();
        let is_readable = lines.iter().all(Result::is_ok);
        let mut runs = self.reported_runs(lines);
        let has_failed = runs.iter().any(|run| run.failure.is_some());
        let has_all = runs.len() as u64 == self.seeds.count;
        let is_batchable = self.is_success() && !has_failed && has_all && count == runs.len();
        if self.has_passed() && is_readable && (runs.is_empty() || self.seeds.count == 1) {
            self.mark_passed(&mut runs);
        } else if !(self.cause == ExitCause::Stopped || has_failed || has_all && self.is_success())
        {
            self.mark_failed(&mut runs, has_all);
        }
        runs.iter_mut().filter_map(|run| run.failure.as_mut()).for_each(classify_shortage);
        (runs, is_batchable)
    }

    /// Returns the runs in the report. All lines of one seed are one run.
    fn reported_runs(&self, lines: Vec<Result<Line, String>>) -> Vec<Run> {
        let mut runs: Vec<Run> = Vec::new();
        for line in lines {
            let offset = self.run_index(line.as_ref().ok(), runs.len());
            if offset == runs.len() {
                runs.push(self.empty_run(offset));
            }
            let run = &mut runs[offset];
            let failure = match line {
                Ok(line) => self.add_line(run, line),
                Err(message) => Some(runner_failure(FailureKind::Forged, message)),
            };
            run.failure = run.failure.take().or(failure);
        }
        let first_failed = runs.iter().position(|run| run.failure.is_some());
        runs.truncate(first_failed.map_or(runs.len(), |offset| offset + 1));
        runs
    }

    /// Returns the index of the run that a report line belongs to. For example, if the seeds begin
    /// at 10, a line with seed 12 belongs to run 2.
    ///
    /// `known` is the number of runs that the earlier lines have begun. A line with an unreadable
    /// or unexpected seed begins the next run, or joins the last one if all runs have begun.
    fn run_index(&self, line: Option<&Line>, known: usize) -> usize {
        let seed =
            line.and_then(|line| u64::from_str_radix(line.seed.strip_prefix("0x")?, 16).ok());
        let offset = seed.map_or(u64::MAX, |seed| seed.wrapping_sub(self.seeds.start));
        offset.min(known as u64).min(self.seeds.count - 1) as usize
    }

    /// Adds the figures of a line to its run. Returns the line's failure.
    fn add_line(&self, run: &mut Run, line: Line) -> Option<Failure> {
        let failure = line.failure();
        if self.runner.clock == Clock::Virtual {
            *run.seconds.get_or_insert(0.0) += line.cpu_s;
        }
        let metrics = run.metrics.get_or_insert_with(Metrics::default);
        metrics.clock_seconds += line.virtual_s;
        metrics.rpcs = metrics.rpcs.saturating_add(line.rpcs);
        metrics.counts_rpcs |= !line.uncounted;
        metrics.faults = metrics.faults.saturating_add(line.faults);
        metrics.undecided_checks = metrics.undecided_checks.saturating_add(line.unknown);
        if metrics.warning.as_ref().is_none_or(|known| !known.is_broken_rule) {
            metrics.warning = line.warning.or(metrics.warning.take());
        }
        metrics.clock = line.clock;
        metrics.peers = line.peers;
        metrics.hash = line.hash;
        metrics.injected_faults = line.edits;
        metrics.coverage = line.coverage;
        failure
    }

    /// Returns a run without a result. In real time a process makes only one run, so the run
    /// takes the time of the process.
    fn empty_run(&self, offset: usize) -> Run {
        let seconds =
            (self.runner.clock == Clock::Real).then_some(self.exit.wall_time.as_secs_f64());
        Run { seed: self.seeds.nth(offset as u64), seconds, metrics: None, failure: None }
    }

    fn is_success(&self) -> bool {
        self.cause == ExitCause::Exited && self.exit.status.success()
    }

    /// Returns whether `cargo test` would count the test as passed. Always false in a sandbox,
    /// because untrusted code could print that result itself.
    fn has_passed(&self) -> bool {
        let agrees = self.test.harness != Harness::Libtest || libtest::has_passed(self.output);
        self.is_success() && agrees && self.runner.sandbox.is_none()
    }

    fn mark_passed(&self, runs: &mut Vec<Run>) {
        if runs.is_empty() {
            runs.push(self.empty_run(0));
        }
        let cpu = self.exit.user_time + self.exit.system_time;
        runs[0].seconds.get_or_insert(cpu.as_secs_f64());
        runs[0].failure = None;
    }

    /// Marks the run in which the process ended as failed: the last one, if all were reported.
    fn mark_failed(&self, runs: &mut Vec<Run>, has_all: bool) {
        let status = self.exit.status;
        let failure = match &self.cause {
            ExitCause::TimedOut(limit) => runner_failure(
                FailureKind::TimedOut,
                format!("timed out after {} s", limit.as_secs_f64()),
            ),
            ExitCause::LimitExceeded(limit) => {
                runner_failure(FailureKind::Exceeded, format!("the run {limit}"))
            }
            _ => libtest::parse_failure(self.output).unwrap_or_else(|| {
                let message = match has_all {
                    true => format!("the process failed after its last run: {status}"),
                    false => {
                        format!("the run ended without a result, {status}{}", self.last_line())
                    }
                };
                runner_failure(FailureKind::Crashed, message)
            }),
        };
        if !has_all {
            runs.push(self.empty_run(runs.len()));
        }
        runs.last_mut().expect("a process has at least one seed").failure = Some(failure);
    }

    /// Returns the last line that the process wrote, which often says why it ended.
    fn last_line(&self) -> String {
        let line = self.output.lines().rev().find(|line| !line.trim().is_empty());
        line.map_or_default(|line| format!(": {}", line.trim()))
    }
}

/// Returns a failure that the runner has found itself.
fn runner_failure(kind: FailureKind, message: String) -> Failure {
    Failure { message, place: None, finding: Finding::new(kind) }
}

/// Reclassifies a failure that the host caused. OS errors reach us only as text, in a panic message
/// or in the last line of output.
fn classify_shortage(failure: &mut Failure) {
    use FailureKind::{Assertion, Crashed, Exceeded, Panic};
    let line = failure.message.lines().next().unwrap_or_default();
    let kind = &mut failure.finding.kind;
    if matches!(kind, Assertion | Crashed | Exceeded | Panic) && sandbox::is_resource_shortage(line)
    {
        *kind = FailureKind::Shortage;
    }
}
