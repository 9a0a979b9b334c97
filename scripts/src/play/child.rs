//! Runs a child process for the web server, which must end it on Ctrl-C.

use std::io::{self, BufReader, PipeReader};
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use toolbox::files;
use toolbox::runner::process::Process;
use toolbox::runner::stop::StopFlag;

/// How often the server checks for Ctrl-C.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Runs a command that writes to the pipe `output`, and returns what `read` makes of that.
/// Kills it, with its children, after a signal or the timeout.
pub(super) fn run<T: Send + 'static>(
    mut command: Command,
    output: PipeReader,
    read: fn(BufReader<PipeReader>) -> io::Result<T>,
    timeout: Duration,
    stop: &StopFlag,
) -> Result<(T, ExitStatus)> {
    let start = Instant::now();
    let process = Process::start(&mut command)
        .with_context(|| files::error_context("start", Path::new(command.get_program())))?;
    // The command holds the pipe open, so the reader would never see its end.
    drop(command);
    let reader = std::thread::spawn(move || read(BufReader::new(output)));
    let mut has_ended = false;
    while !has_ended && !stop.interrupted() && start.elapsed() < timeout {
        has_ended = process.wait(POLL_INTERVAL);
    }
    let status = process.kill_and_reap().status;
    ensure!(!stop.interrupted(), "interrupted");
    ensure!(has_ended, "the run has not ended within {timeout:?}, and was stopped");
    Ok((reader.join().expect("the reader does not panic")?, status))
}
