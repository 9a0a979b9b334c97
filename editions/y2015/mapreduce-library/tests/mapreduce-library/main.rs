//! The course's tests of lab 1 of 2014 to 2018, MapReduce as a library.
//!
//! Ported from `src/mapreduce/test_test.go`, `src/main/test-wc.sh` and `test-ii.sh` of
//! MIT 6.824, 2014 to 2018. What differs from Go:
//!
//! 1. Letters name the parts of the assignment (A is Part I), so that a filter can
//!    select a single part.
//! 2. Workers are servers of the simulated network. See `mapreduce_library`.
//! 3. The two shell scripts compare a few lines of the output with stored lines.
//!    Here, the tests compute the whole output for generated texts.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

mod applications;
#[cfg(all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")))]
mod file_steps;
mod harness;
mod mine;
mod numbers;
mod splitting;
mod torture;

tester::unstable::parts![("1A", 2), ("1B", 1), ("1C", 3), ("1D", 4), ("1E", 1)];
