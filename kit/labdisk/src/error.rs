//! Why a disk cannot be used.

use std::path::Path;
use std::{fmt, io};

use crate::platform::lacks_sync;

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

/// Returns a function that explains why a path cannot be synced.
pub(crate) fn cannot_sync(path: &Path) -> impl Fn(io::Error) -> DiskError {
    move |error| {
        if !lacks_sync(&error) {
            return cannot("sync", path)(error);
        }
        let problem = "is on a file system that cannot sync, such as a network share, so a power \
                       cut could lose writes: keep the data on a local disk";
        DiskError::at(path, problem)
    }
}

impl fmt::Display for DiskError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for DiskError {}
