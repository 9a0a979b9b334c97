//! Reads, checks and packs a student's code. `lab submit` and the grader share this module.
//!
//! | file | contents |
//! |---|---|
//! | `submit` | a student's archive |
//! | `submission`, `archive` | read the files of a student |
//! | `letter_case` | names of files that work only on macOS and Windows |
//! | `restrictions` | what a student's code may use |

pub mod archive;
mod letter_case;
pub mod restrictions;
pub mod submission;
pub mod submit;

pub(super) use submit::run as submit;
