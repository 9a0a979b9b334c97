//! The error type for disk operations.

use std::path::Path;
use std::{fmt, io};

use crate::platform::is_sync_unsupported;

/// The reason why a folder cannot be opened or a save cannot be synced, as one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskError(String);

impl DiskError {
    /// Returns an error whose message is the path, followed by `problem`.
    pub(crate) fn new(path: &Path, problem: impl fmt::Display) -> Self {
        DiskError(format!("{} {problem}", path.display()))
    }
}

/// Returns a function that adds the action and the path to an I/O error.
pub(crate) fn io_error(action: &str, path: &Path) -> impl Fn(io::Error) -> DiskError {
    move |error| DiskError(format!("cannot {action} {}: {error}", path.display()))
}

/// Returns a function that explains why a path cannot be synced.
pub(crate) fn sync_error(path: &Path) -> impl Fn(io::Error) -> DiskError {
    move |error| {
        if !is_sync_unsupported(&error) {
            return io_error("sync", path)(error);
        }
        let problem = "is on a file system that cannot sync, such as a network share, so a power \
                       cut could lose writes: keep the data on a local disk";
        DiskError::new(path, problem)
    }
}

impl fmt::Display for DiskError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for DiskError {}
