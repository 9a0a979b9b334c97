//! Runs `handout` as a process, on this repository.

mod automation;
mod checkouts;
mod commands;
mod facades;
mod leaks;
mod lints;
mod pulls;
mod reading;
mod settings;
mod support;
mod tables;
mod update;
mod workspace;
mod wrong;
