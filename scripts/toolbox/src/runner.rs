//! Builds and runs the labs' tests on behalf of `dstest`, `lab` and `bughunt`.
//!
//! [`Runner`] runs some seeds of one test in a child process, and collects their results.
//!
//! | file | contents |
//! |---|---|
//! | `workspace` | Cargo, test binaries and their tests |
//! | `packages` | which packages to build for these names |
//! | `names` | finds the tests for the names that a user writes |
//! | `environment` | the variables that `cargo test` would give to a test |
//! | `seeds` | the seeds of a process |
//! | `process` | a child process that can be killed with all its descendants |
//! | `sandbox` | the interface to the sandbox for untrusted code |
//! | `stop` | Ctrl-C, and other reasons to end early |
//! | `verdicts` | the runs of a process, from its report, its status and its output |
//! | `libtest` | the output of Rust's test harness |
//! | `replay` | repeats a failed run |
//! | `logs` | the folder of logs and bundles |
//! | `lock` | one batch at a time in a folder |
//! | `results` | the results of a batch, and the JSON file |
//! | `statistics` | mean, deviation, interval |
//! | `merge` | merges results without counting a run twice |
//! | `coverage` | which faults and situations the runs had |
//! | `junit` | the results as JUnit XML |

pub mod coverage;
pub mod environment;
pub mod junit;
mod libtest;
pub mod lock;
pub mod logs;
mod merge;
pub mod names;
pub mod packages;
pub mod process;
pub mod replay;
pub mod results;
pub mod sandbox;
mod seeds;
pub mod statistics;
pub mod stop;
mod verdicts;
pub mod workspace;

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use record::line::{self, Coverage};
use record::warning::WarnedRuns;
use tempfile::TempDir;

use crate::files;
use process::{ExitInfo, Process};
pub use record::line::{Clock, Failure};
use sandbox::{Confinement, OutputCapture};
pub use seeds::Seeds;
use stop::StopFlag;
use verdicts::FinishedProcess;
use workspace::{Harness, Test};

/// The interval at which the runner checks a process for timeouts. The runner notices the
/// end of a process immediately.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How much of the end of the output the runner searches for a test's result.
const OUTPUT_TAIL_BYTES: usize = 64 << 10;

/// Disables checks of server state. Every sandboxed run sets it: grades rest on what clients see.
pub const NO_STATE_CHECKS: (&str, &str) = ("LAB_VIEWS", "0");

/// The settings and the state that all runs of a batch share.
#[derive(Debug)]
pub struct Runner {
    pub clock: Clock,
    /// The time limit for a run, on the wall clock.
    pub timeout: Option<Duration>,
    /// The time at which every process is stopped, without a verdict.
    pub deadline: Option<Instant>,
    /// The time limit for a run in virtual seconds. `None` keeps the user's `LAB_LIMIT`.
    pub virtual_limit_secs: Option<u64>,
    /// Whether failure reports include a trace summary, which costs time.
    pub summarizes_traces: bool,
    /// Whether the tests may check invariants on server state. They never do in a sandbox.
    pub checks_state: bool,
    /// Whether each server is a process. This needs the real clock.
    pub servers_as_processes: bool,
    pub sandbox: Option<Box<dyn Confinement>>,
    pub stop: StopFlag,
    /// The folder for reports and output of running processes.
    scratch: TempDir,
    /// The number of processes started so far, which makes their file names unique.
    process_count: AtomicU64,
}

/// The purpose of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunMode<'a> {
    /// Find out whether runs pass.
    Batch,
    /// Like `Batch`, but the tester spends no time on explaining a failure.
    Count,
    /// Find out whether runs pass, with debug lines at this level of `VERBOSE`.
    Verbose(u8),
    /// Repeat a failed run, with debug lines at this level and a bundle in this folder.
    /// If the batch ends, the replay continues; only the user can stop it.
    Replay(u8, &'a Path),
    /// Make a run with this value of `LAB_EDITS`, and perhaps a bundle in this folder.
    Edited(&'a str, Option<&'a Path>),
    /// Run the test as `cargo test` does: the user's variables choose seed and clock, and the
    /// harness reports the result. Bundles go into this folder, unless the user chooses another.
    CargoTest(&'a Path),
}

#[derive(Clone, Debug, PartialEq)]
pub struct Run {
    pub seed: u64,
    /// The seconds that the run took. In virtual time this is the CPU time, if the tester
    /// reported it. In real time it is the time on the wall clock.
    pub seconds: Option<f64>,
    /// The tester's measurements, if the tester reported the run.
    pub metrics: Option<Metrics>,
    pub failure: Option<Failure>,
}

/// The tester's measurements of a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Metrics {
    /// The clock of the run, if the tester has reported it.
    pub clock: Option<Clock>,
    /// The run's duration on its own clock, virtual or real.
    pub clock_seconds: f64,
    /// The number of servers.
    pub peers: usize,
    /// Requests sent.
    pub rpcs: u64,
    /// Whether the test counts its requests. MapReduce's real processes do not.
    pub counts_rpcs: bool,
    /// The number of injected server faults.
    pub faults: u64,
    pub undecided_checks: u64,
    /// The most serious warning that the tester has printed.
    pub warning: Option<WarnedRuns>,
    /// The hash of the trace.
    pub hash: String,
    /// The run's faults from systematic fault injection, as a value of `LAB_EDITS`.
    pub injected_faults: Option<String>,
    /// Which faults and situations have happened.
    pub coverage: Coverage<bool>,
}

impl Metrics {
    /// Returns whether the run was a simulation. Only simulations have a trace. Tests
    /// that start real processes always run in real time, even if `LAB_CLOCK` is
    /// `virtual`.
    pub fn is_simulation(&self) -> bool {
        self.hash.trim_start_matches("0x").contains(|digit| digit != '0')
    }
}

/// The outcome of a process.
#[derive(Debug)]
pub struct Outcome {
    /// The finished runs, in the order of their seeds.
    pub runs: Vec<Run>,
    /// Whether all runs have passed, each with one line in the report. Only such a test can make
    /// many runs in one process. Others call the tester twice or never, or expect it to panic.
    pub is_batchable: bool,
    pub exit: ExitInfo,
    /// The file with the output of the process. [`Outcome::remove_output`] removes it.
    pub output: PathBuf,
    /// Whether code in a sandbox has changed the report, which only the tester may write.
    pub is_report_forged: bool,
}

impl Outcome {
    pub fn remove_output(&self) {
        // An error is harmless, because the whole folder is removed at the end.
        let _ = std::fs::remove_file(&self.output);
    }
}

impl Run {
    /// Returns whether the tester reported that the run used the real clock.
    pub fn used_real_clock(&self) -> bool {
        self.metrics.as_ref().is_some_and(|metrics| metrics.clock == Some(Clock::Real))
    }
}

/// Why the wait for a process ended.
#[derive(Debug, PartialEq, Eq)]
enum ExitCause {
    Exited,
    TimedOut(Duration),
    /// The process has exceeded this limit of the sandbox.
    LimitExceeded(String),
    Stopped,
}

impl Runner {
    pub fn new(clock: Clock, timeout: Option<Duration>, stop: StopFlag) -> io::Result<Self> {
        let scratch = tempfile::Builder::new().prefix("dstest-").tempdir()?;
        let process_count = AtomicU64::new(0);
        Ok(Runner {
            clock,
            timeout,
            deadline: None,
            virtual_limit_secs: None,
            summarizes_traces: true,
            checks_state: true,
            servers_as_processes: false,
            sandbox: None,
            stop,
            scratch,
            process_count,
        })
    }

    /// Runs a test for these seeds in one process, up to the first seed that fails. Returns an error
    /// if the test was built again since it was listed, because the runs may have tested either code.
    /// A temporary folder without space is an error too, because it fails correct code.
    pub fn run(&self, test: &Test, seeds: Seeds, purpose: RunMode<'_>) -> io::Result<Outcome> {
        test.check_build()?;
        let number = self.process_count.fetch_add(1, Ordering::Relaxed);
        let report = self.scratch.path().join(format!("{number}.json"));
        let output = self.scratch.path().join(format!("{number}.log"));
        let mut command = self.command(test, seeds, purpose, &report);
        let mut key = None;
        let mut kept_bytes = logs::HEAD_TAIL_BYTES;
        if let Some(sandbox) = &self.sandbox {
            key = Some(line::create_with_key(&report)?);
            command = sandbox.confine(&command, &report)?;
            kept_bytes = sandbox::HEAD_TAIL_BYTES;
        }
        let capture = OutputCapture::with_limit(&mut command, kept_bytes)?;
        let process = Process::start(command.stdin(Stdio::null()))?;
        drop(command);
        let mut cause = self.supervise(&process, &report, seeds.count, purpose);
        let mut exit = process.kill_and_reap();
        if let RunMode::Replay(_, bundles) | RunMode::CargoTest(bundles) = purpose {
            record::draft::remove_abandoned(bundles);
        }
        test.check_build()?;
        if let Some(sandbox) = &self.sandbox {
            exit.status = sandbox.inner_status(exit.status);
            if cause == ExitCause::Exited {
                cause = sandbox.kill_reason(exit.status).map_or(cause, ExitCause::LimitExceeded);
            }
        }
        let printed = capture.finish();
        let temp_dir = std::env::temp_dir();
        std::fs::write(&output, &printed).map_err(|error| files::unwritable(&temp_dir, &error))?;
        let text =
            String::from_utf8_lossy(&printed[printed.len().saturating_sub(OUTPUT_TAIL_BYTES)..]);
        // The test may have filled the folder, and have removed its files since.
        let complaints = ["No space left", "not enough space", "quota exceeded"];
        let may_lack_space =
            !exit.status.success() && complaints.iter().any(|it| text.contains(it));
        if may_lack_space && self.sandbox.is_none() {
            files::check_space(&temp_dir)?;
        }
        let lines = line::read(&report, key.as_deref());
        // Remove the report, because nothing reads it again. An error is harmless,
        // because the whole folder is removed at the end.
        let _ = std::fs::remove_file(&report);
        let is_report_forged = key.is_some() && lines.iter().any(Result::is_err);
        let finished = FinishedProcess { runner: self, test, seeds, cause, exit, output: &text };
        let (runs, is_batchable) = finished.runs(lines);
        Ok(Outcome { runs, is_batchable, exit, output, is_report_forged })
    }

    /// Builds the test's command, with Cargo's and the tester's environment variables.
    fn command(&self, test: &Test, seeds: Seeds, purpose: RunMode<'_>, report: &Path) -> Command {
        let mut command = Command::new(&*test.binary);
        command.args(test.arguments()).current_dir(&test.folder);
        command.envs(test.env_vars.iter().cloned());
        command.env("CARGO_PKG_NAME", &test.package).env("CARGO_MANIFEST_DIR", &*test.folder);
        // A killed test leaves its temporary files behind. They are in this folder, which
        // is removed at the end.
        command.env(crate::platform::TEMP_VARIABLE, self.scratch.path());
        command.env(line::BUILD_CHECKED_VAR, "1");
        match purpose {
            RunMode::CargoTest(folder) => {
                if std::env::var_os("LAB_BUNDLE").is_none() {
                    command.env("LAB_BUNDLE", folder);
                }
                return command;
            }
            RunMode::Batch => command.env_remove("VERBOSE").env_remove("RUST_LOG"),
            // A backtrace takes ten times as long as a short run.
            RunMode::Count => {
                command.env_remove("VERBOSE").env_remove("RUST_LOG");
                command.env_remove("RUST_BACKTRACE").env(line::COUNT_ONLY_VAR, "1")
            }
            RunMode::Edited(edits, _) => {
                command.env_remove("VERBOSE").env_remove("RUST_LOG");
                command.env_remove("RUST_BACKTRACE").env("LAB_EDITS", edits)
            }
            RunMode::Verbose(level) | RunMode::Replay(level, _) => {
                command.args((test.harness == Harness::Libtest).then_some("--nocapture"));
                command.env("VERBOSE", level.to_string())
            }
        };
        command.env("LAB_REPORT", report).env_remove("LAB_RECORD");
        command.env_remove("LAB_GREP").env_remove("LAB_GREP_ALL").env_remove("LAB_TIME");
        command.env("LAB_CLOCK", self.clock.name());
        command.envs((self.sandbox.is_some() || !self.checks_state).then_some(NO_STATE_CHECKS));
        command.envs((!self.summarizes_traces).then_some(("LAB_STORY", "0")));
        command.envs(self.servers_as_processes.then_some(("LAB_SERVERS", "processes")));
        command.env("LAB_SEED", format!("{:#x}", seeds.start));
        command.env("LAB_RUNS", seeds.count.to_string());
        command.envs(self.virtual_limit_secs.map(|limit| ("LAB_LIMIT", limit.to_string())));
        match (purpose, self.clock) {
            (RunMode::Replay(_, folder) | RunMode::Edited(_, Some(folder)), _) => {
                command.env("LAB_BUNDLE", folder)
            }
            // In virtual time the replay of a failed run makes the bundle. In real time there
            // is no replay, so keep the user's LAB_BUNDLE.
            (_, Clock::Virtual) => command.env_remove("LAB_BUNDLE"),
            (_, Clock::Real) => &mut command,
        };
        command
    }

    /// Waits until a process ends, one of its runs times out, or the user or the batch
    /// stops the process. Each finished run adds a line to the report, so the time of the
    /// next run begins when the report grows. A process that writes more often than there
    /// are runs gets no more time.
    fn supervise(
        &self,
        process: &Process,
        report: &Path,
        mut runs: u64,
        purpose: RunMode<'_>,
    ) -> ExitCause {
        let (mut size, mut since) = (0, Instant::now());
        loop {
            let has_ended = process.wait(POLL_INTERVAL);
            let excess = self.sandbox.as_ref().and_then(|sandbox| sandbox.exceeded_limit(process));
            if let Some(limit) = excess {
                return ExitCause::LimitExceeded(limit);
            }
            if has_ended {
                return ExitCause::Exited;
            }
            let stop = match purpose {
                RunMode::Replay(..) => self.stop.interrupted(),
                _ => self.stop.is_requested(),
            };
            if stop || self.deadline.is_some_and(|end| Instant::now() >= end) {
                return ExitCause::Stopped;
            }
            let now = std::fs::metadata(report).map_or(0, |data| data.len());
            if now != size && runs > 0 {
                (size, since) = (now, Instant::now());
                runs -= 1;
            }
            if let Some(timeout) = self.timeout.filter(|&timeout| since.elapsed() >= timeout) {
                return ExitCause::TimedOut(timeout);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_simulations_have_a_trace() {
        let metrics = |hash: &str| {
            let hash = hash.to_owned();
            Metrics { hash, ..Metrics::default() }
        };
        assert!(metrics("0x00000000000000f0").is_simulation());
        assert!(!metrics("0x0000000000000000").is_simulation());
    }
}
