//! Tests of the tester. Some use clusters of a small server. Others run a test
//! in a child process, and check what it prints when it passes or fails.

// Names of the course's tests end with a tag in capitals.
#![allow(non_snake_case)]

mod bundles;
mod causes;
mod cluster;
mod counter;
mod edits;
mod endings;
mod faults;
mod filters;
mod kv;
mod lines;
mod machines;
mod optional;
mod outside;
#[cfg(unix)]
mod processes;
mod programs;
mod releases;
mod rules;
mod search;
mod stories;
mod sweeps;
