//! Runs a batch of tests: worker threads take chunks of seeds until none are left or they are
//! stopped.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Condvar, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use anyhow::Result;
use printing::{escaped, escaped_name};
use record::FailureKind;
use toolbox::runner::logs::LogFolder;
use toolbox::runner::names::needs_real_clock;
use toolbox::runner::results::{FailureRecord, FailureSignature, Results};
use toolbox::runner::workspace::Test;
use toolbox::runner::{Clock, Outcome, Run, RunMode, Runner, Seeds, replay};

use super::colours::Colours;
use super::options::Options;
use super::progress::{Progress, RemainingWork};
use super::scheduler::{Chunk, NextAction, Policy, Scheduler};

/// How often an idle worker checks for a signal, which does not wake it.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A release build takes about four CPU minutes, and saves about a quarter of each run.
const MIN_CPU_SECONDS_FOR_RELEASE: f64 = 16.0 * 60.0;

/// A test's mean time counts after this much CPU time, because a process's first run is slow.
const WARM_UP_SECONDS: f64 = 0.25;

/// All kinds of failure together get this many times the logs of one kind.
const MAX_FULL_KINDS: u64 = 5;

/// The state that the workers share.
#[derive(Debug)]
pub(crate) struct Batch<'a> {
    pub(crate) options: &'a Options,
    pub(crate) tests: &'a [Test],
    /// The display name of each test.
    labels: Vec<String>,
    pub(crate) runner: &'a Runner,
    /// The command that repeats a run by hand.
    pub(crate) replay: &'a replay::CommandBuilder,
    pub(crate) folder: LogFolder,
    pub(crate) progress: Progress,
    pub(crate) colours: Colours,
    state: Mutex<State>,
    /// Wakes waiting workers when a worker hands a chunk back.
    chunk_returned: Condvar,
}

#[derive(Debug)]
struct State {
    scheduler: Scheduler,
    results: Results,
    runs_left: u64,
    /// Only the first failures with each signature keep their logs.
    failure_counts: BTreeMap<FailureSignature, u64>,
    /// The failures that were within the limit of their kind.
    wanted_logs: u64,
    /// The kinds of failure that are only counted, by test and by their signature without a replay.
    counted_kinds: BTreeMap<(usize, FailureSignature), FailureSignature>,
    may_suggest_release: bool,
    /// An error after which no test can run. It ends the batch.
    fatal_error: Option<io::Error>,
}

impl State {
    /// Estimates the CPU time of the simulated runs that are left.
    fn cpu_seconds_left(&self) -> f64 {
        let mut seconds = 0.0;
        for (test, tally) in self.results.tests.iter().enumerate() {
            let mean = tally.time_s.mean();
            if tally.clock == Some(Clock::Virtual) && mean * tally.runs as f64 > WARM_UP_SECONDS {
                seconds += mean * self.scheduler.waiting_runs(test) as f64;
            }
        }
        seconds
    }
}

/// A run whose log may be kept.
struct FinishedRun {
    run: Run,
    /// The number of finished runs of all tests, including this run.
    number: u64,
}

impl<'a> Batch<'a> {
    pub(crate) fn new(
        options: &'a Options,
        tests: &'a [Test],
        runner: &'a Runner,
        replay: &'a replay::CommandBuilder,
        folder: LogFolder,
        colours: Colours,
    ) -> Self {
        let results = Results::new(options.clock(), tests);
        let labels = Vec::from_iter(results.tests.iter().map(|tally| results.display_name(tally)));
        let progress = Progress::new(&Vec::from_iter(labels.iter().map(String::as_str)), colours);
        let state = State {
            scheduler: Scheduler::new(scheduling_policy(options), tests.len()),
            results,
            runs_left: 0,
            failure_counts: BTreeMap::new(),
            wanted_logs: 0,
            counted_kinds: BTreeMap::new(),
            may_suggest_release: !options.release
                && !options.dev
                && options.clock() == Clock::Virtual,
            fatal_error: None,
        };
        Batch {
            options,
            tests,
            runner,
            replay,
            folder,
            labels,
            progress,
            colours,
            state: Mutex::new(state),
            chunk_returned: Condvar::new(),
        }
    }

    /// Runs all tests; with `--loop`, again and again. Returns the results. If an error
    /// ended the batch, also returns this error.
    pub(crate) fn run(self, first_seeds: &[u64]) -> (Results, Option<io::Error>) {
        let began = Instant::now();
        let (mut iter, mut done) = (self.options.iter, 0_u64);
        loop {
            self.run_round(first_seeds, done, iter);
            let fatal_error = self.state().fatal_error.is_some();
            if !self.options.looped || fatal_error || self.runner.stop.is_requested() {
                break;
            }
            done = done.wrapping_add(iter);
            iter = iter.saturating_mul(self.options.growth);
            let text = format!("Increasing iterations to {iter}");
            self.progress.print_line(&self.colours.yellow(&text));
        }
        self.progress.clear();
        let state = self.state.into_inner().expect("no worker has panicked");
        let mut results = state.results;
        results.wall_s = began.elapsed().as_secs_f64();
        results.interrupted = state.runs_left > 0 || self.options.looped;
        (results, state.fatal_error)
    }

    /// Runs `iter` seeds of every test, beginning after the `done` seeds that have run.
    fn run_round(&self, first_seeds: &[u64], done: u64, iter: u64) {
        let mut state = self.state();
        for (test, start) in first_seeds.iter().enumerate() {
            let seeds = Seeds { start: start.wrapping_add(done), count: iter };
            let shard = self.options.shard;
            let seeds = shard.map_or(seeds, |shard| seeds.shard(shard.index, shard.count));
            state.runs_left += seeds.count;
            state.scheduler.add(test, seeds);
            self.progress.add_runs(test, seeds.count);
        }
        drop(state);
        std::thread::scope(|scope| {
            for _ in 0..self.options.workers() {
                scope.spawn(|| self.run_worker());
            }
        });
    }

    fn run_worker(&self) {
        while let Some(chunk) = self.take_chunk() {
            let test = &self.tests[chunk.test];
            let mode = self.run_mode(test);
            match self.runner.run(test, chunk.seeds, mode) {
                Ok(outcome) => self.record_outcome(chunk, mode, &outcome),
                Err(error) => self.abort(error),
            }
        }
    }

    /// Waits for the next chunk and returns it. Returns `None` at the end of the batch.
    fn take_chunk(&self) -> Option<Chunk> {
        let mut state = self.state();
        while !self.runner.stop.is_requested() {
            match state.scheduler.next() {
                NextAction::Run(chunk) => return Some(chunk),
                NextAction::Done => return None,
                NextAction::Wait => {
                    let woken = self.chunk_returned.wait_timeout(state, POLL_INTERVAL);
                    (state, _) = woken.expect("no worker has panicked");
                }
            }
        }
        None
    }

    /// Returns the purpose of a process of the batch. Debug lines cost time, so a
    /// process writes them only if dstest may keep the output of this process as a log.
    fn run_mode(&self, test: &Test) -> RunMode<'static> {
        let max_logs = self.options.max_logs().unwrap_or(u64::MAX);
        let has_enough_logs = self.state().failure_counts.values().any(|&count| count > max_logs);
        match (self.options.archive, self.options.clock(), self.options.verbose) {
            (true, _, level) | (false, Clock::Real, level @ 1..) => RunMode::Verbose(level.min(2)),
            (_, Clock::Virtual, _) if has_enough_logs && !needs_real_clock(test) => RunMode::Count,
            _ => RunMode::Batch,
        }
    }

    /// Adds the outcome of a chunk to the results and keeps logs.
    fn record_outcome(&self, chunk: Chunk, mode: RunMode<'_>, outcome: &Outcome) {
        let mut failures = outcome.runs.iter().filter_map(|run| run.failure.as_ref());
        if chunk.seeds.count > 1 && failures.any(|it| it.finding.kind == FailureKind::Forged) {
            return self.requeue_unbatched(chunk, outcome);
        }
        let failed = outcome.runs.iter().any(|run| run.failure.is_some());
        if failed && self.options.until_fail {
            // End the batch before the rest of this chunk goes back to the scheduler.
            // Otherwise another worker could take the rest.
            self.runner.stop.end_batch();
        }
        let finished = self.count_runs(chunk, outcome);
        self.chunk_returned.notify_all();
        for finished in finished {
            match &finished.run.failure {
                Some(_) => self.report_failure(chunk.test, mode, outcome, finished),
                None => self.archive_log(chunk.test, outcome, &finished),
            }
        }
        outcome.remove_output();
    }

    /// Requeues a chunk with one seed per process, to find the seed that corrupts the report.
    fn requeue_unbatched(&self, chunk: Chunk, outcome: &Outcome) {
        let mut state = self.state();
        state.scheduler.set_batchable(chunk.test, false);
        state.scheduler.return_chunk(chunk, 0, outcome.exit.wall_time);
        self.chunk_returned.notify_all();
        outcome.remove_output();
    }

    /// Adds the runs of a chunk to the results. Returns the runs whose logs may be kept.
    fn count_runs(&self, chunk: Chunk, outcome: &Outcome) -> Vec<FinishedRun> {
        let mut state = self.state();
        let runs = &outcome.runs;
        let failed = runs.iter().filter(|run| run.failure.is_some()).count() as u64;
        if outcome.is_batchable {
            state.scheduler.set_batchable(chunk.test, true);
        }
        state.scheduler.return_chunk(chunk, runs.len() as u64, outcome.exit.wall_time);
        state.runs_left -= runs.len() as u64;
        let mut finished = Vec::new();
        for run in runs {
            let tally = &mut state.results.tests[chunk.test];
            tally.add_run(run);
            tally.add_warning(&self.tests[chunk.test], run, self.replay);
            if run.failure.is_some() || self.options.archive {
                finished.push(FinishedRun { run: run.clone(), number: state.results.runs() });
            }
        }
        state.results.tests[chunk.test].add_process(&outcome.exit);
        let left = RemainingWork { runs: state.runs_left, time: state.scheduler.time_left() };
        self.progress.advance(chunk.test, runs.len() as u64 - failed, failed, left);
        if state.may_suggest_release && state.cpu_seconds_left() > MIN_CPU_SECONDS_FOR_RELEASE {
            state.may_suggest_release = false;
            self.progress.print_line("hint: this batch is so long that --release would save time");
        }
        finished
    }

    fn archive_log(&self, test: usize, outcome: &Outcome, finished: &FinishedRun) {
        let log = self.folder.log_path(self.tests[test].name(), finished.number);
        if let Err(error) = self.folder.save_log(&outcome.output, &log) {
            self.progress.print_line(&self.colours.yellow(&escaped(&format!("{error:#}"))));
        }
    }

    /// Reports a failed run and keeps its log. After enough logs of its kind, only counts it.
    fn report_failure(
        &self,
        test: usize,
        mode: RunMode<'_>,
        outcome: &Outcome,
        ended: FinishedRun,
    ) {
        let FinishedRun { mut run, number } = ended;
        let tested = &self.tests[test];
        let mut failed = self.replay.failure_record(tested, run.clone());
        let symptom = (test, failed.signature());
        if mode == RunMode::Count {
            failed.counted_as = self.state().counted_kinds.get(&symptom).cloned();
            if failed.counted_as.is_some() {
                return self.state().results.tests[test].add_failure(failed);
            }
            run = replay::diagnose(self.runner, tested, run);
            failed = self.replay.failure_record(tested, run.clone());
        }
        let kind = failed.signature();
        let max_logs = self.options.max_logs().unwrap_or(u64::MAX);
        let mut state = self.state();
        let count =
            *state.failure_counts.entry(kind.clone()).and_modify(|it| *it += 1).or_insert(1);
        let (surplus, scope) = if count > max_logs {
            (count - max_logs, "of this kind")
        } else {
            state.wanted_logs += 1;
            (state.wanted_logs.saturating_sub(max_logs.saturating_mul(MAX_FULL_KINDS)), "in all")
        };
        drop(state);
        let title = format!("Failed test {}", self.colours.red(&self.labels[test]));
        if surplus == 0 {
            let log = self.folder.log_path(tested.name(), number);
            let lines = self.save_artifacts(test, outcome, &run, log, &mut failed);
            self.progress.print_line(&format!("{title} - {lines}"));
        } else if surplus == 1 {
            self.progress.print_line(&format!(
                "{title} - no log\n    {}\n    dstest has enough logs {scope} (--keep), and \
                 only counts the others",
                escaped(&failed.headline())
            ));
        }
        let mut state = self.state();
        state.results.tests[test].add_failure(failed);
        if surplus > 0 && mode == RunMode::Count {
            state.counted_kinds.insert(symptom, kind);
        }
    }

    /// Keeps the log and the bundle of a failure. Returns lines with their paths and with
    /// the command that replays the failure.
    fn save_artifacts(
        &self,
        test: usize,
        outcome: &Outcome,
        run: &Run,
        log: PathBuf,
        failed: &mut FailureRecord,
    ) -> String {
        let mut lines = Vec::new();
        let is_simulated = self.options.clock() == Clock::Virtual && !run.used_real_clock();
        let replayed = is_simulated && !self.runner.stop.interrupted();
        let bundles = self.bundle_folder(test);
        let test = &self.tests[test];
        let kept = if replayed {
            self.save_replay(test, outcome, run, &log, &bundles)
        } else {
            self.folder.save_log(&outcome.output, &log).map(|()| None)
        };
        match kept {
            Ok(warning) => {
                lines.push(escaped_name(&log).into_owned());
                lines.extend(warning.map(|warning| format!("warning: {warning}")));
                failed.log = Some(log);
            }
            Err(error) => lines.push(format!("no log: {error:#}")),
        }
        lines.push(failed.headline());
        lines.push(format!("seed {:#x}: {}", failed.seed, failed.replay));
        let bundle = bundles.bundle_path(test.name(), run.seed);
        if replayed && bundle.join("bundle.json").exists() {
            lines.push(format!("bundle: {}", escaped_name(&bundle)));
            failed.bundle = Some(bundle);
        }
        lines.iter().map(|line| escaped(line)).collect::<Vec<_>>().join("\n    ")
    }

    /// Returns the folder for the bundles of a test. Tests with equal names and seeds would replace
    /// each other's bundles, so each of them gets a folder of its own.
    fn bundle_folder(&self, test: usize) -> LogFolder {
        let label = &self.labels[test];
        let may_collide = label != self.tests[test].name() && self.options.seed_start.is_some();
        self.folder.subfolder(may_collide.then(|| label.replace("::", "-").replace(':', "-")))
    }

    /// Replays the failed seed, and saves the replay's log and bundle. Returns a warning if the two
    /// runs differ, or if the replay cannot run. Do not call this for a real-time run, which is not
    /// reproducible, or after Ctrl-C, when the replay would take too long.
    fn save_replay(
        &self,
        test: &Test,
        outcome: &Outcome,
        run: &Run,
        log: &Path,
        bundles: &LogFolder,
    ) -> Result<Option<String>> {
        self.folder.create_log(log)?;
        let again =
            replay::rerun(self.runner, test, run, self.options.verbose, &bundles.absolute());
        let (again, warning) = match again {
            Ok(again) => again,
            Err(error) => {
                self.folder.save_log(&outcome.output, log)?;
                return Ok(Some(format!(
                    "this is the log of the run without debug lines: {error}"
                )));
            }
        };
        // If the second run has no result, keep the first log. For example, Ctrl-C may
        // have ended the second run.
        let is_unfinished = again.runs.first().is_none_or(|it| replay::lacks_report(run, it));
        let output = if is_unfinished { &outcome.output } else { &again.output };
        let kept = self.folder.save_log(output, log).map(|()| warning);
        again.remove_output();
        kept
    }

    /// Ends the batch because no test can run. Only the first error is reported.
    fn abort(&self, error: io::Error) {
        self.state().fatal_error.get_or_insert(error);
        self.runner.stop.end_batch();
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no worker has panicked")
    }
}

fn scheduling_policy(options: &Options) -> Policy {
    Policy {
        sequential: options.sequential,
        unbatched: options.clock() == Clock::Real || options.archive,
        workers: options.workers(),
    }
}
