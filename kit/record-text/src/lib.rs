//! Parses and compares the texts that describe states and messages.
//!
//! This crate is internal to the kit, and may change in any release. `record` re-exports its
//! modules. They have a crate of their own because a replay calls them at each step, so they are
//! optimised while `record` is not.

pub mod debug;
pub mod description;
pub mod payload_text;
pub mod variant;
