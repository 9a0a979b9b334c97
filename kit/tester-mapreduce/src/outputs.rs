//! Reads and compares the output files of MapReduce jobs.

use std::fs;
use std::path::Path;

use tester::{Finding, fail, finding};

use crate::env::names;

/// The outputs in a folder at one moment.
#[derive(Clone)]
pub struct Outputs {
    /// The numbers of those that do not exist.
    pub missing: Vec<usize>,
    /// A file that matches `mr-out*`, but is not one of the outputs.
    pub stray: Option<String>,
    /// The lines of all, sorted. The error names a stray file or a missing output.
    pub lines: Result<Vec<String>, String>,
}

impl Outputs {
    /// Reads the outputs of a job with `count` reduce tasks.
    pub fn read(folder: &Path, count: usize) -> Self {
        let expected = Vec::from_iter((0..count).map(|number| format!("mr-out-{number}")));
        let names = names(folder);
        let (existing, missing): (Vec<_>, Vec<_>) =
            (0..count).partition(|&number| names.contains(&expected[number]));
        let stray =
            names.into_iter().filter(|it| it.starts_with("mr-out") && !expected.contains(it)).min();
        let lines = match (&stray, missing.first()) {
            (Some(stray), _) => Err(format!("{stray} is not one of the {count} outputs")),
            (None, Some(_)) if existing.is_empty() => {
                Err(format!("none of the {count} outputs exists"))
            }
            (None, Some(first)) => Err(format!(
                "mr-out-{first} does not exist; these outputs do: {}",
                output_names(&existing)
            )),
            (None, None) => read_lines(folder, &expected),
        };
        Outputs { missing, stray, lines }
    }

    /// Reads the outputs as the course's tests do: one must exist, and other files and blank
    /// lines do not count.
    pub fn read_as_course(folder: &Path, count: usize) -> Self {
        let all = (0..count).map(|number| format!("mr-out-{number}"));
        let existing = Vec::from_iter(all.filter(|name| folder.join(name).exists()));
        let mut outputs = Outputs::read(folder, count);
        if outputs.lines.is_err() && !existing.is_empty() {
            outputs.stray = None;
            outputs.lines = read_lines(folder, &existing);
        }
        if let Ok(lines) = &mut outputs.lines {
            lines.retain(|line| !line.is_empty());
        }
        outputs
    }
}

fn read_lines(folder: &Path, names: &[String]) -> Result<Vec<String>, String> {
    let mut lines = Vec::new();
    for name in names {
        let text =
            fs::read_to_string(folder.join(name)).map_err(|error| format!("{name}: {error}"))?;
        lines.extend(text.lines().map(Into::into));
    }
    lines.sort_unstable();
    Ok(lines)
}

/// Formats sorted numbers as in `0-3, 7`.
pub fn ranges(numbers: &[usize]) -> String {
    format_ranges(numbers, "", "-")
}

/// Formats the outputs with these sorted numbers as in `mr-out-0 to mr-out-3, mr-out-7`.
pub fn output_names(numbers: &[usize]) -> String {
    format_ranges(numbers, "mr-out-", " to ")
}

fn format_ranges(numbers: &[usize], prefix: &str, to: &str) -> String {
    let mut parts = Vec::new();
    for range in numbers.chunk_by(|one, next| one + 1 == *next) {
        match range {
            [first, .., last] => parts.push(format!("{prefix}{first}{to}{prefix}{last}")),
            _ => parts.push(format!("{prefix}{}", range[0])),
        }
    }
    parts.join(", ")
}

/// Formats a count as in `1 file` and `2 files`.
pub(crate) fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Returns the sorted lines of the `count` outputs in a folder, or the error of [`Outputs`].
pub(crate) fn read_outputs(folder: &Path, count: usize) -> Result<Vec<String>, String> {
    Outputs::read(folder, count).lines
}

/// Returns the sorted lines of the `count` outputs in a folder. An error fails the test.
#[track_caller]
pub fn sorted_lines(folder: &Path, count: usize) -> Vec<String> {
    read_outputs(folder, count)
        .unwrap_or_else(|error| fail!(WrongResult { found: error }, "{error}"))
}

/// Removes all outputs in a folder, so that the next job can use it.
pub fn remove_outputs(folder: &Path) {
    for entry in fs::read_dir(folder).expect("a folder").flatten() {
        if entry.file_name().to_string_lossy().starts_with("mr-out") {
            fs::remove_file(entry.path()).expect("the file is ours");
        }
    }
}

/// Checks that a sorted output is the expected one.
#[track_caller]
pub fn assert_same(output: &[String], reference: &[String]) {
    assert!(!reference.is_empty(), "the reference is empty");
    compare("the output is wrong", ("yours:", output), ("expected:", reference));
}

/// Checks that a sorted output has not changed since the end of a process.
#[track_caller]
pub fn assert_unchanged(before: &[String], after: &[String], process: &str) {
    let message = format!("the output has changed after the end of {process}");
    compare(&message, ("before:", before), ("after:", after));
}

/// Fails the test with the first lines that differ, if there are any.
#[track_caller]
fn compare(message: &str, found: (&str, &[String]), expected: (&str, &[String])) {
    if let Some((finding, text)) = difference(found, expected) {
        tester::raise(finding, format!("{message}; {text}"));
    }
}

/// Describes the first lines in which two outputs differ. Each output has a label.
pub fn difference(
    found: (&str, &[String]),
    expected: (&str, &[String]),
) -> Option<(Finding, String)> {
    if found.1 == expected.1 {
        return None;
    }
    let same = found.1.iter().zip(expected.1).take_while(|(one, other)| one == other).count();
    let mut text = format!("in sorted order, line {} differs first:", same + 1);
    for (label, lines) in [found, expected] {
        let line = lines.get(same).map_or("no such line".to_owned(), |line| format!("{line:?}"));
        let line = printing::without_middle(&line, 100);
        text += &format!("\n  {label:9} {line} (this output has {})", counted(lines.len(), "line"));
    }
    Some((finding!(WrongResult { expected: expected.1.get(same), found: found.1.get(same) }), text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_and_stray_outputs_are_reported() {
        let folder = tempfile::tempdir().expect("a folder");
        let write =
            |name: &str, text| fs::write(folder.path().join(name), text).expect("there is room");
        write("mr-out-0", "b 1\n");
        let error = read_outputs(folder.path(), 2).expect_err("an output is missing");
        assert_eq!(error, "mr-out-1 does not exist; these outputs do: mr-out-0");
        write("mr-out-1", "a 2\n");
        write("mr-0-0", "z");
        assert_eq!(read_outputs(folder.path(), 2), Ok(vec!["a 2".into(), "b 1".into()]));
        for stray in ["mr-out-2", "mr-out-tmp-77", "mr-out"] {
            write(stray, "");
            let error = read_outputs(folder.path(), 2).expect_err("a stray file");
            assert!(error.ends_with(&format!("{stray} is not one of the 2 outputs")), "{error}");
            fs::remove_file(folder.path().join(stray)).expect("the file exists");
        }
    }
}
