//! Runs `lab` as a process, on this repository.

mod bad;
mod labs;
mod progress;
mod support;
mod wrong;
