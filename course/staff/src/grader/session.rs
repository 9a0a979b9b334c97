//! Runs the tests of one submission. Each run has its own process, so it cannot affect the next.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use record::{FailureKind, Finding};
use toolbox::runner::names::starts_processes;
use toolbox::runner::process::ExitInfo;
use toolbox::runner::results::Tally;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::Test;
use toolbox::runner::{
    Clock, Metrics, NO_STATE_CHECKS, Outcome, Run, RunMode, Runner, Seeds, logs, replay,
};

use super::build_workspace::{Artifacts, BuildWorkspace};
use super::concurrency::Machine;
use super::doubts::{Doubt, Kind, TIME_LIMIT_NOTE};
use super::points;
use super::results::TestGrade;
use super::scheme::{PlannedTest, Scheme};
use crate::sandbox::{Limits, Sandbox};

/// The resource limits of a simulated run.
pub(super) const RUN_LIMITS: Limits = Limits { cpu: 20, memory: 1 << 10, files: 64, processes: 64 };

/// The CPU seconds of a run in real time. Clients work as fast as they can there, on all cores.
const REAL_TIME_CPU_SECS: u64 = 600;

/// How many times more processes and memory a run may use if its servers are processes.
const MULTIPROCESS_LIMIT_FACTOR: u8 = 4;

/// The time limit for a run on the wall clock. It ends a run that only waits.
const TIMEOUT: Duration = Duration::from_mins(3);

/// The most runs with processes that a static adds to a test. They end earlier if one passes, or if
/// the test has lost all its points.
const MAX_STATIC_CHECKS: u64 = 3;

const MAX_STORED_FAILURES: usize = 3;

/// The number of bytes at the end of a run's output that a student's report has.
const MAX_DIAGNOSIS_BYTES: u64 = 4 << 10;

/// The state that the grader shares among all submissions.
pub(super) struct Grader<'a> {
    pub(super) builder: BuildWorkspace,
    pub(super) scheme: Scheme<'a>,
    pub(super) machine: Machine,
    /// The sandbox of the runs.
    pub(super) sandbox: Sandbox,
    /// The value of `--memory`.
    pub(super) memory: Option<u64>,
    pub(super) stop: StopFlag,
    /// When the time limit ends all runs.
    pub(super) deadline: Option<Instant>,
}

/// The runs of one submission. Its methods return `Err` only for host failures.
pub(super) struct Session<'a> {
    grader: &'a Grader<'a>,
    artifacts: &'a Artifacts,
    tests: Vec<(&'a PlannedTest, Mutex<TestGrade>)>,
    /// Whether the seeds are those of the scheme, and not 1, 2, 3 and so on.
    uses_scheme_seeds: bool,
}

/// A finished run, and the end of its output.
struct Attempt {
    run: Run,
    ended: ExitInfo,
    output: String,
    is_forged: bool,
}

impl<'a> Session<'a> {
    pub(super) fn new(
        grader: &'a Grader<'a>,
        artifacts: &'a Artifacts,
        plan: &[&'a PlannedTest],
        uses_scheme_seeds: bool,
    ) -> Self {
        let graded = |&planned: &&'a PlannedTest| {
            let PlannedTest { test, points: of, .. } = planned;
            let part =
                format!("{} {}", grader.builder.package_name(&test.package), test.name_suffix());
            let (tally, hidden) = (Tally::new(test), points::is_hidden(test));
            (
                planned,
                Mutex::new(TestGrade { of: *of, part, hidden, tally, ..TestGrade::default() }),
            )
        };
        Session { grader, artifacts, tests: plan.iter().map(graded).collect(), uses_scheme_seeds }
    }

    /// Makes the simulated runs, on all cores. The tests take turns, so that all of them have some
    /// runs when a time limit ends the grader. After `until`, no test gets a further turn.
    pub(super) fn simulate(&self, until: Option<Instant>) -> Result<()> {
        let runner = self.runner(Clock::Virtual, true)?;
        let simulated =
            self.runnable_tests().filter(|(planned, _)| !starts_processes(&planned.test));
        let queue = Mutex::new(simulated.map(|test| (test, 1)).collect::<VecDeque<_>>());
        let queue = || queue.lock().expect("no worker panics here");
        let next = || queue().pop_front();
        in_parallel(0..self.grader.machine.cores, |_| {
            while let Some((test, number)) = next() {
                if !self.run(&runner, test, number)? || number == test.0.seeds {
                    continue;
                }
                if until.is_some_and(|until| Instant::now() >= until) {
                    let mut graded = test.1.lock().expect("no run panics");
                    graded.notes.push(TIME_LIMIT_NOTE.to_owned());
                    graded.is_cut_short = true;
                } else {
                    queue().push_back((test, number + 1));
                }
            }
            Ok(())
        })
    }

    /// Performs the real-time runs, concurrently with those of other tests and submissions. For
    /// each package, `statics` may have a static in which its state could survive a crash.
    pub(super) fn run_real_time(&self, statics: &BTreeMap<&str, String>) -> Result<()> {
        let runners = [self.runner(Clock::Virtual, false)?, self.runner(Clock::Real, false)?];
        let processes = self.process_runner()?;
        in_parallel(self.runnable_tests(), |test| {
            let once = starts_processes(&test.0.test).then_some((&runners[0], 1));
            let has_processes = self.grader.scheme.has_processes(&test.0.test);
            let runner = if has_processes { &processes } else { &runners[1] };
            let real = (1..=test.0.real_runs).map(|number| (runner, number));
            for (runner, number) in once.into_iter().chain(real) {
                let _permit = self.grader.machine.real_time_permits.acquire();
                self.run(runner, test, number)?;
            }
            match statics.get(&*test.0.test.package) {
                Some(name) => self.check_static(&processes, test, name),
                None => Ok(()),
            }
        })
    }

    /// Runs a test with processes until it passes, if its simulations have crashed a server.
    fn check_static(
        &self,
        processes: &Runner,
        test: &(&PlannedTest, Mutex<TestGrade>),
        name: &str,
    ) -> Result<()> {
        let graded = || test.1.lock().expect("no run panics");
        let has_crashes = graded().tally.coverage.faults.get("crash").is_some_and(|runs| *runs > 0);
        if !has_crashes || !self.grader.scheme.checks_statics(test.0) {
            return Ok(());
        }
        for number in 1..=MAX_STATIC_CHECKS {
            let _permit = self.grader.machine.real_time_permits.acquire();
            if graded().process_runs.0 > 0 || !self.run(processes, test, number)? {
                break;
            }
        }
        let mut graded = graded();
        if blames_static(&graded) {
            graded
                .notes
                .push(format!("it fails with processes, which do not share the static {name}"));
            graded.suspect_static = Some(name.to_owned());
        }
        Ok(())
    }

    /// Returns the results, without points.
    pub(super) fn results(self) -> Vec<TestGrade> {
        self.tests
            .into_iter()
            .map(|(_, graded)| graded.into_inner().expect("no run panics"))
            .collect()
    }

    fn runnable_tests(&self) -> impl Iterator<Item = &(&'a PlannedTest, Mutex<TestGrade>)> {
        let problems = &self.artifacts.problems;
        self.tests.iter().filter(|(planned, _)| !problems.contains_key(&planned.test.package))
    }

    fn runner(&self, clock: Clock, is_simulation: bool) -> Result<Runner> {
        self.runner_with(clock, self.sandbox(is_simulation))
    }

    fn process_runner(&self) -> Result<Runner> {
        let mut sandbox = self.sandbox(false);
        sandbox.limits = multiprocess_limits(sandbox.limits, self.grader.memory);
        let mut runner = self.runner_with(Clock::Real, sandbox)?;
        runner.servers_as_processes = true;
        Ok(runner)
    }

    fn runner_with(&self, clock: Clock, sandbox: Sandbox) -> Result<Runner> {
        let runner = Runner::new(clock, Some(TIMEOUT), self.grader.stop.clone());
        let mut runner = runner.context("cannot create a folder")?;
        runner.sandbox = Some(Box::new(sandbox));
        Ok(runner)
    }

    fn sandbox(&self, is_simulation: bool) -> Sandbox {
        let Grader { builder, sandbox, .. } = self.grader;
        let cpu = if is_simulation { sandbox.limits.cpu } else { REAL_TIME_CPU_SECS };
        Sandbox {
            limits: Limits { cpu, ..sandbox.limits },
            is_low_priority: is_simulation,
            readable: vec![builder.bind_mount(self.artifacts)],
            ..sandbox.clone()
        }
    }

    /// Runs the test, unless it can no longer score. Returns whether to try another seed.
    fn run(
        &self,
        runner: &Runner,
        (planned, graded): &(&PlannedTest, Mutex<TestGrade>),
        number: u64,
    ) -> Result<bool> {
        let Grader { builder, scheme, machine, stop, .. } = self.grader;
        let graded = &mut *graded.lock().expect("no run panics");
        if scheme.has_lost_all_points(planned, &graded.tally) || stop.is_requested() {
            return Ok(false);
        }
        let test = builder.relocate_test(self.artifacts, &planned.test);
        let seed = if self.uses_scheme_seeds { scheme.seed(&test, number) } else { number };
        let (first, was_busy) = machine.run_shared(|| run_once(runner, &test, seed));
        let Some(mut last) = first? else { return Ok(false) };
        let is_real = runner.clock == Clock::Real || starts_processes(&test);
        if let Some(reason) = last.retry_reason(is_real && was_busy) {
            graded
                .notes
                .push(format!("a run was repeated alone, after this on a busy machine: {reason}"));
            let (again, was_busy) = machine.run_exclusive(|| run_once(runner, &test, seed));
            let Some(again) = again? else { return Ok(false) };
            // After a failure in virtual time, the code has a bug whatever the load is.
            graded.failed_under_load |= is_real
                && was_busy
                && graded.tally.failed == 0
                && again.retry_reason(true).is_some();
            last = Attempt { is_forged: last.is_forged || again.is_forged, ..again };
        }
        if let Some(fault) = last.host_failure() {
            bail!("{} cannot run: {fault}", test.name());
        }
        graded.is_forged |= last.is_forged;
        let Attempt { mut run, ended, output, .. } = last;
        let needs_more_seeds = needs_more_seeds(&run);
        if runner.servers_as_processes {
            let (passed, failed) = &mut graded.process_runs;
            *if run.failure.is_some() { failed } else { passed } += 1;
        }
        graded.tally.add_process(&ended);
        graded.tally.add_run(&run);
        // The results must not give the secret seeds away.
        graded.tally.seeds = Default::default();
        if let Some(failure) =
            run.failure.as_mut().filter(|_| graded.tally.failures.len() < MAX_STORED_FAILURES)
        {
            if failure.message.contains("No space left on device") {
                let limit = format!("the limit for files is {} MiB: ", RUN_LIMITS.files);
                failure.message.insert_str(0, &limit);
                failure.finding.diagnosis = None;
            }
            let command =
                replay::CommandBuilder::new(runner.clock, &builder.workspace(), None, run_env_var)
                    .with_processes(runner.servers_as_processes);
            // In the student's workspace, the package has the name of that year.
            let named = Test { package: builder.package_name(&test.package), ..test };
            graded.tally.add_failure(command.failure_record(&named, run));
            graded.diagnosis.get_or_insert(output);
        }
        Ok(needs_more_seeds)
    }
}

impl Attempt {
    /// Returns the first line of the message, if the run has failed with such a finding.
    fn failure_headline_if(&self, is_wanted: impl Fn(&Finding) -> bool) -> Option<&str> {
        let failure = self.run.failure.as_ref().filter(|it| is_wanted(&it.finding))?;
        Some(failure.message.lines().next().unwrap_or_default())
    }

    /// Returns the message of a failure that the machine has caused.
    fn host_failure(&self) -> Option<&str> {
        self.failure_headline_if(|finding| finding.kind == FailureKind::Shortage)
    }

    /// Returns the message of a failure that other work on the machine may have caused.
    fn retry_reason(&self, was_disturbed: bool) -> Option<&str> {
        self.failure_headline_if(|finding| match finding.kind {
            FailureKind::Shortage | FailureKind::TimedOut => true,
            FailureKind::Todo | FailureKind::Forged => false,
            // Load never explains a safety violation.
            kind => was_disturbed && (finding.timed || kind.may_be_due_to_waits()),
        })
    }
}

/// Returns whether a test fails only with processes. One that fails without them too has a different
/// bug, which explains a failure with processes, unless all checks fail.
fn blames_static(test: &TestGrade) -> bool {
    let (passed, failed) = test.process_runs;
    failed > 0 && failed == test.tally.failed || passed == 0 && failed >= MAX_STATIC_CHECKS
}

/// Returns the doubts that the runs have raised, each kind once.
pub(super) fn doubts(tests: &[TestGrade], is_stopped: bool) -> Vec<Doubt> {
    let mut doubts = Vec::new();
    if is_stopped || tests.iter().any(|test| test.is_cut_short) {
        doubts.push(Kind::TimeLimit.because(TIME_LIMIT_NOTE));
    }
    if tests.iter().any(|test| test.failed_under_load) {
        doubts.push(Kind::Load.because("a test fails in real time, but the machine was busy"));
    }
    let mut failures = tests.iter().flat_map(|test| &test.tally.failures);
    if let Some(name) = failures.find_map(|it| it.finding.as_ref()?.shared_static.as_ref()) {
        doubts.push(Kind::Static.because(format!(
            "simulated tests fail, perhaps only because their processes share the static {name}"
        )));
    }
    doubts
}

/// Raises the limits for servers that are processes. `--memory` stays, because the machine may have
/// no more, as on Gradescope.
fn multiprocess_limits(limits: Limits, memory: Option<u64>) -> Limits {
    Limits {
        processes: limits.processes * usize::from(MULTIPROCESS_LIMIT_FACTOR),
        memory: memory.unwrap_or(limits.memory * u64::from(MULTIPROCESS_LIMIT_FACTOR)),
        ..limits
    }
}

/// Looks up an environment variable of the runs, which inherit none from the grader.
fn run_env_var(name: &str) -> Option<String> {
    let (only, value) = NO_STATE_CHECKS;
    (name == only).then(|| value.to_owned())
}

/// Makes one run. Returns `None` if the grader has stopped it.
fn run_once(runner: &Runner, test: &Test, seed: u64) -> Result<Option<Attempt>> {
    let outcome = runner.run(test, Seeds { start: seed, count: 1 }, RunMode::Verbose(0));
    let outcome = outcome.with_context(|| format!("{} cannot run", test.name()))?;
    let output = logs::read_tail(&outcome.output, MAX_DIAGNOSIS_BYTES).unwrap_or_default();
    let output = String::from_utf8_lossy_owned(output);
    outcome.remove_output();
    let Outcome { runs, exit: ended, is_report_forged: is_forged, .. } = outcome;
    Ok(runs.into_iter().next().map(|run| Attempt { run, ended, output, is_forged }))
}

/// Returns false if a run shows that its test starts processes, so that seeds mean nothing. Only a
/// run that has passed can show this: one that is stuck or ends its process has no trace either.
fn needs_more_seeds(run: &Run) -> bool {
    run.failure.is_some() || run.metrics.as_ref().is_none_or(Metrics::is_simulation)
}

/// Does the work for each item on a thread of its own, and returns the first error.
fn in_parallel<T: Send>(
    items: impl Iterator<Item = T>,
    work: impl Fn(T) -> Result<()> + Sync,
) -> Result<()> {
    thread::scope(|scope| {
        let threads: Vec<_> = items.map(|item| scope.spawn(|| work(item))).collect();
        threads.into_iter().try_for_each(|thread| thread.join().expect("no run panics"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use FailureKind::*;
    use toolbox::runner::Failure;

    fn is_retried(finding: Finding, was_disturbed: bool) -> bool {
        let failure = Some(Failure { message: "it fails".into(), place: None, finding });
        let run = Run { seed: 1, seconds: None, metrics: None, failure };
        let ended = ExitInfo {
            status: Default::default(),
            wall_time: TIMEOUT,
            user_time: TIMEOUT,
            system_time: TIMEOUT,
        };
        let attempt = Attempt { run, ended, output: String::new(), is_forged: false };
        attempt.retry_reason(was_disturbed).is_some()
    }

    #[test]
    fn a_static_is_not_blamed_for_a_bug_that_shows_without_processes() {
        for (other_failures, process_runs, is_blamed) in [
            (0, (1, 0), false),
            (0, (0, 1), true),
            (0, (1, 1), true),
            (4, (0, 1), false),
            (4, (1, 2), false),
            (4, (0, 3), true),
        ] {
            let tally = Tally { failed: other_failures + process_runs.1, ..Tally::default() };
            let test = TestGrade { process_runs, tally, ..TestGrade::default() };
            assert_eq!(blames_static(&test), is_blamed, "{other_failures} {process_runs:?}");
        }
    }

    #[test]
    fn processes_get_no_more_memory_than_the_instructor_allows() {
        let limits = Limits { memory: 512, ..RUN_LIMITS };
        assert_eq!(multiprocess_limits(limits, Some(512)).memory, 512);
        assert_eq!(multiprocess_limits(RUN_LIMITS, None).memory, 4096);
    }

    #[test]
    fn host_load_retries_timing_failures_but_not_safety_failures() {
        for kind in [WrongHistory, WrongResult, Disagreement, Violation, Panic, Forged, Todo] {
            assert!(!is_retried(Finding::new(kind), true), "{kind:?}");
        }
        for kind in [NoProgress, TooCostly, TimeLimit, OutlivesKill] {
            assert!(is_retried(Finding::new(kind), true), "{kind:?}");
            assert!(!is_retried(Finding::new(kind), false), "{kind:?}");
        }
        let terms_differ = Finding::new(Disagreement).timed(&true);
        assert!(is_retried(terms_differ.clone(), true));
        assert!(!is_retried(terms_differ, false));
    }
}
