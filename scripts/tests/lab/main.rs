//! Runs `lab` as a process, on this repository.

#[path = "../releases/compare.rs"]
mod compare;
mod invalid_input;
mod progress;
mod releases;
mod staff;
mod update;
mod web;

use std::process::{Command, Output};

/// Runs `lab` with these arguments, as `scripts/lab` does.
fn lab(arguments: &[&str]) -> Output {
    let kit = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_lab"));
    command.env("SCRIPTS_WORKSPACE", kit).args(arguments).output().unwrap()
}
