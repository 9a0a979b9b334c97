//! Assembles the files of a workspace, and writes a new one.
//!
//! | file | contents |
//! |---|---|
//! | `contents` | which file of the kit goes where, and whether the student owns it |
//! | `class`, `hidden_tests` | an instructor's crates and hidden tests, and who gets them |
//! | `record` | `.handout.json` |
//! | `create` | writes all this into a folder |
//!
//! To give every workspace a new file, put it into `course/starter/workspace`. That needs no code.

pub mod class;
pub mod contents;
pub(crate) mod create;
mod hidden_tests;
pub mod record;
