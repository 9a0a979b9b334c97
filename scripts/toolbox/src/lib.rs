//! What `dstest`, `lab` and the staff's tools share. Only they use this crate, and it may change.
//!
//! It has no features, so that Cargo builds it once for all of them.
//!
//! Print an `anyhow` error with `{error:#}`, which adds its causes to the line.

#![allow(missing_docs, reason = "an item is public only for the other tools")]

pub mod backup;
pub mod cargo;
pub mod files;
pub mod go_times;
pub mod past_runs;
pub mod platform;
pub mod plural;
pub mod root;
pub mod runner;
pub mod shared_options;
pub mod stdout;
