//! The course's tests of lab 2 of 2024 that measure memory, and broken servers
//! that must fail these tests.
//!
//! The tests run one at a time, in their own binary, which counts every
//! allocation.

// A test's name ends in the tag of its part, in capitals.
#![allow(non_snake_case)]

#[cfg(feature = "fixtures")]
mod broken;
#[cfg(feature = "fixtures")]
mod detection;
#[cfg(feature = "fixtures")]
mod fairness;
#[path = "../kvsrv/harness.rs"]
mod harness;
mod many;
mod values;

tester::unstable::parts![("2", 6)];

#[global_allocator]
static ALLOCATOR: tester::CountingAllocator = tester::CountingAllocator::new();
