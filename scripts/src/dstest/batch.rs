//! Runs a batch of tests: worker threads take chunks of seeds until none are left or they are
//! stopped.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Condvar, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use printing::{escaped, escaped_name};
use record::FailureKind;

use super::options::Options;
use super::paint::Paint;
use super::plan::{Chunk, Next, Plan, Rules};
use super::screen::{Left, Screen};
use crate::runner::logs::Folder;
use crate::runner::results::{Failed, Results, Signature};
use crate::runner::workspace::Test;
use crate::runner::{Clock, Outcome, Purpose, Run, Runner, Seeds, replay};

/// How often an idle worker checks for a signal, which does not wake it.
const POLL: Duration = Duration::from_millis(100);

/// The state that the workers share.
#[derive(Debug)]
pub(crate) struct Batch<'a> {
    /// The user's options.
    pub(crate) options: &'a Options,
    /// The tests to run.
    pub(crate) tests: &'a [Test],
    /// Their names for the user.
    labels: Vec<String>,
    /// Runs the tests.
    pub(crate) runner: &'a Runner,
    /// The command that repeats a run by hand.
    pub(crate) replay: &'a replay::Command,
    /// The folder for logs.
    pub(crate) folder: Folder,
    /// Shows progress and failures.
    pub(crate) screen: Screen,
    pub(crate) paint: Paint,
    state: Mutex<State>,
    /// Wakes waiting workers when a worker hands a chunk back.
    handed_back: Condvar,
}

#[derive(Debug)]
struct State {
    plan: Plan,
    results: Results,
    left: u64,
    /// The number of failures of each kind so far. dstest keeps the logs of the first
    /// failures of a kind.
    kept: BTreeMap<Signature, u64>,
    /// An error after which no test can run. It ends the batch.
    broken: Option<io::Error>,
}

/// A run whose log may be kept.
struct FinishedRun {
    run: Run,
    /// The number of finished runs of all tests, including this run.
    number: u64,
}

impl<'a> Batch<'a> {
    /// Creates a batch without starting it.
    pub(crate) fn new(
        options: &'a Options,
        tests: &'a [Test],
        runner: &'a Runner,
        replay: &'a replay::Command,
        folder: Folder,
        paint: Paint,
    ) -> Self {
        let results = Results::new(options.clock(), tests);
        let labels = Vec::from_iter(results.tests.iter().map(|tally| results.label(tally)));
        let screen = Screen::new(&Vec::from_iter(labels.iter().map(String::as_str)), paint);
        let state = State {
            plan: Plan::new(rules(options), tests.len()),
            results,
            left: 0,
            kept: BTreeMap::new(),
            broken: None,
        };
        Batch {
            options,
            tests,
            runner,
            replay,
            folder,
            labels,
            screen,
            paint,
            state: Mutex::new(state),
            handed_back: Condvar::new(),
        }
    }

    /// Runs all tests; with `--loop`, again and again. Returns the results. If an error
    /// ended the batch, also returns this error.
    pub(crate) fn run(self, starts: &[u64]) -> (Results, Option<io::Error>) {
        let began = Instant::now();
        let (mut iter, mut done) = (self.options.iter, 0_u64);
        loop {
            self.round(starts, done, iter);
            let broken = self.state().broken.is_some();
            if !self.options.looped || broken || self.runner.stop.requested() {
                break;
            }
            done = done.wrapping_add(iter);
            iter = iter.saturating_mul(self.options.growth);
            let text = format!("Increasing iterations to {iter}");
            self.screen.say(&self.paint.yellow(&text));
        }
        self.screen.clear();
        let state = self.state.into_inner().expect("no worker has panicked");
        let mut results = state.results;
        results.wall_s = began.elapsed().as_secs_f64();
        results.interrupted = state.left > 0 || self.options.looped;
        (results, state.broken)
    }

    /// Runs `iter` seeds of every test, beginning after the `done` seeds that have run.
    fn round(&self, starts: &[u64], done: u64, iter: u64) {
        let mut state = self.state();
        for (test, start) in starts.iter().enumerate() {
            let seeds = Seeds { start: start.wrapping_add(done), count: iter };
            let shard = self.options.shard;
            let seeds = shard.map_or(seeds, |shard| seeds.part(shard.index, shard.of));
            state.left += seeds.count;
            state.plan.add(test, seeds);
            self.screen.expect(test, seeds.count);
        }
        drop(state);
        std::thread::scope(|scope| {
            for _ in 0..self.options.workers() {
                scope.spawn(|| self.work());
            }
        });
    }

    fn work(&self) {
        while let Some(chunk) = self.take() {
            let test = &self.tests[chunk.test];
            match self.runner.run(test, chunk.seeds, self.purpose()) {
                Ok(outcome) => self.record(chunk, &outcome),
                Err(error) => self.give_up(error),
            }
        }
    }

    /// Waits for the next chunk and returns it. Returns `None` at the end of the batch.
    fn take(&self) -> Option<Chunk> {
        let mut state = self.state();
        while !self.runner.stop.requested() {
            match state.plan.next() {
                Next::Run(chunk) => return Some(chunk),
                Next::Done => return None,
                Next::Wait => {
                    let woken = self.handed_back.wait_timeout(state, POLL);
                    (state, _) = woken.expect("no worker has panicked");
                }
            }
        }
        None
    }

    /// Returns the purpose of a process of the batch. Debug lines cost time, so a
    /// process writes them only if dstest may keep the output of this process as a log.
    fn purpose(&self) -> Purpose<'static> {
        match (self.options.archive, self.options.clock(), self.options.verbose) {
            (true, _, level) | (false, Clock::Real, level @ 1..) => Purpose::Verbose(level.min(2)),
            _ => Purpose::Batch,
        }
    }

    /// Adds the outcome of a chunk to the results and keeps logs.
    fn record(&self, chunk: Chunk, outcome: &Outcome) {
        let mut failures = outcome.runs.iter().filter_map(|run| run.failure.as_ref());
        if chunk.seeds.count > 1 && failures.any(|it| it.finding.kind == FailureKind::Forged) {
            return self.repeat_singly(chunk, outcome);
        }
        let failed = outcome.runs.iter().any(|run| run.failure.is_some());
        if failed && self.options.until_fail {
            // End the batch before the rest of this chunk goes back to the plan.
            // Otherwise another worker could take the rest.
            self.runner.stop.end_batch();
        }
        let finished = self.count(chunk, outcome);
        self.handed_back.notify_all();
        for finished in finished {
            match &finished.run.failure {
                Some(_) => self.failure(chunk.test, outcome, finished),
                None => self.archive(chunk.test, outcome, &finished),
            }
        }
        outcome.discard();
    }

    /// Requeues a chunk to run one seed per process: a corrupt report does not show the guilty
    /// seed.
    fn repeat_singly(&self, chunk: Chunk, outcome: &Outcome) {
        let mut state = self.state();
        state.plan.set_regular(chunk.test, false);
        state.plan.hand_back(chunk, 0, outcome.ended.wall);
        self.handed_back.notify_all();
        outcome.discard();
    }

    /// Adds the runs of a chunk to the results. Returns the runs whose logs may be kept.
    fn count(&self, chunk: Chunk, outcome: &Outcome) -> Vec<FinishedRun> {
        let mut state = self.state();
        let runs = &outcome.runs;
        let failed = runs.iter().filter(|run| run.failure.is_some()).count() as u64;
        if outcome.is_regular {
            state.plan.set_regular(chunk.test, true);
        }
        state.plan.hand_back(chunk, runs.len() as u64, outcome.ended.wall);
        state.left -= runs.len() as u64;
        let mut finished = Vec::new();
        for run in runs {
            state.results.tests[chunk.test].run(run);
            if run.failure.is_some() || self.options.archive {
                finished.push(FinishedRun { run: run.clone(), number: state.results.runs() });
            }
        }
        state.results.tests[chunk.test].process(&outcome.ended);
        let left = Left { runs: state.left, time: state.plan.time_left() };
        self.screen.advance(chunk.test, runs.len() as u64 - failed, failed, left);
        finished
    }

    fn archive(&self, test: usize, outcome: &Outcome, finished: &FinishedRun) {
        let log = self.folder.log(self.tests[test].name(), finished.number);
        if let Err(error) = self.folder.keep(&outcome.output, &log) {
            self.screen.say(&self.paint.yellow(&escaped(&format!("{error:#}"))));
        }
    }

    /// Reports a failed run. Also keeps the run's log, unless dstest has already kept
    /// enough logs of this kind of failure.
    fn failure(&self, test: usize, outcome: &Outcome, finished: FinishedRun) {
        let FinishedRun { run, number } = finished;
        let tested = &self.tests[test];
        let mut failed = self.replay.failed(tested, run.clone());
        let mut text = format!("Failed test {} - ", self.paint.red(&self.labels[test]));
        if self.is_kept(&failed) {
            let log = self.folder.log(tested.name(), number);
            text.push_str(&self.explain(test, outcome, &run, log, &mut failed));
        } else {
            text.push_str(&format!(
                "seed {:#x}, no log: dstest has kept enough logs of this kind of failure (--keep)",
                run.seed
            ));
        }
        self.screen.say(&text);
        self.state().results.tests[test].failure(failed);
    }

    /// Counts a failure by its signature, and returns whether to keep its log.
    fn is_kept(&self, failed: &Failed) -> bool {
        let mut state = self.state();
        let kept = state.kept.entry(failed.signature()).or_default();
        *kept += 1;
        self.options.keep().is_none_or(|keep| *kept <= keep)
    }

    /// Keeps the log and the bundle of a failure. Returns lines with their paths and with
    /// the command that replays the failure.
    fn explain(
        &self,
        test: usize,
        outcome: &Outcome,
        run: &Run,
        log: PathBuf,
        failed: &mut Failed,
    ) -> String {
        let mut lines = Vec::new();
        let is_simulated = self.options.clock() == Clock::Virtual && !run.was_real();
        let replayed = is_simulated && !self.runner.stop.interrupted();
        let bundles = self.bundles(test);
        let test = &self.tests[test];
        let kept = if replayed {
            self.keep_replay(test, outcome, run, &log, &bundles)
        } else {
            self.folder.keep(&outcome.output, &log).map(|()| None)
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
        let bundle = bundles.bundle(test.name(), run.seed);
        if replayed && bundle.join("bundle.json").exists() {
            lines.push(format!("bundle: {}", escaped_name(&bundle)));
            failed.bundle = Some(bundle);
        }
        lines.iter().map(|line| escaped(line)).collect::<Vec<_>>().join("\n    ")
    }

    /// Returns the folder for the bundles of a test. Tests with equal names and seeds would replace
    /// each other's bundles, so each of them gets a folder of its own.
    fn bundles(&self, test: usize) -> Folder {
        let label = &self.labels[test];
        let may_collide = label != self.tests[test].name() && self.options.seed_start.is_some();
        self.folder.inner(may_collide.then(|| label.replace("::", "-").replace(':', "-")))
    }

    /// Runs the failed seed again and keeps the log and the bundle of the second run. Do
    /// not call this in real time, because a run in real time cannot be repeated. Do not
    /// call it after Ctrl-C either, because the second run would take too long. Returns a
    /// warning if the two runs differ.
    fn keep_replay(
        &self,
        test: &Test,
        outcome: &Outcome,
        run: &Run,
        log: &Path,
        bundles: &Folder,
    ) -> Result<Option<String>> {
        self.folder.prepare(log)?;
        let again =
            replay::again(self.runner, test, run, self.options.verbose, &bundles.absolute());
        let (again, warning) = again.context("cannot run the seed again")?;
        // If the second run has no result, keep the first log. For example, Ctrl-C may
        // have ended the second run.
        let is_unfinished = again.runs.first().is_none_or(|it| replay::lacks_report(run, it));
        let output = if is_unfinished { &outcome.output } else { &again.output };
        let kept = self.folder.keep(output, log).map(|()| warning);
        again.discard();
        kept
    }

    /// Ends the batch because no test can run. Only the first error is reported.
    fn give_up(&self, error: io::Error) {
        self.state().broken.get_or_insert(error);
        self.runner.stop.end_batch();
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no worker has panicked")
    }
}

fn rules(options: &Options) -> Rules {
    Rules {
        sequential: options.sequential,
        single: options.clock() == Clock::Real || options.archive,
        workers: options.workers(),
    }
}
