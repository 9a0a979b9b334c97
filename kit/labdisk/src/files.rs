//! Folders and files that only their user can read, and that survive a power cut.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::Path;

use crate::error::{DiskError, cannot, cannot_sync};
use crate::platform::{self, sync_folder};

/// Creates a folder and its missing parents for this user alone, so that they survive a power
/// cut. A folder that exists stays as it is.
///
/// # Errors
///
/// If the system fails.
pub fn create_folder(folder: &Path) -> Result<(), DiskError> {
    let absolute = std::path::absolute(folder).map_err(cannot("create", folder))?;
    let missing = absolute.ancestors().take_while(|path| !path.exists()).count();
    platform::create_private_folder(folder).map_err(cannot("create", folder))?;
    // The caller may have created the parent a moment ago, so sync its name too. A folder that
    // we may not read is not a new one.
    let parents = absolute.ancestors().skip(1).take(if missing > 0 { missing + 2 } else { 0 });
    let mut errors = parents.filter_map(|parent| sync_folder(parent).err());
    let error = errors.find(|error| error.kind() != ErrorKind::PermissionDenied);
    error.map_or(Ok(()), Err).map_err(cannot_sync(folder))
}

/// Writes a file for this user alone, so that no reader and no power cut finds a part of it.
///
/// # Errors
///
/// If the system fails.
pub fn write_file(path: &Path, text: &str) -> Result<(), DiskError> {
    let mut new = path.as_os_str().to_owned();
    new.push(".new");
    let mut file = create_file(new.as_ref())?;
    file.write_all(text.as_bytes()).map_err(cannot("write", path))?;
    file.sync_all().map_err(cannot_sync(path))?;
    fs::rename(&new, path).map_err(cannot("replace", path))?;
    sync_folder(&path.with_file_name(".")).map_err(cannot_sync(path))
}

/// Creates an empty file for this user alone, in place of an old one that others may have open.
///
/// # Errors
///
/// If the system fails.
pub fn create_file(path: &Path) -> Result<File, DiskError> {
    // If an old file stays, the next line reports it.
    let _ = fs::remove_file(path);
    platform::private_file().write(true).create_new(true).open(path).map_err(cannot("write", path))
}
