//! Says which labs, parts and tests a year has. Only the kit's tools use this crate, and it may change.
//!
//! | file | contents |
//! |---|---|
//! | `course` | reads `course.toml`, the table of all labs and years |
//! | `edition` | one year: its labs, and the names of packages and tests |
//! | `sources` | finds the tests in source files |

pub mod course;
pub mod edition;
pub mod sources;

/// The name of the file in which a workspace records its year, its labs and its files.
pub const RECORD_FILE: &str = ".handout.json";
