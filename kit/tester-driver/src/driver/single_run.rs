//! Runs a test once.

use std::panic::Location;
use std::sync::Arc;

use labrt::time::Duration;
use labrt::trace::Recorder;
use labrt::{Clock, Config, Observer};

use crate::driver::collect::Collector;
use crate::driver::progress::Progress;
use crate::driver::scenario_queue::ScenarioQueue;
use crate::driver::{child_run, early_stop, programs, watchdog};
use crate::program::invocation::invocation;
use crate::program::test_name::TestName;
use crate::report::outcome::{FailedRun, Outcome, ScenarioFile};
use crate::report::{json_lines, logging, memory, past_runs};
use tester_core::replay::server_states::{self, Window};
use tester_core::run::context::{Context, OnLeak, RunState};
use tester_core::run::options::RunOptions;
use tester_core::run::output::TestLines;
use tester_core::{Trial, processes};

#[derive(Clone)]
pub(crate) struct Test {
    pub(crate) name: TestName,
    /// The source file that has called the tester.
    pub(crate) file: &'static str,
    pub(crate) body: Arc<dyn Fn(&Context) + Send + Sync>,
    pub(crate) kind: TestKind,
    pub(crate) is_serial: bool,
    pub(crate) has_further_seeds: bool,
    pub(crate) progress: Progress,
    /// This run's part in systematic fault injection.
    pub(crate) trial: Trial,
    /// The failed run of the test's simulated version.
    pub(crate) twin: Option<Arc<FailedRun>>,
}

#[derive(Clone)]
pub(crate) enum TestKind {
    Plain,
    /// The body starts processes or opens sockets itself.
    OwnProcesses,
    /// Its simulated processes use real files; see [`programs`].
    RealFiles,
    SmallCases,
    /// Cases that differ only in their random numbers.
    RandomCases,
    Scenarios(Arc<ScenarioQueue>),
}

impl Test {
    #[track_caller]
    pub(crate) fn new(
        name: TestName,
        kind: TestKind,
        body: Arc<dyn Fn(&Context) + Send + Sync>,
    ) -> Self {
        Test {
            name,
            file: Location::caller().file(),
            body,
            kind,
            is_serial: false,
            has_further_seeds: false,
            progress: Progress::default(),
            trial: Trial::baseline(),
            twin: programs::FAILED_TWIN.take(),
        }
    }

    pub(super) fn with_trial(&self, trial: Trial) -> Self {
        Test { trial, ..self.clone() }
    }

    pub(super) fn has_own_processes(&self) -> bool {
        matches!(self.kind, TestKind::OwnProcesses)
    }

    pub(super) fn uses_real_files(&self) -> bool {
        matches!(self.kind, TestKind::RealFiles)
    }

    /// Returns whether the body controls each step. Its servers are then always threads.
    pub(super) fn is_scripted(&self) -> bool {
        matches!(self.kind, TestKind::SmallCases | TestKind::RandomCases | TestKind::Scenarios(_))
    }

    pub(super) fn scenario(&self) -> Option<ScenarioFile> {
        let TestKind::Scenarios(queue) = &self.kind else { return None };
        queue.file()
    }

    /// Returns the seed of this run's simulation, given the seed of the test.
    fn simulation_seed(&self, seed: u64) -> u64 {
        match self.kind {
            // Without the generator, case 1 of seed 1 would be case 0 of seed 2.
            TestKind::RandomCases => {
                labrt::Generator::from_seed(seed).next_u64().wrapping_add(self.trial.case as u64)
            }
            _ => self.scenario().and_then(|file| file.seed).unwrap_or(seed),
        }
    }

    /// Returns whether each run takes place in a child process. The seeds of a batch must not
    /// share statics, or the descriptors that crashed processes leave open.
    pub(super) fn needs_subprocess(&self) -> bool {
        self.uses_real_files()
            && !child_run::is_child()
            && (self.has_further_seeds
                || RunOptions::from_env().runs > 1
                || invocation().runs_multiple_tests())
    }

    /// Ends the test after a rebuild, if it starts binaries by their paths. Only Linux can start
    /// the test binary again without its path.
    pub(super) fn stop_if_rebuilt(&self) {
        let starts_itself = self.needs_subprocess() || RunOptions::has_processes();
        if self.has_own_processes() || starts_itself && !cfg!(target_os = "linux") {
            past_runs::stop_if_rebuilt(self.name.short_name());
        }
    }
}

/// Reports a run that cannot finish, such as one with a stuck thread. The process then exits.
pub(crate) type StuckReporter = Box<dyn FnOnce(Outcome) + Send>;

/// The recording settings for a replay of an earlier run.
pub(crate) struct Replay {
    pub(crate) recorder: Recorder,
    pub(crate) state_window: Option<Window>,
    /// Recorded messages are truncated until this many bytes have been sent.
    pub(crate) truncated_bytes: u64,
}

/// The optional parts of a run. By default it prints no lines and records nothing.
#[derive(Default)]
pub(crate) struct RunSetup {
    /// Receives the lines that the test prints below its title.
    pub(crate) lines: Arc<TestLines>,
    pub(crate) replay: Option<Replay>,
    pub(crate) on_stuck: Option<StuckReporter>,
    /// Whether the rules see the replies of event loops. No violation ends the run then.
    pub(crate) counts_forwarded_replies: bool,
}

/// Runs a test once. In a replay, panics print nothing, because the tester reports the earlier run.
pub(crate) fn run_once(test: &Test, options: &RunOptions, setup: RunSetup) -> Outcome {
    let RunSetup { lines, replay, on_stuck, counts_forwarded_replies } = setup;
    let is_replay = replay.is_some();
    let context = new_context(&test.name, lines, is_replay);
    if counts_forwarded_replies {
        context.state().checks().count_forwarded_replies();
    }
    let collector = Collector {
        test: test.clone(),
        options: options.clone(),
        context,
        is_replay,
        printed: Arc::default(),
    };
    let body = simulated_body(test, options.config.seed, &collector.context);
    logging::start(options);
    if test.uses_real_files() {
        programs::isolate_temp_dir();
    }
    if test.is_serial {
        memory::begin();
    }
    let on_stuck = on_stuck.map(|report| collector.on_stuck(report));
    let observer = Observer { printer: collector.printer(), on_stuck, ..Observer::default() };
    match options.config.clock {
        Clock::Real => run_in_real_time(&collector, body, observer),
        Clock::Virtual => simulate(&collector, body, replay, observer),
    }
}

/// Returns a context whose checks are as strict as the test's name requires.
fn new_context(name: &TestName, lines: Arc<TestLines>, is_replay: bool) -> Context {
    let context = RunState::new_context(&name.path, lines);
    if record::name::tag(&name.path).is_some() || name.is_student_test() {
        context.state().set_on_leak(OnLeak::Warn);
    }
    if name.is_course_test() {
        context.state().checks().downgrade_to_warnings();
        // A run with `LAB_EDITS` also replays a failure.
        if !is_replay && RunOptions::edits().text.is_empty() {
            context.state().checks().defer_replica_check();
        }
    }
    context
}

/// The grader has a limit of its own, which the instructor chooses.
fn memory_limit(options: &RunOptions) -> u64 {
    if json_lines::is_graded() { u64::MAX } else { options.config.memory }
}

fn run_in_real_time(
    collector: &Collector,
    body: impl FnOnce() + Send + 'static,
    observer: Observer,
) -> Outcome {
    let options = &collector.options;
    let context = collector.context.clone();
    // Capture the bundle's backtraces now, because a real-time run cannot be replayed.
    let backtrace = options.config.backtrace || options.bundle.is_some();
    let config = Config { backtrace, memory: memory_limit(options), ..options.config.clone() };
    let limit = move || context.progress().limit();
    let (mut ended, cause) = watchdog::run(limit, &config, observer, body);
    // A stop kills the processes of a test, which is no failure of theirs.
    drop(early_stop::delay_stop());
    processes::attribute_failure(&mut ended, &cause);
    let outcome = collector.collect(ended, &cause);
    // Not earlier, because a failure report describes the servers.
    processes::kill_all();
    outcome
}

fn simulate(
    collector: &Collector,
    body: impl FnOnce() + Send + 'static,
    replay: Option<Replay>,
    observer: Observer,
) -> Outcome {
    let Collector { test, options, context, is_replay, .. } = collector;
    let stop = RunOptions::edits().stop;
    if stop.is_some() {
        labrt::fork::skip_callers();
    }
    let truncated_bytes = replay.as_ref().map_or(0, |replay| replay.truncated_bytes);
    let values = is_replay.then(|| context.state().servers.values.clone());
    let body = move || {
        labrt::trace::keep_brief(truncated_bytes);
        values.inspect(labrpc::Values::collect);
        body();
    };
    let recorder = replay.map(|Replay { recorder, state_window, .. }| match state_window {
        Some(window) => server_states::recorder(context.clone(), window, recorder),
        None => recorder,
    });
    let chosen = options.config.limit;
    let limit = if test.uses_real_files() { programs::time_limit(chosen) } else { chosen };
    let limit = limit.min(stop.unwrap_or(Duration::MAX));
    let seed = test.simulation_seed(options.config.seed);
    let config = Config { limit, seed, memory: memory_limit(options), ..options.config.clone() };
    let observer = Observer { recorder, replay: *is_replay, ..observer };
    let (ended, cause) = labrt::run_with_cause(&config, observer, body);
    collector.collect(ended, &cause)
}

/// Returns the code that runs inside the simulation: the test body, then the final actions.
fn simulated_body(test: &Test, seed: u64, context: &Context) -> impl FnOnce() + Send + use<> {
    let test = test.clone();
    let context = context.clone();
    move || {
        labrt::preemption::skip_reads();
        labrt::fork::set(&RunOptions::edits().reseed_points);
        context.cases().trial.with(|in_run| in_run.clone_from(&test.trial));
        test.progress.track_run(seed, &context);
        context.state().begin();
        if RunOptions::has_processes() && !test.is_scripted() {
            processes::run(&test.name.path, test.has_own_processes(), &context, &*test.body);
        } else {
            (test.body)(&context);
        }
        context.check();
        let taken = context.state().finish_body();
        let limit = context.progress().limit();
        tester_core::ensure!(
            taken <= limit,
            TimeLimit { expected: limit, found: taken },
            "test took longer than {} seconds",
            limit.as_secs()
        );
        context.state().drop_faults();
        context.state().run_final_actions();
        context.check();
    }
}
