//! Tests dstest as a process.
//!
//! The tests that dstest runs are in a small package (`lab/raft.rs`). `support.rs` writes
//! this package into the folder that Cargo provides for files of tests. `../workspaces`
//! runs dstest on the real Raft.

#![cfg(unix)]

#[path = "../common/mod.rs"]
mod common;
#[path = "../releases/compare.rs"]
mod compare;
mod explain;
mod files;
mod names;
mod outcomes;
mod projects;
mod releases;
mod root;
mod screen;
mod support;
#[path = "../common/terminal.rs"]
mod terminal;
mod test_mr;
