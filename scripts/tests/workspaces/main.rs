//! The tests that compile the simulator and labs, which takes minutes. Cargo runs them only
//! on request: `cargo test -p scripts --test workspaces`.

#![cfg(target_os = "linux")]

mod play;
mod raft;
mod shared_target;

use std::path::Path;

fn repo_root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}
