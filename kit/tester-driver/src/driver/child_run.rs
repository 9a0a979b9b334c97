//! Runs a test once in a child process. The child is this test binary, filtered to one test. It
//! writes its outcome to a file, and the parent reports it as usual.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "waits for a process, outside all runs"
)]

use std::path::PathBuf;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};
use std::{env, fs, io};

use labrt::Failure;
use record::{FailureKind, Finding};

use crate::driver::leftovers;
use crate::program::early_exit;
use crate::program::invocation::invocation;
use crate::program::test_name::TestName;
use crate::report::outcome::{FailedRun, Outcome, Run};
use tester_core::run::options::RunOptions;

/// Names the outcome file. Set only in a child.
const OUTCOME_ENV_VAR: &str = "TESTER_OUTCOME";

/// Returns whether this process executes a single run for its parent.
pub(super) fn is_child() -> bool {
    env::var_os(OUTCOME_ENV_VAR).is_some()
}

pub(super) fn send_outcome(outcome: &Outcome) {
    let text = serde_json::to_vec(outcome).expect("numbers and strings serialize to JSON");
    if let Err(error) = fs::write(env::var_os(OUTCOME_ENV_VAR).unwrap_or_default(), text) {
        printing::error_line!("error: cannot write the outcome of the run: {error}");
        early_exit::end_process(2);
    }
}

/// Runs the calling test. The child has the same options, and writes the bundle.
pub(super) fn run_test(test: &TestName, options: &RunOptions) -> Outcome {
    let mut command = tester_core::platform::self_command();
    command.env_remove("LAB_REPORT").env_remove("LAB_RUNS");
    command.args(invocation().is_uncaptured.then_some("--nocapture"));
    command.args(invocation().shows_output().then_some("--show-output"));
    run(command, test, options, Duration::MAX)
}

/// Silently runs the simulated version of a test, with the default options.
pub(super) fn run_simulated(test: &TestName, options: &RunOptions, timeout: Duration) -> Outcome {
    let mut command = tester_core::platform::self_command();
    for (name, _) in env::vars_os() {
        if name.to_string_lossy().starts_with("LAB_") || name == "VERBOSE" || name == "RUST_LOG" {
            command.env_remove(name);
        }
    }
    command.stderr(Stdio::null());
    run(command, test, options, timeout)
}

fn run(mut command: Command, test: &TestName, options: &RunOptions, timeout: Duration) -> Outcome {
    command.args([&test.path, "--exact"]).args(invocation().ignored_flag());
    command.env("LAB_SEED", options.config.seed.to_string()).stdout(Stdio::null());
    let mut outcome = collect_outcome(&mut command, timeout).unwrap_or_else(|error| {
        let failure = Failure {
            message: format!("the process of this run has left no result: {error}"),
            location: None,
            thread: "main".to_owned(),
            time: Duration::ZERO,
        };
        let run = Run { test: test.clone(), ..Run::default() };
        Outcome::Failed(FailedRun::new(run, failure, Finding::new(FailureKind::Crashed)))
    });
    outcome.run_mut().options = options.clone();
    outcome
}

fn collect_outcome(command: &mut Command, timeout: Duration) -> io::Result<Outcome> {
    let folder = leftovers::temp_folder(create_temp_dir)?;
    let file = folder.join("outcome");
    let status = run_with_timeout(command.env(OUTCOME_ENV_VAR, &file), timeout);
    let text = fs::read(&file).unwrap_or_default();
    fs::remove_dir_all(&folder)?;
    let status = status?;
    serde_json::from_slice(&text).map_err(|_| io::Error::other(status.to_string()))
}

/// Creates an empty temporary folder. All names have the same length, because a path may become
/// part of a message.
pub(super) fn create_temp_dir() -> io::Result<PathBuf> {
    static NEXT_ID: AtomicU64 = AtomicU64::new(0);
    let prefix = leftovers::folder_prefix(std::process::id());
    loop {
        let name = format!("{prefix}{:08x}", NEXT_ID.fetch_add(1, Relaxed));
        let path = env::temp_dir().join(name);
        match fs::create_dir(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            created => return created.map(|()| path),
        }
    }
}

fn run_with_timeout(command: &mut Command, timeout: Duration) -> io::Result<ExitStatus> {
    let mut child = leftovers::spawn(command)?;
    let begin = Instant::now();
    while begin.elapsed() < timeout {
        if let Some(status) = child.try_wait()? {
            return Ok(status);
        }
        std::thread::sleep(Duration::from_millis(2));
    }
    child.kill()?;
    child.wait()?;
    Err(io::Error::other(format!("it still ran after {timeout:?}")))
}
