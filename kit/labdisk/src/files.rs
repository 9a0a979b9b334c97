//! Creates folders and files durably, with owner-only permissions.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::Path;

use crate::error::{DiskError, io_error, sync_error};
use crate::platform::{self, sync_folder};

/// Durably creates an owner-only folder and its missing parents. Leaves an existing one unchanged.
///
/// # Errors
///
/// On an I/O error.
pub fn create_folder(folder: &Path) -> Result<(), DiskError> {
    let absolute = std::path::absolute(folder).map_err(io_error("create", folder))?;
    let missing = absolute.ancestors().take_while(|path| !path.exists()).count();
    platform::create_private_folder(folder).map_err(io_error("create", folder))?;
    // The caller may have just created the parent, so sync its directory entry too. A folder that
    // we cannot read is not new.
    let parents = absolute.ancestors().skip(1).take(if missing > 0 { missing + 2 } else { 0 });
    let mut errors = parents.filter_map(|parent| sync_folder(parent).err());
    let error = errors.find(|error| error.kind() != ErrorKind::PermissionDenied);
    error.map_or(Ok(()), Err).map_err(sync_error(folder))
}

/// Writes an owner-only file atomically and durably.
///
/// # Errors
///
/// On an I/O error.
pub fn write_file(path: &Path, text: &str) -> Result<(), DiskError> {
    let mut new = path.as_os_str().to_owned();
    new.push(".new");
    let mut file = create_file(new.as_ref())?;
    file.write_all(text.as_bytes()).map_err(io_error("write", path))?;
    file.sync_all().map_err(sync_error(path))?;
    fs::rename(&new, path).map_err(io_error("replace", path))?;
    sync_folder(&path.with_file_name(".")).map_err(sync_error(path))
}

/// Creates an empty owner-only file. First unlinks any old one, which others may have open.
///
/// # Errors
///
/// On an I/O error.
pub fn create_file(path: &Path) -> Result<File, DiskError> {
    // If the removal fails, `create_new` reports an error.
    let _ = fs::remove_file(path);
    platform::owner_only_options()
        .write(true)
        .create_new(true)
        .open(path)
        .map_err(io_error("write", path))
}
