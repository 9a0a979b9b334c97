//! All code that differs between operating systems.

use std::fs::{DirBuilder, File, OpenOptions};
use std::io;
use std::path::Path;

/// Makes the names in a folder survive a power cut. Windows and some shared folders have no such call.
pub(crate) fn sync_folder(folder: &Path) -> io::Result<()> {
    let synced = if cfg!(unix) { File::open(folder)?.sync_all() } else { Ok(()) };
    synced.or_else(
        |error| if error.kind() == io::ErrorKind::InvalidInput { Ok(()) } else { Err(error) },
    )
}

/// Returns whether a sync has failed because the file system has no such call.
pub(crate) fn lacks_sync(error: &io::Error) -> bool {
    // On macOS, std does not know ENOTSUP and ENOTTY, which `F_FULLFSYNC` returns on a share.
    let is_refused = cfg!(target_os = "macos") && matches!(error.raw_os_error(), Some(45 | 25));
    is_refused || matches!(error.kind(), io::ErrorKind::Unsupported | io::ErrorKind::InvalidInput)
}

/// Returns the options for a file that only this user may read. On Windows, the folder decides.
pub(crate) fn private_file() -> OpenOptions {
    #[allow(unused_mut, reason = "Windows has no mode")]
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

/// Creates a folder and its missing parents, which only this user may enter.
pub(crate) fn create_private_folder(folder: &Path) -> io::Result<()> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(folder)
}

/// Closes a folder to other users. That fails for a mount point of root, but the journal in it
/// has its own mode.
#[cfg_attr(not(unix), allow(unused_variables, reason = "Windows has no mode"))]
pub(crate) fn make_private(folder: &Path) {
    #[cfg(unix)]
    let _ = std::fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(0o700));
}
