//! Runs `lab` as a process, on this repository.

#[path = "../common/mod.rs"]
mod common;
#[path = "../releases/compare.rs"]
mod compare;
mod invalid_input;
mod progress;
mod releases;
mod staff;
mod update;
mod web;

use std::process::Command;

use common::Folder;

impl Folder {
    /// Returns the command that `scripts/lab` runs in this workspace.
    fn lab(&self, arguments: &str) -> Command {
        let mut lab = self.command(env!("CARGO_BIN_EXE_lab"), arguments);
        lab.env("SCRIPTS_WORKSPACE", &self.root).env("CARGO_TARGET_DIR", self.path("target"));
        lab
    }
}

/// Returns a student's workspace with one lab, which has no files yet.
fn workspace(year: u16, lab: &str) -> Folder {
    let record = serde_json::json!({"year": year, "labs": [lab], "with_solution": [], "kit": {}});
    Folder::new(&[(".handout.json", &record.to_string()), ("Cargo.toml", "[workspace]\n")])
}
