//! Prints diagnostics to the standard error. Write errors are ignored, because there is nowhere
//! else to report them, and the process must continue.

#![expect(clippy::print_stderr, reason = "libtest captures only what these macros print")]

use std::fmt;
use std::io::{self, Write};

use crate::escape::{escaped, escaped_lines};

/// Prints one line to the standard error, as `eprintln!` does, but ignores a
/// failure to write. Escapes control characters, including line ends.
///
/// In a test, Rust's test harness (libtest) captures the line.
#[macro_export]
macro_rules! error_line {
    ($($arguments:tt)*) => {
        $crate::print_error_line(&::std::format!($($arguments)*))
    };
}

/// Prints the line for [`error_line!`].
#[doc(hidden)]
pub fn print_error_line(line: &str) {
    eprint!("{}", IgnoreWriteErrors(&format!("{}\n", escaped(line))));
}

/// Prints text of any number of lines to the standard error, and ignores a
/// failure to write. Escapes control characters except line ends and tabs. In a
/// test, libtest captures the text.
pub fn to_captured_stderr(text: impl AsRef<[u8]>) {
    raw_to_captured_stderr(&escaped_lines(&text));
}

/// Like [`to_captured_stderr`], but escapes nothing.
pub fn raw_to_captured_stderr(text: &str) {
    eprint!("{}", IgnoreWriteErrors(text));
}

/// Text whose `Display` ignores a failure to write. If `Display` returned the
/// failure, `eprint!` would panic.
struct IgnoreWriteErrors<'a>(&'a str);

impl fmt::Display for IgnoreWriteErrors<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        _ = f.write_str(self.0);
        Ok(())
    }
}

/// Prints text as [`to_captured_stderr`] does, but bypasses libtest's capture.
/// So the text appears immediately, and is not lost if the process aborts.
pub fn to_stderr(text: impl AsRef<[u8]>) {
    raw_to_stderr(&escaped_lines(&text));
}

/// Prints text unchanged, bypasses libtest's capture, and ignores a failure to
/// write. The function allocates nothing, so a signal handler may call it.
pub fn raw_to_stderr(text: &str) {
    _ = io::stderr().write_all(text.as_bytes());
}
