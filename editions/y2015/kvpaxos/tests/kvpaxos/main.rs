//! The course's tests of lab 3B of 2013 to 2015, except the one that measures
//! memory, and torture tests.
//!
//! `cargo test -p kvpaxos 3B` runs exactly the course's tests. `cargo test -p kvpaxos
//! _X` runs our own, harder tests. They work with any service that passes the course's
//! tests.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

mod harness;
mod mine;
mod partition;
mod service;
mod sweeps;
mod torture;

tester::unstable::parts![("3B", 5), ("2013", 3), ("2014", 3)];
