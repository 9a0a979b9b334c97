//! Wraps prose for a terminal.

use crate::abbreviate::break_line;

/// The number of columns that every terminal has.
pub const MIN_COLUMNS: usize = 80;

/// Returns the width of a line: [`MIN_COLUMNS`], unless the variable `COLUMNS` allows more.
pub fn columns() -> usize {
    std::env::var("COLUMNS").unwrap_or_default().parse().unwrap_or(0).max(MIN_COLUMNS)
}

/// Breaks each line at spaces, and indents its later rows by two more columns.
///
/// A path stays whole even if it exceeds the width, so that the user can open it. A location stays
/// with its function, as in "raft.rs:12 in `start`".
pub fn wrap(text: &str, width: usize) -> String {
    let mut wrapped = String::new();
    for line in text.lines() {
        let mut rest = line.trim_start_matches(' ');
        let mut indent = (line.len() - rest.len()).min(width / 2);
        let hanging = indent + 2;
        loop {
            let (row, after) = first_row(rest, width.saturating_sub(indent).max(1));
            wrapped += &format!("{:indent$}{row}\n", "");
            (rest, indent) = (after.trim_start_matches(' '), hanging);
            if rest.is_empty() {
                break;
            }
        }
    }
    wrapped
}

fn first_row(text: &str, width: usize) -> (&str, &str) {
    let (row, rest) = break_line(text, width, |at| {
        let (before, after) = text.split_at(at);
        Some(!(after.starts_with(" in `") || before.ends_with(" in") && after.starts_with(" `")))
    });
    let splits_word = !rest.is_empty() && row.len() + rest.len() == text.len();
    if splits_word && row.contains(['/', std::path::MAIN_SEPARATOR]) {
        return text.split_once(' ').unwrap_or((text, ""));
    }
    (row, rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_wrap_and_lose_nothing() {
        assert_eq!(wrap("  one  two six\n\n", 14), "  one  two six\n\n");
        assert_eq!(wrap("  one  two six ten", 14), "  one  two six\n    ten\n");
        assert_eq!(wrap("ééééééééééàà", 10), "éééééééééé\n  àà\n");
        assert_eq!(wrap("see a/very/long/path now", 10), "see\n  a/very/long/path\n  now\n");
        assert_eq!(wrap("sent at a.rs:1 in `f`", 18), "sent at\n  a.rs:1 in `f`\n");
    }
}
