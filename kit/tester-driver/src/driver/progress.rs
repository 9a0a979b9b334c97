//! Prints periodic progress lines for a long-running test.
//!
//! A thread outside the run prints the lines. It only reads counters, so it has no effect
//! on the run.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "watches a run from outside, on the real clock"
)]

use std::sync::Arc;

use std::time::{Duration, Instant};

use labrt::{Clock, RemoteClock};

use real_crossbeam_channel::{RecvTimeoutError, Sender, unbounded};
use record::replay::Replay;

use crate::driver::suite;
use tester_core::run::context::Context;
use tester_core::run::locks::Shared;
use tester_core::run::options::RunOptions;
use tester_core::run::thread_pool;
use tester_core::run::time_limit::TestProgress;

/// After this much virtual time, a wait counts as a stall. It is long enough to show what repeats.
const STALL_TIME: Duration = Duration::from_secs(3);

/// The number of characters that a line keeps at each end of an operation.
const HEAD_TAIL_CHARS: usize = 30;

/// Returns the real time between lines. On the real clock, many tests normally take 30 seconds.
pub(crate) fn interval(clock: Clock) -> Duration {
    Duration::from_secs(if clock == Clock::Virtual { 10 } else { 60 })
}

/// The latest run of a test. Clones refer to the same test.
#[derive(Clone, Default)]
pub(crate) struct Progress(Arc<Shared<Option<LatestRun>>>);

struct LatestRun {
    seed: u64,
    is_replay: bool,
    /// Whether this run has failed, or replays a failed run.
    has_failed: bool,
    /// The run's case and injected faults, in `LAB_EDITS` syntax.
    edits: Option<String>,
    /// The virtual time and the operations in the latest line about this run.
    last_shown: Option<(Duration, u64)>,
    /// Not the whole context, which must be freed with its run.
    progress: TestProgress,
    /// `None` in real time.
    clock: Option<RemoteClock>,
}

impl Progress {
    /// Starts tracking the calling thread's run.
    pub(crate) fn track_run(&self, seed: u64, context: &Context) {
        let mut run = LatestRun {
            seed,
            is_replay: labrt::replaying(),
            has_failed: false,
            edits: context.cases().trial.with(|trial| trial.to_lab_edits()),
            last_shown: None,
            progress: context.progress().clone(),
            clock: RemoteClock::of_this_run(),
        };
        self.0.with(|latest| {
            run.has_failed = run.is_replay && latest.as_ref().is_some_and(|it| it.has_failed);
            *latest = Some(run);
        });
    }

    /// Shows the failure in the progress lines, because the full report may take minutes.
    pub(crate) fn mark_failed(&self) {
        self.0.with(|latest| latest.as_mut().map(|run| run.has_failed = true));
    }

    /// Calls `print` with a line after each interval, until the result is dropped.
    pub(crate) fn start_printing(
        &self,
        replay: Replay,
        interval: Duration,
        print: impl Fn(String) + Send + 'static,
    ) -> Sender<()> {
        let ((showing, end), progress, begin) = (unbounded(), self.clone(), Instant::now());
        let test = replay.test.clone().unwrap_or_default();
        // If the system cannot start a thread, the test still works without the lines.
        thread_pool::spawn(Box::new(move || {
            while end.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                let has_failed =
                    progress.0.with(|run| run.as_ref().is_some_and(|it| it.has_failed));
                let failures =
                    if has_failed { String::new() } else { suite::with(|it| it.failures.status()) };
                // The report of a failed test helps more than a shorter run of this one.
                let replay = failures.is_empty().then_some(&replay);
                if let Some(state) =
                    progress.0.with(|run| Some(run.as_mut()?.status_line(interval, replay)))
                {
                    let seconds = begin.elapsed().as_secs();
                    // `bughunt` ends a stored report at a line that begins with these two words.
                    print(format!("still running after {seconds} s: {test}, {state}{failures}\n"));
                }
            }
        }));
        showing
    }
}

impl LatestRun {
    /// With the test's command in `replay`, the line of a slow run suggests a shorter one.
    fn status_line(&mut self, interval: Duration, replay: Option<&Replay>) -> String {
        let seed = self.seed;
        let ops = self.progress.ops();
        let Some(clock) = &self.clock else { return format!("{ops} operations") };
        let now = clock.read();
        let time = now.as_secs_f64();
        if self.has_failed {
            let mut line = format!("FAILED with seed {seed:#x}");
            if self.is_replay {
                line += &format!("; the replay for its report is at {time:.1} s");
            }
            if RunOptions::summaries_enabled() && RunOptions::query().is_none() {
                line += "; LAB_STORY=0 reports sooner, without steps";
            }
            return line;
        }
        if self.is_replay {
            return format!("seed {seed:#x} has ended, and its replay is at {time:.1} s");
        }
        let mut line = format!("seed {seed:#x}, virtual time {time:.1} s");
        // Some tests count no operations.
        line.extend((ops > 0).then(|| format!(", {ops} operations")));
        // A run slower than real time is usually retrying without a pause, and may take an hour to
        // fail. A run that no longer completes operations may be hanging.
        let before = self.last_shown.replace((now, ops));
        let is_slow =
            before.is_some_and(|(time, done)| now < time + interval || ops > 0 && done == ops);
        let stalled_call = self.stalled_call(now);
        if let Some((start, call)) = &stalled_call {
            line += &format!("; {call} has been pending since {:.1} s", start.as_secs_f64());
        }
        // A test may keep one call pending on purpose, for example in a minority.
        let is_stuck = stalled_call.is_some() && self.idle_since(now).is_some();
        // `LAB_LIMIT` rejects 0.000.
        if (is_slow || is_stuck)
            && now >= Duration::from_millis(1)
            && let Some(replay) = replay
        {
            let command = self.stop_command(replay.clone(), now);
            line += &format!("; to stop early and see what repeats:\n    {command}");
        }
        line
    }

    /// Returns the start and the description of the oldest pending call, if it has stalled.
    fn stalled_call(&self, now: Duration) -> Option<(Duration, String)> {
        self.progress.time_limit.with(|limit| {
            let (&start, call) = limit.pending_calls.first_key_value()?;
            (start + STALL_TIME <= now)
                .then(|| (start, printing::without_middle(call, HEAD_TAIL_CHARS)))
        })
    }

    /// Returns the time of the last progress, if the whole run has stalled.
    fn idle_since(&self, now: Duration) -> Option<Duration> {
        self.progress
            .time_limit
            .with(|limit| limit.last_progress)
            .filter(|&last| last + STALL_TIME <= now)
    }

    /// Returns the command that repeats this run until shortly after its progress ended.
    fn stop_command(&self, mut replay: Replay, now: Duration) -> String {
        let limit = match (self.idle_since(now), self.stalled_call(now)) {
            (Some(last), _) => last + STALL_TIME,
            // One client is stuck, while the others go on.
            (_, Some((start, _))) => start + STALL_TIME,
            _ => now,
        };
        replay.seed = self.seed;
        replay.swept.clone_from(&self.edits);
        replay.set("LAB_LIMIT", &format!("{:.3}", limit.as_secs_f64()));
        replay.line()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::single_run::{RunSetup, Test, TestKind, run_once};

    fn command() -> Replay {
        let mut replay = Replay::default();
        replay.package = "lab".to_owned();
        replay.test = Some("a::b".to_owned());
        replay
    }

    #[test]
    fn line_names_the_oldest_pending_call_and_a_limit_after_the_stall() {
        for (others_go_on, limit) in [(false, "LAB_LIMIT=9.000 "), (true, "LAB_LIMIT=7.000 ")] {
            let progress = Progress::default();
            let followed = progress.clone();
            labrt::run(&labrt::Config::default(), move || {
                let context = context();
                followed.track_run(42, &context);
                let starts = ["get(1)", "get(2)", "get(3)"].map(|call| {
                    labrt::thread::sleep(Duration::from_secs(2));
                    context.progress().described_call_begins(call.to_owned())
                });
                context.progress().call_returns(starts[0]);
                labrt::thread::sleep(Duration::from_secs(50));
                if others_go_on {
                    context.progress().add_op();
                }
            })
            .result
            .unwrap();
            let mut run = progress.0.with(Option::take).unwrap();
            let first = run.status_line(Duration::ZERO, Some(&command()));
            assert_eq!(first.contains(limit), !others_go_on, "{first}");
            let line = run.status_line(Duration::from_secs(1), Some(&command()));
            assert!(
                line.contains("get(2) has been pending since 4.0 s") && line.contains(limit),
                "{line}"
            );
        }
    }

    fn context() -> Context {
        tester_core::run::context::RunState::new_context("a::b", Arc::default())
    }

    #[test]
    fn line_names_the_seed_the_virtual_time_and_the_operations() {
        let progress = Progress::default();
        let context = context();
        let followed = progress.clone();
        let run = labrt::run(&labrt::Config::default(), move || {
            followed.track_run(42, &context);
            context.progress().raise_ops(7);
            labrt::thread::sleep(Duration::from_secs(23));
        });
        assert_eq!(run.result, Ok(()));
        let (printed, lines) = unbounded();
        let print = move |line| _ = printed.send(line);
        let showing = progress.start_printing(command(), Duration::from_millis(1), print);
        let line = lines.recv().expect("the thread prints");
        let end = " s: a::b, seed 0x2a, virtual time 23.0 s, 7 operations\n";
        assert!(line.starts_with("still running after ") && line.ends_with(end), "{line}");
        let next = lines.recv().expect("the thread prints again");
        assert!(
            next.contains(
                "what repeats:\n    LAB_SEED=0x2a LAB_LIMIT=3.000 cargo test -p lab a::b"
            ),
            "{next}"
        );
        drop(showing);
        // This loop ends when the thread has ended.
        lines.iter().for_each(drop);
    }

    #[test]
    fn line_counts_the_failed_tests_and_has_the_command_of_the_first_cause() {
        let Some(output) = crate::program::child_test::ChildTest::new().run(|| {
            for (path, message) in [("b::late_2B", "no commit"), ("c::early_2A", "no leader")] {
                let mut failed = crate::report::outcome::FailedRun::example(message, Some(path));
                failed.run.test.path = path.to_owned();
                suite::with(|suite| suite.failures.add(&failed, true));
            }
            let progress = Progress::default();
            progress.track_run(42, &context());
            let (printed, lines) = unbounded();
            let print = move |line| _ = printed.send(line);
            let _showing = progress.start_printing(command(), Duration::from_millis(1), print);
            printing::to_stderr(lines.recv().expect("the thread prints"));
        }) else {
            return;
        };
        output.assert_contains(&["; 2 tests have failed, ", " c::early_2A -- --exact\n"]);
    }

    #[test]
    fn suggests_a_limit_when_operations_stall() {
        let progress = Progress::default();
        let followed = progress.clone();
        let body = move || {
            followed.track_run(42, &context());
            labrt::thread::sleep(Duration::from_secs(23));
        };
        assert_eq!(labrt::run(&labrt::Config::default(), body).result, Ok(()));
        let mut run = progress.0.with(Option::take).expect("the run has begun");
        for (ops, has_advice) in [(0, false), (0, false), (1, false), (2, false), (2, true)] {
            run.progress.raise_ops(ops);
            assert_eq!(
                run.status_line(Duration::ZERO, Some(&command())).contains("LAB_LIMIT"),
                has_advice
            );
        }
    }

    #[test]
    fn failure_is_shown_during_its_replay() {
        let name = crate::program::test_name::TestName::current("a::b::{{closure}}", "");
        let body = |context: &Context| {
            tester_core::TestNetwork::new(context, tester_core::Net::Reliable);
            labrt::thread::sleep(Duration::from_secs(2));
            panic!("a failure");
        };
        let test = Test::new(name, TestKind::Plain, Arc::new(body));
        let mut options = RunOptions::from_env().clone();
        options.config = labrt::Config { seed: 42, ..Default::default() };
        let failed = run_once(&test, &options, RunSetup::default());
        crate::driver::replay::explain(&test, failed);
        assert_eq!(
            test.progress
                .0
                .with(Option::take)
                .unwrap()
                .status_line(Duration::ZERO, Some(&command())),
            "FAILED with seed 0x2a; the replay for its report is at 2.0 s; \
             LAB_STORY=0 reports sooner, without steps"
        );
    }

    #[test]
    fn suggests_no_limit_at_time_zero_or_in_a_replay() {
        for (replay, seconds, expected) in [
            (false, 0, "seed 0x2a, virtual time 0.0 s"),
            (true, 2, "seed 0x2a has ended, and its replay is at 2.0 s"),
        ] {
            let progress = Progress::default();
            let followed = progress.clone();
            let observer = labrt::Observer { replay, ..Default::default() };
            labrt::run_with_cause(&labrt::Config::default(), observer, move || {
                followed.track_run(42, &context());
                labrt::thread::sleep(Duration::from_secs(seconds));
            });
            let mut run = progress.0.with(Option::take).expect("the run has begun");
            for _ in 0..2 {
                assert_eq!(run.status_line(Duration::from_secs(1), Some(&command())), expected);
            }
        }
    }
}
