//! The tests of the checker and of its page, except those that need a browser.

mod examples;
mod exhaustive;
mod history_files;
mod models;
mod page;
mod parallel;
mod pinned_counts;
mod read_aware;
mod small_histories;
#[path = "../support/mod.rs"]
mod support;
mod text;
mod versioned;
