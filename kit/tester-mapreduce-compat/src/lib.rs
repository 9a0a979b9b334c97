//! Exports the form of `Plan` that `build.rs` has selected for the lab's hidden tests.
//!
//! This is a crate of its own because a grader compiles it again for each submission.

#[cfg(not(old_plan))]
#[doc(hidden)]
pub use tester_mapreduce::Plan;
#[cfg(old_plan)]
#[doc(hidden)]
pub use tester_mapreduce::deprecated::OldPlan as Plan;
