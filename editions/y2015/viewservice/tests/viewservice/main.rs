//! The course's test of the view service (part 2A), in nine parts, and harder
//! tests, whose names end in `X`.
//!
//! Ported from `viewservice/test_test.go` of MIT 6.824, 2013 to 2015, which has one
//! test with nine titles. The parts build on each other, so each test here runs the
//! earlier parts first. If a part fails, look at the first test that fails.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

mod cases;
mod course;
mod harness;
mod mine;
mod random;
mod sweeps;

tester::unstable::parts![("2A", 9), ("X", 8)];
