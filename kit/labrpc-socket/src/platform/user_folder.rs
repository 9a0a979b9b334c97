//! Creates the private temporary folder for a user's Unix sockets.

use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::PathBuf;

/// Returns the temporary folder `PREFIX-UID`, and creates it if it is missing.
pub(crate) fn user_folder(prefix: &str) -> io::Result<PathBuf> {
    // SAFETY: the call cannot fail, and accesses no memory of this process.
    let user = unsafe { libc::getuid() };
    let folder = std::env::temp_dir().join(format!("{prefix}-{user}"));
    let metadata = match fs::DirBuilder::new().mode(0o700).create(&folder) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => fs::symlink_metadata(&folder),
    };
    let path = folder.display();
    let metadata = metadata.map_err(|error| {
        let text =
            format!("cannot create the folder {path}: {error}; set TMPDIR to another folder");
        io::Error::new(error.kind(), text)
    })?;
    // Check the owner: if another user had created the folder first, that user
    // could replace the socket.
    if !metadata.is_dir() || metadata.uid() != user || metadata.mode() & 0o077 != 0 {
        let text = format!("{path} is not a folder that only you can access: remove it");
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, text));
    }
    Ok(folder)
}
