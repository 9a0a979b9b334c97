//! Says which labs, parts and tests a year has.
//!
//! | file | contents |
//! |---|---|
//! | `course` | reads `course.toml`, the table of all labs and years |
//! | `edition` | one year: its labs, and the names of packages and tests |
//! | `lab_selection` | the labs and solutions of one workspace |
//! | `sources` | finds the tests in source files |

pub mod course;
pub mod edition;
pub(crate) mod lab_selection;
pub mod sources;
