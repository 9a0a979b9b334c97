//! Parses a patch into hunks, and finds the lines at which they match. If a hunk matches more than
//! once, `git apply` silently takes the match nearest to its line number.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use toolbox::files::error_context;

#[derive(Debug, Default)]
pub(super) struct FileDiff<'a> {
    pub(super) path: &'a str,
    /// Git's hash of the file that the patch was made for.
    pub(super) base_hash: Option<&'a str>,
    /// Empty for a new file.
    pub(super) hunks: Vec<Hunk<'a>>,
}

#[derive(Debug)]
pub(super) struct Hunk<'a> {
    /// The number of its first line in the old file.
    pub(super) start_line: usize,
    /// The lines with their first character: a space, `-` or `+`.
    lines: Vec<&'a str>,
}

pub(super) fn parse(patch: &str) -> Vec<FileDiff<'_>> {
    let mut files = Vec::new();
    for diff in patch.split("diff --git a/").skip(1) {
        let mut parts = diff.split("\n@@ -");
        let mut file = FileDiff::default();
        for line in parts.next().unwrap_or_default().lines() {
            if let Some(path) = line.strip_prefix("--- a/").or(line.strip_prefix("+++ b/")) {
                file.path = path.trim_end();
            } else if let Some(hashes) = line.strip_prefix("index ") {
                file.base_hash = hashes.split("..").next();
            }
        }
        for part in parts {
            let start_line = part.split([',', ' ']).next().and_then(|number| number.parse().ok());
            let lines = part.trim_end_matches('\n').lines().skip(1);
            let lines = lines.filter(|line| !line.starts_with('\\')).collect();
            if let Some(start_line @ 1..) = start_line {
                file.hunks.push(Hunk { start_line, lines });
            }
        }
        // A diff that only changes the file mode has no path.
        if !file.path.is_empty() {
            files.push(file);
        }
    }
    files
}

/// Returns the path and the line of the first hunk that matches in several places.
pub(super) fn find_ambiguous(root: &Path, patch: &str) -> Result<Option<(String, usize)>> {
    for file in parse(patch).iter().filter(|file| !file.hunks.is_empty()) {
        let path = root.join(file.path);
        let code = fs::read_to_string(&path).with_context(|| error_context("read", &path))?;
        if let Some(hunk) = file.hunks.iter().find(|hunk| hunk.match_starts(&code).len() > 1) {
            return Ok(Some((file.path.to_owned(), hunk.start_line)));
        }
    }
    Ok(None)
}

impl Hunk<'_> {
    /// Returns the lines at which the hunk matches.
    pub(super) fn match_starts(&self, code: &str) -> Vec<usize> {
        find_lines(&old_lines(&self.lines), code)
    }

    /// Returns the lines at which the hunk matches without the context around it. A hunk that
    /// only adds lines matches nowhere.
    pub(super) fn match_starts_without_context(&self, code: &str) -> Vec<usize> {
        let first = self.lines.iter().position(|line| is_change(line)).unwrap_or_default();
        let end = self.lines.iter().rposition(|line| is_change(line)).map_or(0, |last| last + 1);
        find_lines(&old_lines(&self.lines[first..end]), code)
    }
}

fn is_change(line: &str) -> bool {
    line.starts_with(['+', '-'])
}

/// Returns the code that these lines of a hunk expect.
fn old_lines<'a>(lines: &[&'a str]) -> Vec<&'a str> {
    let old = lines.iter().filter(|line| !line.starts_with('+'));
    old.map(|line| line.get(1..).unwrap_or_default()).collect()
}

/// Returns each 1-based line number at which `lines` occur in `code`.
fn find_lines(lines: &[&str], code: &str) -> Vec<usize> {
    let code: Vec<&str> = code.lines().collect();
    let mut match_starts = Vec::new();
    for index in 0..code.len() {
        if !lines.is_empty() && code[index..].starts_with(lines) {
            match_starts.push(index + 1);
        }
    }
    match_starts
}
