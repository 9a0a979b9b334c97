//! Writes a command's output to the standard output, returning errors instead of panicking.

use anyhow::{Error, Result};

/// Does the same as [`printing::to_stdout`], with the error type of the commands.
pub fn print(data: impl AsRef<[u8]>) -> Result<()> {
    printing::to_stdout(data).map_err(Error::msg)
}
