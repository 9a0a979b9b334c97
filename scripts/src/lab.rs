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
//! | `grader` | grades it |
//!
//! Other commands also use `explain`, `play` and `past_runs`, so these modules are next to this one.

mod cluster;
#[cfg(feature = "grade")]
mod grader;
mod grep;
mod handin;
mod next;
mod options;
mod progress;
mod torture;
mod update;

use std::process::ExitCode;

use anyhow::Result;
use options::{Cli, Subcommands};

const EXIT_ERROR: u8 = 2;

/// How a command ends without an error, and its exit status.
#[derive(Clone, Copy, Debug)]
enum Exit {
    Done = 0,
    /// Some submissions have no grade, a scenario has failed, no step matches, or the user has
    /// interrupted tests.
    Incomplete = 1,
}

/// Runs the program. Its exit status is 0 if it has done its task, 1 if it could not grade some
/// submissions, a scenario has failed or no step matches, and 2 after an error.
pub fn main() -> ExitCode {
    crate::runner::environment::print_if_runner();
    let cli: Cli = cli::parse(grep::args_with_escaped_arrows(), EXIT_ERROR.into());
    run(cli.command).map_or_else(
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
        #[cfg(feature = "grade")]
        Subcommands::Grade(options) => return grader::grade(&options),
        #[cfg(feature = "grade")]
        Subcommands::Check { rules, host } => grader::check(&rules, &host),
        #[cfg(feature = "grade")]
        Subcommands::Merge { parts, files } => return grader::merge(&parts, &files),
        #[cfg(feature = "grade")]
        Subcommands::Gradescope(options) => grader::gradescope(&options),
        #[cfg(not(feature = "grade"))]
        _ => exec_full_lab(),
    };
    done.map(|()| Exit::Done)
}

/// Runs the kit's `lab-full` binary instead, because a student's `lab` has no grader.
#[cfg(not(feature = "grade"))]
fn exec_full_lab() -> Result<()> {
    let mut command = crate::cargo::command("run");
    command.arg("--manifest-path").arg(crate::root::repo_root()?.join("Cargo.toml"));
    command.args(["-p", "scripts", "--no-default-features", "--features", "grade"]);
    command.args(["--bin", "lab-full", "--"]).args(std::env::args_os().skip(1));
    cluster::exec(&mut command)
}
