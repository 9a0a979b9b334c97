//! Resolves addresses that are not in a backtrace of std.

use std::fmt::Write;

/// Returns the calls with these return addresses, in the format of std's backtraces.
pub(super) fn frames(calls: &[u64]) -> String {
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
