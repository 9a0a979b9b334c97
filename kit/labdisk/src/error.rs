//! Why a disk cannot be used.

use std::path::Path;
use std::{fmt, io};

/// The reason why a folder cannot be opened or a save cannot be synced, as one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskError(String);

impl DiskError {
    /// Returns an error whose line is the path, followed by `problem`.
    pub(crate) fn at(path: &Path, problem: impl fmt::Display) -> Self {
        DiskError(format!("{} {problem}", path.display()))
    }
}

/// Returns a function that adds the action and the path to an error of the system.
pub(crate) fn cannot(action: &str, path: &Path) -> impl Fn(io::Error) -> DiskError {
    move |error| DiskError(format!("cannot {action} {}: {error}", path.display()))
}

impl fmt::Display for DiskError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for DiskError {}
