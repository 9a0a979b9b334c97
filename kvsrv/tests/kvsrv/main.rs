//! The course's tests of lab 2 of 2024, except those that measure memory.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

#[cfg(feature = "fixtures")]
mod broken;
#[cfg(feature = "fixtures")]
mod detection;
mod harness;
mod mine;
mod service;
mod torture;

tester::unstable::parts![("2", 4)];
