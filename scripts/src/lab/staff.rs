//! Hands the commands for instructors over to the grader, which only the kit has.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Error, Result, ensure};
use toolbox::root;

use super::cluster;

/// The grader's commands, each with its line in the help.
const COMMANDS: [(&str, &str); 4] = [
    ("grade", "Grade the code of students with the tests of this repository"),
    ("check", "Check that the grader works on this machine"),
    ("merge", "Join the JSON files of `lab grade --shard`, or write other formats"),
    ("gradescope", "Write the archive of an autograder for Gradescope"),
];

/// Returns the grader's commands for the help. A student's help must fit a screen, and hides them.
pub(super) fn subcommands() -> [clap::Command; 4] {
    COMMANDS.map(|(name, about)| clap::Command::new(name).about(about).hide(!is_built_in_kit()))
}

/// Returns the line that names the hidden commands.
pub(super) fn help_note() -> clap::builder::Resettable<clap::builder::StyledStr> {
    let note = format!("For instructors: {}", COMMANDS.map(|(name, _)| name).join(", "));
    (!is_built_in_kit()).then(|| note.into()).into()
}

fn is_built_in_kit() -> bool {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().is_some_and(root::is_repo_root)
}

/// Returns whether a command line runs one of the grader's commands, or asks for its help.
pub(super) fn is_for_grader(arguments: &[OsString]) -> bool {
    let command = arguments.iter().skip(1).find(|word| *word != "help");
    COMMANDS.iter().any(|(name, _)| command.is_some_and(|command| command == name))
}

/// Builds the grader, and runs it. Returns only after an error.
pub(super) fn run(arguments: &[OsString]) -> Result<()> {
    let grader = cluster::build_binary(&find_kit()?, &["-p", "staff", "--bin", "grader"])?;
    cluster::exec(Command::new(grader).args(&arguments[1..]))
}

/// Returns the repository with the skeletons and the grader. An instructor may grade from any
/// folder, so an installed program falls back on the repository from which it was built.
pub fn find_kit() -> Result<PathBuf> {
    let here = || root::enclosing_root().ok().filter(|here| root::is_repo_root(here));
    let folder = root::launcher_root().or_else(here).map_or_else(handout::kit, Ok);
    let folder = folder.map_err(Error::msg)?;
    ensure!(
        root::is_repo_root(&folder),
        "this workspace is for students: grade with the repository from which scripts/handout has \
         made it"
    );
    Ok(folder)
}
