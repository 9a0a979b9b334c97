//! Runs tests with successive seeds until one fails, and checks that the seeded bug is the cause.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::thread;

use anyhow::{Context, Result};
use record::FailureKind;
use toolbox::files::error_context;
use toolbox::runner::workspace::Test;
use toolbox::runner::{Metrics, RunMode, Runner, Seeds, logs};

use super::runners::counts_as_caught;
use super::unless_interrupted;

/// The number of bytes at the end of a test's output that contain its failure report.
const MAX_REPORT_BYTES: u64 = 8 << 20;

#[derive(Debug)]
pub(super) struct FailedRun {
    pub(super) test: Test,
    pub(super) seed: u64,
    pub(super) kind: FailureKind,
    pub(super) message: String,
    /// The causes that the failure report names.
    pub(super) causes: Vec<String>,
    pub(super) output: String,
}

/// The result of one process of a test.
pub(super) struct ProcessResult {
    /// The first run that has failed.
    pub(super) failed: Option<FailedRun>,
    cpu_secs: f64,
    /// The time that counts towards a limit, in seconds.
    used_secs: f64,
}

#[derive(Default)]
pub(super) struct SearchResult {
    /// The failure that has ended the search.
    pub(super) failed: Option<FailedRun>,
    /// Whether this run also fails without the bug.
    pub(super) is_false_alarm: bool,
    /// The runs without a verdict. Their tests were dropped from the search.
    pub(super) unfinished: Vec<FailedRun>,
    /// The number of seeds with which every other test has passed.
    pub(super) seeds: u64,
    pub(super) cpu_secs: f64,
}

impl SearchResult {
    pub(super) fn is_caught(&self) -> bool {
        self.failed.is_some() && !self.is_false_alarm
    }
}

/// Whether to stop starting tests once one has caught the bug.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum StopAt {
    FirstCatch,
    End,
}

/// Runs tests until one fails.
pub(super) struct Search {
    /// The number of tests that run in parallel.
    jobs: u64,
    /// The time after which a search ends early.
    max_secs: f64,
    /// Measured when each test last passed.
    secs_per_seed: Mutex<BTreeMap<(String, String), f64>>,
}

impl Search {
    pub(super) fn new(jobs: u64, max_secs: Option<f64>) -> Self {
        Search {
            jobs,
            max_secs: max_secs.unwrap_or(f64::INFINITY),
            secs_per_seed: Mutex::default(),
        }
    }

    /// Runs the tests in rounds, up to the first failure. A round runs every test with new
    /// seeds: as many as all earlier rounds together. The first rounds are short, so a test
    /// that finds the bug quickly does not wait long for slow tests.
    ///
    /// `without_bug` repeats a failed run without the bug, and returns its failure.
    pub(super) fn find(
        &self,
        runner: &Runner,
        mut tests: Vec<&Test>,
        seeds: Seeds,
        mut without_bug: impl FnMut(&FailedRun) -> Result<Option<FailedRun>>,
    ) -> Result<SearchResult> {
        // Cheapest first: a quick failure saves the slow systematic fault injection.
        let secs_per_seed = self.secs_per_seed.lock().expect("no worker panics here").clone();
        let cost = |test: &Test| secs_per_seed.get(&test_id(test)).copied().unwrap_or_default();
        tests.sort_by(|one, other| cost(one).total_cmp(&cost(other)));
        let mut found = SearchResult::default();
        let mut used_secs = 0.0;
        while found.seeds < seeds.count && !tests.is_empty() {
            let done = found.seeds;
            let round = Seeds { start: seeds.nth(done), count: done.clamp(1, seeds.count - done) };
            let mut waiting = tests.clone();
            while !waiting.is_empty() {
                // Every test gets its first seed, however long this takes.
                let secs_left = if done == 0 { f64::INFINITY } else { self.max_secs - used_secs };
                for result in
                    self.run_all(runner, &mut waiting, round, StopAt::FirstCatch, secs_left)?
                {
                    found.cpu_secs += result.cpu_secs;
                    let Some(mut failed) = result.failed else {
                        used_secs += result.used_secs;
                        continue;
                    };
                    if counts_as_caught(failed.kind) {
                        match without_bug(&failed)? {
                            // The control run gave no verdict, so the failure proves nothing.
                            Some(again) if !counts_as_caught(again.kind) => failed = again,
                            again => {
                                found.is_false_alarm = again.is_some();
                                found.failed = Some(failed);
                                return Ok(found);
                            }
                        }
                    }
                    // With the next seed, it would probably take the whole timeout again.
                    tests.retain(|test| **test != failed.test);
                    found.unfinished.push(failed);
                }
                if done > 0 && used_secs > self.max_secs {
                    return Ok(found);
                }
            }
            found.seeds += round.count;
        }
        Ok(found)
    }

    /// Takes tests from the front of `waiting`, and runs them in parallel. No test starts after the
    /// passed ones have used `secs_left`.
    pub(super) fn run_all(
        &self,
        runner: &Runner,
        waiting: &mut Vec<&Test>,
        seeds: Seeds,
        stop_at: StopAt,
        secs_left: f64,
    ) -> Result<Vec<ProcessResult>> {
        let queue = Mutex::new(TestQueue { waiting, secs_left, is_closed: false });
        let lock = || queue.lock().expect("no worker panics here");
        let next = || lock().next();
        let work = || {
            let mut all = Vec::new();
            while let Some(test) = next() {
                let result = run(runner, test, seeds).inspect_err(|_| lock().is_closed = true)?;
                if let Some(failed) = &result.failed {
                    lock().is_closed |=
                        stop_at == StopAt::FirstCatch && counts_as_caught(failed.kind);
                } else {
                    lock().secs_left -= result.used_secs;
                    let mut secs_per_seed =
                        self.secs_per_seed.lock().expect("no worker panics here");
                    secs_per_seed.insert(test_id(test), result.used_secs / seeds.count as f64);
                }
                all.push(result);
            }
            anyhow::Ok(all)
        };
        let mut all = Vec::new();
        thread::scope(|scope| {
            let workers: Vec<_> = (0..self.jobs).map(|_| scope.spawn(work)).collect();
            for worker in workers {
                all.extend(worker.join().expect("no worker panics")?);
            }
            anyhow::Ok(())
        })?;
        all.sort_by_key(|result| result.failed.as_ref().map(|failed| test_id(&failed.test)));
        Ok(all)
    }
}

/// Returns the package and the path of a test, which identify it across builds.
pub(super) fn test_id(test: &Test) -> (String, String) {
    (test.package.clone(), test.path.clone())
}

/// The tests that the workers share.
struct TestQueue<'a, 't> {
    waiting: &'a mut Vec<&'t Test>,
    secs_left: f64,
    is_closed: bool,
}

impl<'t> TestQueue<'_, 't> {
    fn next(&mut self) -> Option<&'t Test> {
        if self.is_closed || self.secs_left < 0.0 || self.waiting.is_empty() {
            return None;
        }
        Some(self.waiting.remove(0))
    }
}

/// Runs a test in one process. For a simulation, CPU time counts towards a limit,
/// so that a busy machine does not shorten the search. For other tests, time on the
/// wall clock counts, because these tests mostly wait and use little CPU time.
fn run(runner: &Runner, test: &Test, seeds: Seeds) -> Result<ProcessResult> {
    let outcome = runner.run(test, seeds, RunMode::Batch);
    let outcome = outcome.with_context(|| format!("cannot run {}", test.name()))?;
    let output = logs::read_tail(&outcome.output, MAX_REPORT_BYTES);
    let output = output.with_context(|| error_context("read", &outcome.output))?;
    outcome.remove_output();
    let cpu_secs = (outcome.exit.user_time + outcome.exit.system_time).as_secs_f64();
    let mut measured = outcome.runs.iter().filter_map(|run| run.metrics.as_ref());
    let is_simulation = measured.any(Metrics::is_simulation);
    let used_secs = if is_simulation { cpu_secs } else { outcome.exit.wall_time.as_secs_f64() };
    let failed = outcome.runs.into_iter().find_map(|run| {
        let failure = run.failure?;
        let mut output = String::from_utf8_lossy(&output).into_owned();
        // Timeouts and crashes are not in the test's output, so append the runner's message.
        if run.metrics.is_none() {
            output += &format!("{}\n", failure.message);
        }
        Some(FailedRun {
            test: test.clone(),
            seed: run.seed,
            kind: failure.finding.kind,
            message: failure.message,
            causes: failure.finding.causes,
            output,
        })
    });
    unless_interrupted(&runner.stop, Ok(ProcessResult { failed, cpu_secs, used_secs }))
}

/// Runs a test with one seed, and returns its failure.
pub(super) fn run_seed(runner: &Runner, test: &Test, seed: u64) -> Result<Option<FailedRun>> {
    Ok(run(runner, test, Seeds { start: seed, count: 1 })?.failed)
}
