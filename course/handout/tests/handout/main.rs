//! Runs `handout` as a process, on this repository.

mod chapters;
mod checkouts;
mod ci_config;
mod class_update;
#[path = "../../../../scripts/tests/common/mod.rs"]
mod common;
mod doc_commands;
mod doc_tables;
mod facades;
mod invalid_input;
mod lints;
mod settings;
mod shared_pages;
mod solution_leaks;
mod support;
mod update;
mod workspace;
