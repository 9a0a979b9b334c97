//! The tools for the staff of the course. They need the whole kit, so no workspace has them.
//!
//! Each public module is a command, and the commands share the private modules.

pub mod bughunt;
pub mod grader;
pub mod handbook;

mod catalogue;
mod copies;
mod platform;
mod sandbox;
