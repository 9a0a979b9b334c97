//! The tests that compile the simulator and labs, which takes minutes. Cargo runs them only
//! on request: `cargo test -p scripts --test workspaces`. The grader's tests need bubblewrap.

#![cfg(target_os = "linux")]

mod class_grading;
#[path = "../releases/compare.rs"]
mod compare;
mod failure_rates;
mod hostile_submissions;
mod other_labs;
mod play;
mod raft;
mod releases;
mod secrets;
mod shared_target;
mod submissions;

use std::path::Path;

fn repo_root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}
