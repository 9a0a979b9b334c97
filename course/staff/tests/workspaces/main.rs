//! The tests that grade code, which takes minutes and needs bubblewrap. Cargo runs them only on
//! request: `cargo test --workspace --test workspaces`.

#![cfg(target_os = "linux")]

mod class_grading;
#[path = "../../../../scripts/tests/releases/compare.rs"]
mod compare;
mod failure_rates;
mod hostile_submissions;
mod other_labs;
mod releases;
mod secrets;
mod submissions;

use std::path::Path;

fn repo_root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap()
}
