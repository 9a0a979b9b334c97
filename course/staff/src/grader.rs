//! The commands that grade code. `lab` builds this program, and hands them over to it.
//! `docs/grading.md` is the guide for instructors.
//!
//! Data flows down this table. A module imports only earlier ones, and no output imports the
//! grading. `scripts/tests/imports.rs` checks both.
//!
//! | layer | file | contents |
//! |---|---|---|
//! | input | `options` | the command line |
//! | | `downloads`, `discovery` | find the uploads and their year |
//! | results | `doubts`, `results` | the data of the JSON file, and why points may be wrong |
//! | owners | `csv_table`, `team_names`, `roster` | the list of students and their teams |
//! | | `owners`, `uploads` | decide which uploads count, and keep the result of each |
//! | | `roster_matches`, `audit` | the upload for each row; checks that nobody is left out |
//! | grading | `points`, `scheme` | the tests that count, their seeds and their points |
//! | | `build_workspace` | the workspace with the pristine tests, in which submissions are built |
//! | | `concurrency`, `session` | the runs of a submission, in parallel with others |
//! | | `isolation` | chooses the sandbox |
//! | outputs | `student_view` | what a student may see of the results |
//! | | `report`, `csv_report` | the results as text, JUnit XML, a page and CSV |
//! | | `grade_column`, `gradebook` | the copy of the roster with the grades |
//! | | `data_loss`, `outputs` | what a file would lose if it is written again; writes all files |
//! | commands | `gradescope`, `merge`, `grade` | `grade` also has `lab check` |

mod audit;
mod build_workspace;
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
mod merge;
mod options;
mod outputs;
mod owners;
mod points;
#[cfg(test)]
mod releases;
mod report;
mod results;
mod roster;
mod roster_matches;
mod scheme;
mod session;
mod student_view;
mod team_names;
mod uploads;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Result;
use handout::git;
use scripts::lab::{self, EXIT_ERROR, Exit};
use toolbox::root;

use options::{Cli, Subcommands};

/// The file that records the commit of a kit that is not a Git repository.
const COMMIT_FILE: &str = "course/commit";

/// Runs the program. Its exit status is that of `lab`.
pub fn main() -> ExitCode {
    toolbox::runner::environment::print_if_runner();
    let cli: Cli = cli::parse(std::env::args_os(), EXIT_ERROR.into());
    lab::exit_code(match cli.command {
        Subcommands::Grade(options) => grade::run(&options),
        Subcommands::Check { rules, host } => grade::check(&rules, &host).map(|()| Exit::Done),
        Subcommands::Merge { parts, files } => merge::run(&parts, &files),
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

fn kit_commit(kit: &Path) -> String {
    let from_git = git::run(kit, ["rev-parse", "--short=12", "HEAD"], "").ok();
    let text = from_git
        .or_else(|| fs::read(kit.join(COMMIT_FILE)).ok())
        .unwrap_or_else(|| "unknown".into());
    let changes = if git::changes(kit).is_ok_and(|count| count > 0) { " with changes" } else { "" };
    format!("{}{changes}", String::from_utf8_lossy(&text).trim())
}
