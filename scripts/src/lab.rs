//! `lab` shows a student the next step, explains failures, and grades the code of students.
//!
//! ```console
//! $ scripts/lab grade ../alice raft
//! ```
//!
//! | file | contents |
//! |---|---|
//! | `options` | the command line |
//! | `cluster` | builds and starts the store of a lab |
//! | `progress` | the state of each part, and the next step |
//! | `torture` | the torture tests and twins that must pass, and the skipped ones |
//! | `next` | runs the tests that decide the next step |
//! | `grep` | searches the steps of the last failure |
//! | `update` | takes the update of a class |
//! | `handin` | checks and packs a student's code |
//! | `staff` | hands `grade` and the other commands for instructors over to the grader |
//!
//! The modules `explain` and `play` are next to this one.

mod cluster;
mod grep;
pub mod handin;
mod next;
mod options;
mod progress;
mod staff;
mod torture;
mod update;

use std::process::ExitCode;

use anyhow::Result;
use options::{Cli, Subcommands};
pub use staff::find_kit;

/// The exit status after an error.
pub const EXIT_ERROR: u8 = 2;

/// How a command ends without an error, and its exit status.
#[derive(Clone, Copy, Debug)]
pub enum Exit {
    /// The command has done its task.
    Done = 0,
    /// Some submissions have no grade, a scenario has failed, no step matches, or the user has
    /// interrupted tests.
    Incomplete = 1,
}

/// Runs the program. Its exit status is 0 if it has done its task, 1 if it could not grade some
/// submissions, a scenario has failed or no step matches, and 2 after an error.
pub fn main() -> ExitCode {
    toolbox::runner::environment::print_if_runner();
    let arguments = grep::args_with_escaped_arrows();
    if staff::is_for_grader(&arguments) {
        return exit_code(staff::run(&arguments).map(|()| Exit::Done));
    }
    let cli: Cli = cli::parse(arguments, EXIT_ERROR.into());
    exit_code(run(cli.command))
}

/// Returns the exit status for the result of a command, and prints its error.
pub fn exit_code(result: Result<Exit>) -> ExitCode {
    result.map_or_else(
        |error| {
            printing::error_line!("error: {error:#}");
            ExitCode::from(EXIT_ERROR)
        },
        |ending| ExitCode::from(ending as u8),
    )
}

fn run(command: Subcommands) -> Result<Exit> {
    let done = match command {
        Subcommands::Cluster(options) => cluster::run(options),
        Subcommands::Status => progress::print_status(),
        Subcommands::Next { watch, skip } => return next::run(watch, skip),
        Subcommands::Points => progress::print_points(),
        Subcommands::Submit { part } => handin::submit(&part),
        Subcommands::Update(options) => update::run(options),
        Subcommands::Grep(options) => return grep::run(&options),
        Subcommands::Explain(options) => crate::explain::run(&options),
        Subcommands::Play(options) => {
            return Ok(if crate::play::run(&options)? { Exit::Done } else { Exit::Incomplete });
        }
        Subcommands::Search(options) => {
            let has_found = crate::play::search::run(&options)?;
            return Ok(if has_found { Exit::Incomplete } else { Exit::Done });
        }
    };
    done.map(|()| Exit::Done)
}
