//! Reads and writes files the same way in every checkout. Git may have converted line endings, and
//! a ZIP file, a umask or Windows may have changed permissions.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::files::failed;

/// Reads a file, and converts line endings to LF if it is UTF-8.
pub(crate) fn read(path: &Path) -> Result<Vec<u8>, String> {
    Ok(with_lf(&fs::read(path).map_err(|error| failed("read", path, &error))?))
}

/// Converts line endings to LF, if these bytes are UTF-8.
pub(crate) fn with_lf(bytes: &[u8]) -> Vec<u8> {
    match str::from_utf8(bytes) {
        Ok(text) if text.contains('\r') => text.replace("\r\n", "\n").into_bytes(),
        _ => bytes.to_vec(),
    }
}

pub(crate) fn without_whitespace(text: &[u8]) -> Vec<u8> {
    text.iter().copied().filter(|byte| !byte.is_ascii_whitespace()).collect()
}

/// Removes the spaces at the ends of lines, and the empty lines at the end.
pub(crate) fn without_trailing_whitespace(text: &[u8]) -> Vec<u8> {
    let mut trimmed = Vec::new();
    for line in text.trim_ascii_end().split(|&byte| byte == b'\n') {
        trimmed.extend(line.trim_ascii_end());
        trimmed.push(b'\n');
    }
    trimmed
}

/// Reads a text file in any supported encoding, and converts line endings to LF.
pub(crate) fn read_text(path: &Path) -> Result<String, String> {
    let text = cli::read_to_string(path).map_err(|error| failed("read", path, &error))?;
    Ok(text.replace("\r\n", "\n"))
}

/// Writes a file atomically, creating its folder. `is_program` makes it executable.
pub fn write(path: &Path, contents: &[u8], is_program: bool) -> Result<(), String> {
    let mut name = std::ffi::OsString::from(".");
    name.extend([path.file_name().unwrap_or_default(), ".unfinished".as_ref()]);
    let new = path.with_file_name(name);
    // An interrupted write may have left this file. If it is a link, writing would follow it.
    let _ = fs::remove_file(&new);
    let written = fs::create_dir_all(path.parent().unwrap_or(path))
        .and_then(|()| fs::File::create_new(&new)?.write_all(contents))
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

/// Writes a file that is not a program, unless it has these contents already.
pub(crate) fn write_if_changed(path: &Path, contents: &[u8]) -> Result<(), String> {
    if fs::read(path).is_ok_and(|old| is_current(path, &old, contents)) {
        return Ok(());
    }
    write(path, contents, false)
}

/// Returns whether a file needs no rewrite. It may keep CRLF line endings, unless a shell reads it.
pub(crate) fn is_current(path: &Path, old: &[u8], new: &[u8]) -> bool {
    let is_for_shell = is_script(new) || path.extension() == Some("sh".as_ref());
    old == new || !is_for_shell && with_lf(old) == with_lf(new)
}

/// Removes a file, and the folders that become empty.
pub(crate) fn remove_and_prune(folder: &Path, name: &Path) -> Result<(), String> {
    let path = folder.join(name);
    fs::remove_file(&path).map_err(|error| failed("remove", &path, &error))?;
    for parent in name.ancestors().skip(1).filter(|parent| !parent.is_empty()) {
        let _ = fs::remove_dir(folder.join(parent));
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

/// Returns whether the owner may execute a file. On Windows, that is always true.
pub(crate) fn is_executable(path: &Path) -> bool {
    #[cfg(unix)]
    return path.metadata().is_ok_and(|it| std::os::unix::fs::MetadataExt::mode(&it) & 0o100 != 0);
    #[cfg(windows)]
    return path.exists();
}

/// Grants execute permission to everyone who can read the file, or revokes it.
#[cfg(unix)]
fn set_executable(path: &Path, is_program: bool) -> io::Result<()> {
    use std::os::unix::fs::PermissionsExt;

    let mode = fs::metadata(path)?.permissions().mode() & 0o666;
    let execute = if is_program { (mode & 0o444) >> 2 } else { 0 };
    fs::set_permissions(path, PermissionsExt::from_mode(mode | execute))
}

/// Windows has no such permission. Git keeps it instead: see [`crate::files::git::create`].
#[cfg(windows)]
fn set_executable(_: &Path, _: bool) -> io::Result<()> {
    Ok(())
}
