//! Runs the grader as a process, on this repository. The tests that grade code are in
//! `../workspaces`.

#[path = "../../../../scripts/tests/common/mod.rs"]
mod common;
#[path = "../../../../scripts/tests/releases/compare.rs"]
mod compare;
mod invalid_input;
mod overwrite_guard;
mod releases;

use std::process::Command;

use common::{CommandExt, Folder, repo_root};

impl Folder {
    /// Returns the command that runs the grader in this folder, as `scripts/lab` does.
    fn lab(&self, arguments: &str) -> Command {
        let mut command = self.command(env!("CARGO_BIN_EXE_grader"), arguments);
        command.env("SCRIPTS_WORKSPACE", repo_root());
        command
    }
}

/// Runs the grader, which must fail, and returns its messages after the name of the workspace.
#[track_caller]
fn refusal(lab: &mut Command) -> String {
    let first = format!("workspace: {}\n", repo_root().display());
    lab.exits(2).stderr.trim_prefix(&first).to_owned()
}

/// Returns a file that a release has stored.
fn stored(name: &str) -> String {
    Folder::at(repo_root()).read(&format!("scripts/tests/releases/{name}"))
}
