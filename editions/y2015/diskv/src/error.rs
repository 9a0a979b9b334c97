//! Why a server cannot start from its disk.

use std::fmt;
use std::io;

/// The reason why a server cannot start from its disk. What the server has saved before is
/// unchanged.
#[derive(Debug)]
pub enum DiskError {
    /// The disk has failed.
    Io(io::Error),
    /// The disk holds the files of a different server.
    OtherServer {
        /// The server that has written the files.
        found: String,
        /// The server that was to start.
        expected: String,
    },
    /// A file contains bytes that no server has written.
    Damaged {
        /// The name of the file.
        file: String,
        /// The position of the first record that is wrong.
        at: usize,
    },
    /// The disk has a file that belongs to no server, and no files of a server.
    UnknownFile(String),
}

/// Says what to do, in one line.
impl fmt::Display for DiskError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DiskError::Io(error) => write!(f, "cannot use the disk: {error}"),
            DiskError::OtherServer { found, expected } => write!(
                f,
                "the disk belongs to {found}, not to {expected}: give each server a disk of its own"
            ),
            DiskError::Damaged { file, at } => write!(
                f,
                "the file {file} is damaged at byte {at}: restore it from a copy, or start the \
                 server with an empty disk to copy the data from the other servers"
            ),
            DiskError::UnknownFile(file) => write!(
                f,
                "the disk has a file {file:?}, but no files of a server: choose an empty disk"
            ),
        }
    }
}

impl std::error::Error for DiskError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            DiskError::Io(error) => Some(error),
            _ => None,
        }
    }
}

impl From<io::Error> for DiskError {
    fn from(error: io::Error) -> Self {
        DiskError::Io(error)
    }
}
