//! Prints the data of a command.

use anyhow::{Error, Result};

/// Does the same as [`printing::to_stdout`], with the error type of the commands.
pub(crate) fn print(data: impl AsRef<[u8]>) -> Result<()> {
    printing::to_stdout(data).map_err(Error::msg)
}
