//! Windows support: portable path separators, and the message for Unix-only features.

use std::borrow::Cow;

/// Returns a text with slashes in place of backslashes. Windows understands both. Use it for
/// the paths of the workspace, so that reports and stored files are equal on all systems.
pub fn with_slashes(path: &str) -> Cow<'_, str> {
    if path.contains('\\') { Cow::Owned(path.replace('\\', "/")) } else { Cow::Borrowed(path) }
}

/// Returns the error message for a feature that does not work on Windows.
pub fn needs_unix(part: &str) -> String {
    format!("{part} needs Linux or macOS: on Windows, use WSL (wsl --install)")
}
