//! Assembles the files of a workspace, and writes a new one.
//!
//! | file | contents |
//! |---|---|
//! | `contents` | which file of the kit goes where, and whether the student owns it; add a file here |
//! | `class`, `hidden_tests` | an instructor's crates and hidden tests, and who gets them |
//! | `record` | `.handout.json` |
//! | `create` | writes all this into a folder |

pub mod class;
pub mod contents;
pub(crate) mod create;
mod hidden_tests;
pub mod record;
