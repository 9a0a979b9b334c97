//! Resolves raw code addresses to function names and source lines.

use std::fmt::Write;

/// Formats the frames with these return addresses like a backtrace from std.
pub(super) fn format_frames(calls: &[u64]) -> String {
    let mut text = String::new();
    for &call in calls {
        ::backtrace::resolve(call as *mut _, |symbol| {
            if let (Some(name), Some(file), Some(line)) =
                (symbol.name(), symbol.filename(), symbol.lineno())
            {
                let _ = writeln!(text, "0: {name:#}\nat {}:{line}", file.display());
            }
        });
    }
    text
}
