//! Helpers that all binaries share: argument parsing, exit statuses and application lookup.

use std::fmt;
use std::path::Path;
use std::process::ExitCode;

use clap::Parser;
use mrapps::{App, Counts, ProcessEnv};

/// Starts a program: parses the command line, and exits with status 1 if it is
/// wrong. Also escapes control characters in the messages of later panics, because
/// an application's panic can quote a record that contains such characters.
pub(super) fn start<T: Parser>() -> T {
    printing::escape_panics();
    labrpc::logging::init();
    cli::parse(std::env::args_os(), 1)
}

/// Prints the error, if there is one, and returns the exit status.
pub(super) fn finish<E: fmt::Display>(program: &str, result: Result<(), E>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            printing::error_line!("{program}: {error}");
            ExitCode::FAILURE
        }
    }
}

/// The default number of reduce tasks, as in the course.
pub(super) const REDUCES: u32 = 10;

/// The maximum number of reduce tasks, in the type that clap needs.
pub(super) const MAX_REDUCES: i64 = crate::protocol::MAX_REDUCES as i64;

/// Runs a whole job in the current thread.
pub(super) fn run_here(
    app: &dyn App,
    inputs: &[String],
    reduces: u32,
    counters: bool,
) -> Result<(), String> {
    let here = Path::new(".");
    let counts = crate::local::local(app, &ProcessEnv::new(here), here, inputs, reduces as usize);
    let counts = counts.map_err(|error| error.to_string())?;
    if counters { print_counts(&counts) } else { Ok(()) }
}

/// Writes counters to the standard output, one line `name=value` for each.
pub(super) fn print_counts(counts: &Counts) -> Result<(), String> {
    let lines: String = counts.iter().map(|(name, sum)| format!("{name}={sum}\n")).collect();
    printing::to_stdout(lines)
}

/// Finds an application by its name.
pub(super) fn find_app(name: &str) -> Result<&'static dyn App, String> {
    mrapps::lookup(name).ok_or_else(|| {
        let known: Vec<&str> = mrapps::names().collect();
        format!("there is no application {name}; there are {}", known.join(", "))
    })
}
