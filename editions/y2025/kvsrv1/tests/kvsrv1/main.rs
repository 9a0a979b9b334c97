//! The course's tests of lab 2 of 2025 and 2026, except the one that measures
//! memory.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

mod harness;
mod lock;
mod mine;
mod service;
mod torture;

tester::unstable::parts![("2", 9)];
