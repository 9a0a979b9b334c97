//! The tools for the labs. Each public module is a command, and the commands share the private
//! modules. No module imports a command: `tests/imports.rs` checks this.
//!
//! Print an `anyhow` error with `{error:#}`, which adds its causes to the line.

#![cfg_attr(not(feature = "grade"), allow(unused, reason = "the other features use the rest"))]

#[cfg(feature = "dstest")]
pub mod bughunt;
#[cfg(feature = "dslogs")]
pub mod dslogs;
#[cfg(feature = "dstest")]
pub mod dstest;
#[cfg(feature = "dstest")]
pub mod handbook;
#[cfg(feature = "dstest")]
pub mod lab;
#[cfg(feature = "dstest")]
pub mod test_mr;

#[cfg(feature = "dstest")]
mod backup;
#[cfg(feature = "dstest")]
mod cargo;
#[cfg(feature = "dstest")]
mod catalogue;
#[cfg(feature = "dstest")]
mod copies;
#[cfg(feature = "dstest")]
mod explain;
#[cfg(feature = "dstest")]
mod files;
#[cfg(feature = "dstest")]
mod go_times;
#[cfg(feature = "dstest")]
mod past_runs;
#[cfg(feature = "dstest")]
mod platform;
#[cfg(feature = "dstest")]
mod play;
#[cfg(feature = "dstest")]
mod plural;
#[cfg(feature = "dstest")]
mod root;
#[cfg(feature = "dstest")]
mod runner;
#[cfg(feature = "dstest")]
mod shared_options;
#[cfg(feature = "dstest")]
mod stdout;
