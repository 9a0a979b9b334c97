//! All code that differs between operating systems.

use std::fs::File;
use std::io;
use std::path::Path;

/// Makes the names in a folder survive a power cut. Windows and some shared folders have no such call.
pub(crate) fn sync_folder(folder: &Path) -> io::Result<()> {
    let synced = if cfg!(unix) { File::open(folder)?.sync_all() } else { Ok(()) };
    synced.or_else(
        |error| if error.kind() == io::ErrorKind::InvalidInput { Ok(()) } else { Err(error) },
    )
}
