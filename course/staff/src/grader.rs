//! The commands that grade code. `lab` builds this program, and hands them over to it.
//! `docs/grading.md` is the guide for instructors.
//!
//! | file | contents |
//! |---|---|
//! | `options` | the command line |
//! | `grade` | checks the grader, and grades the submissions |
//! | `discovery`, `downloads` | find the submissions and their year |
//! | `uploads`, `owners` | keep the result of each upload, and decide which ones count |
//! | `roster`, `gradebook`, `csv_table` | the list of students, and its copy with the grades |
//! | `grade_column`, `roster_matches` | the scale of the grades, and the upload for each row |
//! | `team_names` | which values of the roster's column `Team` name a team |
//! | `audit` | checks that nobody is left out |
//! | `build_workspace` | the workspace with the pristine tests, in which submissions are built |
//! | `isolation` | chooses the sandbox |
//! | `scheme`, `points` | the tests that count, their seeds and their points |
//! | `session`, `concurrency` | the runs of a submission, in parallel with others |
//! | `results` | the JSON file, which can be resumed and merged |
//! | `doubts` | why the points of a result may be wrong |
//! | `data_loss` | what a file would lose if it is written again |
//! | `report`, `csv_report` | the results as text, JUnit XML, a page and CSV |
//! | `student_view` | what a student may see of the results |
//! | `gradescope` | the autograder and its results |

mod audit;
mod build_workspace;
#[cfg(test)]
mod compat_tests;
mod concurrency;
mod csv_report;
mod csv_table;
mod data_loss;
mod discovery;
mod doubts;
mod downloads;
mod grade;
mod grade_column;
mod gradebook;
mod gradescope;
mod isolation;
mod options;
mod owners;
mod points;
mod report;
mod results;
mod roster;
mod roster_matches;
mod scheme;
mod session;
mod student_view;
mod team_names;
mod uploads;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use scripts::lab::{self, EXIT_ERROR, Exit};
use toolbox::root;

use options::{Cli, Subcommands};

/// Runs the program. Its exit status is that of `lab`.
pub fn main() -> ExitCode {
    toolbox::runner::environment::print_if_runner();
    let cli: Cli = cli::parse(std::env::args_os(), EXIT_ERROR.into());
    lab::exit_code(match cli.command {
        Subcommands::Grade(options) => grade::run(&options),
        Subcommands::Check { rules, host } => grade::check(&rules, &host).map(|()| Exit::Done),
        Subcommands::Merge { parts, files } => results::merge(&parts, &files),
        Subcommands::Gradescope(options) => gradescope::run(&options).map(|()| Exit::Done),
    })
}

/// Returns the kit, and prints its path unless it contains the current folder.
fn repo_root() -> Result<PathBuf> {
    let kit = lab::find_kit()?;
    Ok(if root::enclosing_root().is_ok_and(|here| here == kit) {
        kit
    } else {
        root::print_root(kit)
    })
}
