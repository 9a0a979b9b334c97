//! All code that differs between operating systems.

mod browser;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

use anyhow::{Result, bail};

pub use browser::open_in_browser;
#[cfg(unix)]
pub use unix::*;
#[cfg(windows)]
pub use windows::*;

/// Returns an error on Windows, saying that `program` needs Unix.
pub fn require_unix(program: &str) -> Result<()> {
    if cfg!(unix) { Ok(()) } else { bail!(printing::needs_unix(program)) }
}
