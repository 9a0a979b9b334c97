//! Reads and writes files the same way in every checkout. Git may have converted line endings, and
//! a ZIP file, a umask or Windows may have changed permissions.

use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::failed;

/// Reads a file, and converts line endings to LF if it is UTF-8.
pub(crate) fn read(path: &Path) -> Result<Vec<u8>, String> {
    let bytes = fs::read(path).map_err(|error| failed("read", path, &error))?;
    Ok(match String::from_utf8(bytes) {
        Ok(text) => text.replace("\r\n", "\n").into_bytes(),
        Err(error) => error.into_bytes(),
    })
}

/// Reads a text file in any supported encoding, and converts line endings to LF.
pub(crate) fn read_text(path: &Path) -> Result<String, String> {
    let text = reading::read_to_string(path).map_err(|error| failed("read", path, &error))?;
    Ok(text.replace("\r\n", "\n"))
}

/// Writes a file atomically, creating its folder. `is_program` makes it executable.
pub fn write(path: &Path, contents: &[u8], is_program: bool) -> Result<(), String> {
    let mut name = std::ffi::OsString::from(".");
    name.extend([path.file_name().unwrap_or_default(), ".unfinished".as_ref()]);
    let new = path.with_file_name(name);
    let written = fs::create_dir_all(path.parent().unwrap_or(path))
        .and_then(|()| fs::write(&new, contents))
        .and_then(|()| {
            path.metadata().map_or(Ok(()), |old| fs::set_permissions(&new, old.permissions()))
        })
        .and_then(|()| set_executable(&new, is_program))
        .and_then(|()| fs::rename(&new, path));
    written.map_err(|error| {
        let _ = fs::remove_file(&new);
        failed("write", path, &error)
    })
}

/// Like [`write()`], but keeps a file that has these contents. A new modification time would make
/// Cargo build it again.
pub(crate) fn write_if_changed(
    path: &Path,
    contents: &[u8],
    is_program: bool,
) -> Result<(), String> {
    // A script does not run with CRLF line endings. Other files may keep them.
    let old = if is_program { fs::read(path).ok() } else { read(path).ok() };
    if old.as_deref() != Some(contents) {
        return write(path, contents, is_program);
    }
    if is_program {
        set_executable(path, true).map_err(|error| failed("change", path, &error))?;
    }
    Ok(())
}

pub(crate) fn is_script(contents: &[u8]) -> bool {
    contents.starts_with(b"#!/")
}

/// Converts a path from Git's output. On Windows, Git prints UTF-8.
pub(crate) fn path_from_bytes(name: &[u8]) -> PathBuf {
    #[cfg(unix)]
    return <std::ffi::OsStr as std::os::unix::ffi::OsStrExt>::from_bytes(name).into();
    #[cfg(windows)]
    return String::from_utf8_lossy(name).into_owned().into();
}

/// Grants execute permission to everyone who can read the file, or revokes it.
#[cfg(unix)]
pub(crate) fn set_executable(path: &Path, is_program: bool) -> io::Result<()> {
    use std::os::unix::fs::PermissionsExt;

    let mode = fs::metadata(path)?.permissions().mode() & 0o666;
    let execute = if is_program { (mode & 0o444) >> 2 } else { 0 };
    fs::set_permissions(path, PermissionsExt::from_mode(mode | execute))
}

/// Windows has no such permission. Git keeps it instead: see [`crate::git::create`].
#[cfg(windows)]
pub(crate) fn set_executable(_: &Path, _: bool) -> io::Result<()> {
    Ok(())
}
