//! The tests of the checker and of its page, except those that need a browser.

mod cases;
mod examples;
mod exhaustive;
mod files;
mod models;
mod page;
mod parallel;
mod pinned;
mod read_aware;
#[path = "../support/mod.rs"]
mod support;
mod text;
mod versioned;
