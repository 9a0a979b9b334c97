//! Writes the files that a user requests, and names files in errors.

use std::path::Path;

use anyhow::{Context, Result};
use printing::escaped_name;

/// Checks that a file can be written, if there is a path.
pub fn check_writable(path: Option<&Path>) -> Result<()> {
    let Some(path) = path else { return Ok(()) };
    let opened = std::fs::OpenOptions::new().create(true).append(true).open(path);
    opened.map(drop).with_context(|| write_error(path))
}

/// Returns whether a path is a regular file, unlike a pipe or `/dev/stdout`.
pub fn is_regular_file(path: &Path) -> bool {
    path.is_file() && (!path.starts_with("/dev") || path.starts_with("/dev/shm"))
}

/// Writes a file, if there is a path.
pub fn write(path: Option<&Path>, text: impl FnOnce() -> String) -> Result<()> {
    let Some(path) = path else { return Ok(()) };
    write_bytes(path, text().as_bytes())
}

/// Writes a file in place.
pub fn write_bytes(path: &Path, contents: &[u8]) -> Result<()> {
    std::fs::write(path, contents).with_context(|| write_error(path))
}

/// Returns the context for an error of an action on a path: `cannot read a.txt`.
pub fn error_context(action: &str, path: &Path) -> String {
    format!("cannot {action} {}", escaped_name(path))
}

/// Returns the error context for an output file that cannot be written.
pub fn write_error(path: &Path) -> String {
    format!("{} cannot be written", escaped_name(path))
}
