//! Checks which files can be inputs.

use std::path::Path;
use std::{fs, io};

/// Rejects pipes, devices and sockets: reading them may block or never end.
///
/// # Errors
///
/// `InvalidInput` with a message that says what the path is, or the error of the
/// operating system.
pub(crate) fn check_kind(path: &Path) -> io::Result<()> {
    let kind = fs::metadata(path)?.file_type();
    let Some(name) = crate::platform::special_kind(kind) else { return Ok(()) };
    Err(io::Error::new(io::ErrorKind::InvalidInput, format!("it is {name}, not a file")))
}
