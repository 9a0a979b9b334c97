//! The error that explains why a connection ended.

use std::fmt;
use std::io;
use std::time::Duration;

/// Why a connection ended.
#[derive(Debug)]
pub enum ConnectionError {
    /// The other side closed the connection, or crashed, between two frames.
    Closed,
    /// The other side closed the connection, or crashed, in the middle of a
    /// frame.
    Truncated,
    /// The other side announced a frame that is longer than the limit.
    TooLong {
        /// The length of the frame in bytes.
        length: usize,
        /// The maximum length of a frame in bytes.
        limit: usize,
    },
    /// The bytes are not a frame, or the frame is of a kind that this side does
    /// not expect.
    Malformed,
    /// The other side sent nothing for this time.
    TimedOut(Duration),
    /// The system reported an error.
    Io(io::Error),
}

impl fmt::Display for ConnectionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConnectionError::Closed => f.write_str("the other side closed the connection"),
            ConnectionError::Truncated => {
                f.write_str("the connection ended in the middle of a frame")
            }
            ConnectionError::TooLong { length, limit } => {
                write!(f, "a frame of {length} bytes is longer than the limit of {limit}")
            }
            ConnectionError::Malformed => f.write_str("a frame was malformed"),
            ConnectionError::TimedOut(time) => {
                write!(f, "no data arrived for {} s", time.as_secs_f64())
            }
            ConnectionError::Io(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for ConnectionError {}
