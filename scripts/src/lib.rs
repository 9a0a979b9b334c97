//! The students' tools. `dslogs`, `dstest`, `lab` and `test_mr` are commands, and no module imports
//! a command: `tests/imports.rs` checks this. What they share is in the crate `toolbox`.
//!
//! The other public items are for the crate `staff`, and may change.

#[cfg(feature = "dslogs")]
pub mod dslogs;
#[cfg(feature = "dstest")]
pub mod dstest;
#[cfg(feature = "lab")]
mod explain;
#[cfg(feature = "lab")]
pub mod lab;
#[cfg(feature = "lab")]
pub mod play;
#[cfg(feature = "dstest")]
pub mod test_mr;
