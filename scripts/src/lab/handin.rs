//! Reads, checks and packs a student's code. `lab submit` needs only this module, so a student's
//! workspace can omit the grader.
//!
//! | file | contents |
//! |---|---|
//! | `submit` | a student's archive |
//! | `submission`, `archive` | read the files of a student |
//! | `letter_case` | names of files that work only on macOS and Windows |
//! | `restrictions` | what a student's code may use |

pub(super) mod archive;
mod letter_case;
pub(super) mod restrictions;
pub(super) mod submission;
pub(super) mod submit;

pub(super) use submit::run as submit;
