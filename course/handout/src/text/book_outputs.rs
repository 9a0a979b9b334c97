//! Rewrites the handbook's `cargo test` outputs to show a workspace's tests, counts and format.
//!
//! The chapters show runs in this repository, which has the tests of all years.

use std::collections::BTreeMap;
use std::path::Path;

use catalog::course::leaf;
use catalog::edition::is_of_other_years;
use catalog::sources;

use crate::files::item::Item;
use crate::files::links;

/// The start of a passing test binary's last line.
const RESULT_PREFIX: &str = "test result: ok. ";

const ELLIPSIS: &str = "...\n";

const PASSED_PREFIX: &str = "  ... Passed -- ";

/// From this year on, the tester's `passed_line` labels its numbers and omits the bytes.
const FIRST_YEAR_WITH_LABELS: u16 = 2025;

/// A workspace's tests, by package and test binary.
type TestsByBinary = BTreeMap<(String, String), Vec<String>>;

/// The tests that a command selects in one test binary.
struct SelectedTests<'a> {
    passed: Vec<&'a str>,
    ignored: usize,
}

/// Rewrites the tests and counts in the pages under `book`, and the `Passed` lines in all pages.
pub(crate) fn rewrite_outputs(items: &mut [Item], book: &Path, year: u16) {
    let mut binaries = TestsByBinary::new();
    for item in items.iter() {
        let path = links::to_slash(&item.path);
        if let [package, "tests", binary, ..] = Vec::from_iter(path.split('/'))[..] {
            let tests = sources::tests_of(&item.path, &String::from_utf8_lossy(&item.contents));
            binaries.entry((package.into(), binary.into())).or_default().extend(tests);
        }
    }
    for item in items.iter_mut().filter(|item| links::is_markdown(&item.path)) {
        let mut page = String::from_utf8_lossy(&item.contents).into_owned();
        if item.path.starts_with(book) {
            page = adapt_page(&page, &binaries);
        }
        if year >= FIRST_YEAR_WITH_LABELS {
            page = page.split_inclusive('\n').map(with_labels).collect();
        }
        item.contents = page.into();
    }
}

/// Labels the numbers of a `Passed` line. Returns any other line unchanged.
fn with_labels(line: &str) -> String {
    let numbers = line.strip_prefix(PASSED_PREFIX).unwrap_or_default();
    match Vec::from_iter(numbers.split_whitespace())[..] {
        // Only Raft's lines have a column of bytes.
        [seconds, peers, rpcs, _, ops] | [seconds, peers, rpcs, ops] => format!(
            "{PASSED_PREFIX} time {seconds:>4}s #peers {peers} #RPCs {rpcs:>5} #Ops {ops:>4}\n"
        ),
        _ => line.to_owned(),
    }
}

fn adapt_page(text: &str, binaries: &TestsByBinary) -> String {
    let lines = Vec::from_iter(text.split_inclusive('\n'));
    let mut page = String::new();
    for block in lines.chunk_by(|_, next| !next.starts_with("$ ") && !next.starts_with("```")) {
        let mut selections = selected_tests(block[0], binaries);
        let mut outputs = String::new();
        // A leading ellipsis may hide whole binaries, so match from the end.
        for output in block[1..].split_inclusive(|line| line.starts_with(RESULT_PREFIX)).rev() {
            if let [lines @ .., result] = output
                && result.starts_with(RESULT_PREFIX)
                && let Some(selection) = selections.pop()
            {
                outputs.insert_str(0, &selection.format_output(lines));
            } else {
                outputs.insert_str(0, &output.concat());
            }
        }
        page += block[0];
        page += &outputs;
    }
    page
}

/// Returns the tests that a `cargo test` line selects, in the order that Cargo runs the binaries.
fn selected_tests<'a>(command: &str, binaries: &'a TestsByBinary) -> Vec<SelectedTests<'a>> {
    let Some((_, arguments)) = command.split_once(" cargo test ") else { return Vec::new() };
    let mut package = None;
    let mut binary = None;
    let mut filters = Vec::new();
    let mut skipped = Vec::new();
    let mut words = arguments.split_whitespace();
    while let Some(word) = words.next() {
        match word {
            "-p" => package = words.next(),
            "--test" => binary = words.next(),
            "--skip" => skipped.extend(words.next()),
            _ if word.starts_with('-') => {}
            _ => filters.push(word),
        }
    }
    let mut selections = Vec::new();
    for ((its_package, name), tests) in binaries {
        if package != Some(its_package) || binary.is_some_and(|binary| binary != name) {
            continue;
        }
        let mut passed = Vec::from_iter(tests.iter().map(String::as_str));
        passed.retain(|test| filters.is_empty() || filters.iter().any(|word| test.contains(word)));
        passed.retain(|test| !skipped.iter().any(|word| test.contains(word)));
        let count = passed.len();
        // The tester runs the tests of other years if a filter selects nothing else.
        if !passed.iter().all(|test| is_of_other_years(test)) {
            passed.retain(|test| !is_of_other_years(test));
        }
        if count > 0 {
            selections.push(SelectedTests { ignored: count - passed.len(), passed });
        }
    }
    selections
}

impl SelectedTests<'_> {
    /// Returns a test binary's output. `lines` are those before its result line.
    fn format_output(&self, mut lines: &[&str]) -> String {
        let passed = self.passed.len();
        let ignored = self.ignored;
        let mut text = String::new();
        while let [line, rest @ ..] = lines {
            if line.starts_with("running ") {
                let noun = if passed + ignored == 1 { "test" } else { "tests" };
                text += &format!("running {} {noun}\n", passed + ignored);
            } else if line.starts_with("seed ") || *line == "\n" {
                text += line;
            } else {
                break;
            }
            lines = rest;
        }
        text += &self.selected_lines(lines);
        // Omit the filtered-out count, which changes whenever a student adds a test.
        text + &format!("{RESULT_PREFIX}{passed} passed; 0 failed; {ignored} ignored; …\n")
    }

    /// Returns the selected tests' lines, with an ellipsis for tests that the chapter omits.
    fn selected_lines(&self, lines: &[&str]) -> String {
        let end =
            lines.iter().rposition(|line| test_name(line).is_some()).map_or(0, |last| last + 1);
        let (lines, rest) = lines.split_at(end);
        let mut reports = Vec::from_iter(lines.split_inclusive(|line| test_name(line).is_some()));
        // If two tests finish together, the first may appear to own the output of both.
        let is_mixed = reports.iter().any(|report| report.len() == 1);
        let count = reports.len();
        reports.retain(|report| {
            let name = test_name(report[report.len() - 1]);
            self.passed.iter().any(|test| Some(leaf(test)) == name)
        });
        let mut kept = reports.concat();
        if is_mixed && reports.len() < count {
            kept.retain(|line| test_name(line).is_some());
            kept.insert(0, ELLIPSIS);
        }
        let has_ellipsis = kept.contains(&ELLIPSIS) || rest.contains(&ELLIPSIS);
        if reports.len() < self.passed.len() + self.ignored && !has_ellipsis {
            kept.push(ELLIPSIS);
        }
        kept.concat() + &rest.concat()
    }
}

/// Returns the test whose result is in a line.
fn test_name(line: &str) -> Option<&str> {
    let (path, _) = line.strip_prefix("test ")?.split_once(" ... ")?;
    Some(leaf(path))
}
