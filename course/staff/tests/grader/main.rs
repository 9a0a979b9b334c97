//! Runs the grader as a process, on this repository. The tests that grade code are in
//! `../workspaces`.

#[path = "../../../../scripts/tests/releases/compare.rs"]
mod compare;
mod invalid_input;
mod overwrite_guard;
mod releases;

use std::process::{Command, Output};

/// Runs the grader with these arguments, as `scripts/lab` does.
fn lab(arguments: &[&str]) -> Output {
    let kit = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_grader"));
    command.env("SCRIPTS_WORKSPACE", kit).args(arguments).output().unwrap()
}
