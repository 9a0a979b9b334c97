//! Writes the files that a user requests, and names files in errors.

use std::io::{self, Write};
use std::path::Path;

use anyhow::{Context, Result};
use printing::escaped_name;

/// A folder counts as full if it has no room for this many bytes.
const MIN_FREE_BYTES: usize = 16 << 20;

/// Checks that a folder is writable, and is not full. The error names the folder.
pub fn check_space(folder: &Path) -> io::Result<()> {
    let probe = tempfile::tempfile_in(folder);
    let written = probe.and_then(|mut file| file.write_all(&vec![1; MIN_FREE_BYTES]));
    written.map_err(|error| unwritable(folder, &error))
}

/// Adds the path to an error of a write.
pub fn unwritable(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", write_error(path)))
}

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
