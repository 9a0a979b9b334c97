//! The course's tests of the lock service (lab 1 of 2013), and harder tests, whose names
//! end in `X`.
//!
//! Ported from `lockservice/test_test.go` of MIT 6.824, 2013.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

mod concurrent;
mod failures;
mod harness;
mod mine;
mod random;
#[cfg(feature = "fixtures")]
mod restarts;
mod slow;

tester::unstable::parts![("L1", 12), ("X", 3)];
