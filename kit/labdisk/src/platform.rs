//! All code that differs between operating systems.

use std::fs::{DirBuilder, File, OpenOptions};
use std::io;
use std::path::Path;

/// Makes a folder's entries durable. Windows and some shared folders do not support this.
pub(crate) fn sync_folder(folder: &Path) -> io::Result<()> {
    let synced = if cfg!(unix) { File::open(folder)?.sync_all() } else { Ok(()) };
    synced.or_else(
        |error| if error.kind() == io::ErrorKind::InvalidInput { Ok(()) } else { Err(error) },
    )
}

/// Returns whether a sync failed because the file system does not support it.
pub(crate) fn is_sync_unsupported(error: &io::Error) -> bool {
    // On macOS, std does not know ENOTSUP and ENOTTY, which `F_FULLFSYNC` returns on a share.
    let is_macos_share = cfg!(target_os = "macos") && matches!(error.raw_os_error(), Some(45 | 25));
    is_macos_share
        || matches!(error.kind(), io::ErrorKind::Unsupported | io::ErrorKind::InvalidInput)
}

/// Returns the options for an owner-only file. On Windows, it inherits the folder's permissions.
pub(crate) fn owner_only_options() -> OpenOptions {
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

/// Makes a folder owner-only. This fails on a root-owned mount, but the journal has its own mode.
#[cfg_attr(not(unix), allow(unused_variables, reason = "Windows has no mode"))]
pub(crate) fn make_private(folder: &Path) {
    #[cfg(unix)]
    let _ = std::fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(0o700));
}
