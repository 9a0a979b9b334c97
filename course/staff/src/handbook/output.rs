//! Compares the real output of a command with the text that the handbook shows for it.
//!
//! The text may differ from the real output in these points:
//!
//! * A number matches any number, such as a time, a step or a seed. A count of tests or runs must
//!   be the same, and so must the digits in a name, such as `2A`.
//! * A line `...` matches any lines, also none.
//! * The character `…` at the start or the end of a line matches any text.
//! * Tests run in parallel, so they may finish in another order.
//! * Spaces and empty lines do not count.
//!
//! The text leaves out what Cargo prints about its own work, test binaries without a
//! matching test, and the tester's remarks about long tests.

/// On a line of its own, matches any number of lines.
pub(super) const LINES_WILDCARD: &str = "...";

/// At the start or end of a line, matches any text.
pub(super) const TEXT_WILDCARD: char = '…';

/// The number of characters after which `abridge` truncates a line.
const MAX_LINE_CHARS: usize = 170;

const CARGO_STATUS_PREFIXES: [&str; 9] = [
    "Adding ",
    "Blocking ",
    "Compiling ",
    "Doc-tests ",
    "Downloaded ",
    "Downloading ",
    "Finished ",
    "Locking ",
    "Running ",
];

/// Starts of the tester's notes on long tests. Their position among parallel tests varies.
const SLOW_TEST_PREFIXES: [&str; 2] = ["still running after ", "note: to save time, "];

/// The end of libtest's note on a long test, which appears only on a slow machine.
const SLOW_TEST_SUFFIX: &str = " has been running for over 60 seconds";

const UNIT_SUFFIXES: [&str; 5] = ["", "s", "ms", "us", "MB"];

/// What follows a count of tests or runs.
const COUNT_SUFFIXES: [&str; 6] =
    [" tests", " runs", " passed", " failed", " ignored", " filtered out"];

/// Removes the lines that the text does not show.
pub(crate) fn strip_noise(output: &str) -> String {
    let mut kept: Vec<&str> = Vec::new();
    let mut lines = output.lines().map(str::trim_end).peekable();
    while let Some(line) = lines.next() {
        let repeats_empty_line =
            || line.is_empty() && kept.last().is_none_or(|last| last.is_empty());
        let is_slow_test_note = SLOW_TEST_PREFIXES.iter().any(|start| line.starts_with(start))
            || line.ends_with(SLOW_TEST_SUFFIX);
        if line == "running 0 tests" {
            lines.find(|line| line.starts_with("test result: "));
        } else if is_slow_test_note {
            // A note may be wrapped, or end with a command.
            let is_rest = |line: &&str| line.starts_with("  ") && !line.starts_with("  ... Passed");
            while lines.next_if(is_rest).is_some() {}
        } else if !is_cargo_status(line) && !repeats_empty_line() {
            kept.push(line);
        }
    }
    kept.join("\n").trim_end().to_owned()
}

pub(crate) fn has_failed_test(output: &str) -> bool {
    output.lines().any(|line| line.starts_with("test ") && line.ends_with(" ... FAILED"))
}

pub(crate) fn build_failed(output: &str) -> bool {
    output.lines().any(|line| line.starts_with("error") && !line.starts_with("error: test failed"))
}

/// Shortens a cleaned output for the text: long lines, long lists, and what surrounds the report
/// of a failed test.
pub(crate) fn abridge(output: &str) -> String {
    if let Some((_, after_tests)) = output.split_once("\ntest result: FAILED")
        && let Some(start) = after_tests.find("--- FAIL")
        && let Some((report, _)) = after_tests[start..].split_once("\nerror: test failed")
    {
        return format!("{LINES_WILDCARD}\n{}\n{LINES_WILDCARD}", abridge(report));
    }
    let mut kept: Vec<String> = Vec::new();
    let (mut kind, mut count) = (None, 0);
    for line in output.lines() {
        let next = max_list_lines(line);
        count = if next.is_some() && next == kind { count + 1 } else { 1 };
        kind = next;
        if next.is_none_or(|limit| count <= limit) {
            kept.push(truncate_line(line));
        } else if kept.last().is_some_and(|last| last != LINES_WILDCARD) {
            kept.push(LINES_WILDCARD.to_owned());
        }
        if has_failed_test(line) {
            kept.push(LINES_WILDCARD.to_owned());
            break;
        }
    }
    kept.join("\n")
}

/// Returns how many lines of a list the text shows if this line belongs to one.
fn max_list_lines(line: &str) -> Option<usize> {
    let is_log = || line.len() > 12 && line.as_bytes()[..6].iter().all(u8::is_ascii_digit);
    match line {
        _ if line.starts_with("    S") && line.contains("alive=") => Some(2),
        _ if line.starts_with("      '") => Some(3),
        _ if is_log() => Some(14),
        _ => None,
    }
}

/// Truncates a long line after a word, and libtest's result before the count of filtered tests,
/// which each new test changes.
pub(super) fn truncate_line(line: &str) -> String {
    if let Some((counts, _)) = line.split_once("0 measured; ") {
        return format!("{counts}{TEXT_WILDCARD}");
    }
    let Some((end, _)) = line.char_indices().nth(MAX_LINE_CHARS) else { return line.to_owned() };
    let start = &line[..end];
    let end = start.trim_end().rfind(' ').filter(|&end| end > MAX_LINE_CHARS / 2).unwrap_or(end);
    format!("{}{TEXT_WILDCARD}", &line[..end])
}

/// Returns whether Cargo prints this line about its own work. Such lines are indented.
fn is_cargo_status(line: &str) -> bool {
    let words = line.trim_start();
    words.len() + 2 < line.len()
        && CARGO_STATUS_PREFIXES.iter().any(|start| words.starts_with(start))
}

/// Compares the text with the output. The error names the first line of the text that
/// does not match.
pub(crate) fn compare(text: &str, output: &str) -> Result<(), String> {
    let (text, output) = (normalized_lines(text), normalized_lines(output));
    // The lengths of the output prefixes that match the expected lines so far.
    let mut matched = vec![0];
    for line in &text {
        let next: Vec<usize> = if line == LINES_WILDCARD {
            let first = matched[0];
            (first..=output.len()).collect()
        } else {
            let is_next =
                |&&count: &&usize| output.get(count).is_some_and(|next| line_matches(line, next));
            matched.iter().filter(is_next).map(|count| count + 1).collect()
        };
        if next.is_empty() {
            return Err(format!("no line of the output matches `{line}`"));
        }
        matched = next;
    }
    if matched.last() == Some(&output.len()) {
        return Ok(());
    }
    let after = matched.last().map_or(0, |&count| count);
    Err(format!("the text lacks `{}`", output[after]))
}

/// Returns whether a line of the text matches a line of the output.
pub(super) fn line_matches(line: &str, printed: &str) -> bool {
    let known = line.trim_matches(TEXT_WILDCARD);
    match (line.starts_with(TEXT_WILDCARD), line.ends_with(TEXT_WILDCARD)) {
        (true, true) => printed.contains(known),
        (true, false) => printed.ends_with(known),
        (false, true) => printed.starts_with(known),
        (false, false) => printed == known,
    }
}

/// Normalizes numbers, spaces and the order of tests, so that equivalent outputs compare equal.
fn normalized_lines(text: &str) -> Vec<String> {
    // The lines about one test stay together: its title, its indented remarks, and its figures.
    let mut groups: Vec<String> = Vec::new();
    let mut first = 0;
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        let is_indented = line.starts_with("  ");
        let line = mask_numbers(line);
        let is_result = line.starts_with("test ") && line.ends_with(" ... ok");
        let is_title = line.ends_with(" ...") || line.starts_with("summary test=");
        if (is_indented || line.starts_with("... Passed")) && groups.len() > first {
            let title = groups.last_mut().expect("there is a group");
            *title = format!("{title}\n{line}");
        } else if is_result || is_title {
            groups.push(line);
            continue;
        } else {
            groups[first..].sort();
            groups.push(line);
            first = groups.len();
        }
    }
    groups[first..].sort();
    groups.iter().flat_map(|group| group.lines()).map(str::to_owned).collect()
}

/// Replaces each number in a line by `#`, except for counts, and several spaces by one.
pub(super) fn mask_numbers(line: &str) -> String {
    let line = line.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut result = String::new();
    let mut rest = &*line;
    while let Some(next) = rest.chars().next() {
        let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '.';
        let end = rest.find(|c| !is_word(c)).unwrap_or(rest.len()).max(next.len_utf8());
        let (word, after) = rest.split_at(end);
        let is_count = COUNT_SUFFIXES.iter().any(|noun| after.starts_with(noun));
        let is_free = is_number(word.trim_end_matches('.')) && !is_count;
        result += if is_free { "#" } else { word };
        rest = after;
    }
    result
}

/// Returns whether a word is a number, perhaps with a unit: `3.5`, `12ms`, `0x1f`.
fn is_number(word: &str) -> bool {
    if let Some(digits) = word.strip_prefix("0x") {
        return digits.chars().all(|digit| digit.is_ascii_hexdigit());
    }
    let unit = word.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    word.starts_with(|first: char| first.is_ascii_digit()) && UNIT_SUFFIXES.contains(&unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cargo_status_lines_are_stripped() {
        let output = "   Compiling raft v0.1.0\n     Running tests/a.rs (a)\n\nrunning 0 tests\n\n\
                      test result: ok. 0 passed\n\n\nrunning 1 test\ntest a ... ok\n\n\n\
                      test result: ok. 1 passed\n\n";
        let cleaned = "running 1 test\ntest a ... ok\n\ntest result: ok. 1 passed";
        assert_eq!(strip_noise(output), cleaned);
    }

    #[test]
    fn the_progress_of_a_long_test_is_left_out() {
        let output = "still running after 10 s: a, 7 operations\n    a command\nnote: to save time, b\n\
                      test a has been running for over 60 seconds\ntest a ... ok\n";
        assert_eq!(strip_noise(output), "test a ... ok");
    }

    #[test]
    fn a_failed_build_is_not_a_failed_test() {
        assert!(build_failed("error: failed to load manifest"));
        assert!(build_failed("error[E0425]: cannot find value"));
        assert!(!build_failed("test a ... FAILED\nerror: test failed, to rerun pass `-p raft`"));
    }

    #[test]
    fn a_failure_is_shortened() {
        let server = "    S0 alive=true\n";
        let words = "word ".repeat(50);
        let output =
            format!("{}--- FAIL: {words}\ntest a ... FAILED\n\nfailures:\n", server.repeat(4));
        let short = abridge(&output);
        let start = format!("{server}{server}...\n--- FAIL: word word");
        assert!(short.starts_with(&start), "{short}");
        assert!(short.ends_with("word…\ntest a ... FAILED\n..."), "{short}");
        assert_eq!(compare(&short, &output), Ok(()));
        assert!(compare(&short, &output.replace("FAIL: word", "FAIL: work")).is_err());
    }

    #[test]
    fn a_report_after_the_last_test_is_kept() {
        let output = "--- FAIL: a, seed 1\ntest a ... FAILED\ntest result: FAILED. 0 passed\n\n\
                      --- FAIL: a at 1 s\n    no leader\nerror: test failed, to rerun pass `-p a`";
        assert_eq!(abridge(output), "...\n--- FAIL: a at 1 s\n    no leader\n...");
    }

    #[test]
    fn comparison_ignores_numbers_test_order_and_elided_lines() {
        let output = "seed 0x1f\nTest (2A): b ...\n  ... Passed --   4.0  3\ntest b_2A ... ok\n\
                      Test (2A): a ...\n  ... Passed --   3.1  3\ntest a_2A ... ok\n\
                      finished in 0.25s\nend";
        let text = "seed 0x2\n\nTest (2A): a ...\n  ... Passed --  13.1 30\nTest (2A): b ...\n\
                    ... Passed -- 1 2\ntest a_2A ... ok\ntest b_2A ... ok\nfinished in 1.1s\nend";
        assert_eq!(compare(text, output), Ok(()));
        assert_eq!(compare("seed 0x2\n...\nend", output), Ok(()));
        let summaries =
            "summary test=a runs=9\ntest a ... ok\nsummary test=b runs=9\ntest b ... ok";
        let others = "summary test=b runs=8\ntest b ... ok\nsummary test=a runs=8\ntest a ... ok";
        assert_eq!(compare(summaries, others), Ok(()));
        let titles = "One client ...\n  ... Passed\nTest: locks ...\n  ... Passed";
        let others = "Test: locks ...\n  ... Passed\nOne client ...\n  ... Passed";
        assert_eq!(compare(titles, others), Ok(()));
        assert_eq!(compare("...\nfinished in 1s\n...\n", output), Ok(()));
        assert_eq!(compare("...\nTest (2A): b ...", "Test (2B): b ..."), {
            Err("no line of the output matches `Test (2A): b ...`".to_owned())
        });
        assert!(compare("5 runs, 0 failed", "5 runs, 1 failed").is_err());
        assert_eq!(compare("seed 1", "seed 1\nmore"), Err("the text lacks `more`".to_owned()));
        assert_eq!(compare("", "more"), Err("the text lacks `more`".to_owned()));
    }

    #[test]
    fn counts_of_tests_and_runs_must_be_equal() {
        let output = "running 3 tests\n3 passed; 1 ignored; 95 filtered out\n270 runs, 7 failed";
        assert_eq!(compare(output, output), Ok(()));
        for count in ["3 tests", "3 passed", "1 ignored", "95 filtered", "270 runs", "7 failed"] {
            let stale = output.replace(count, &format!("1{count}"));
            assert!(compare(&stale, output).is_err(), "{stale}");
        }
    }

    #[test]
    fn a_wildcard_matches_a_count() {
        let result = "test result: ok. 3 passed; 0 failed; 0 ignored; 0 measured; 95 filtered out";
        assert_eq!(abridge(result), "test result: ok. 3 passed; 0 failed; 0 ignored; …");
        assert_eq!(compare(&abridge(result), result), Ok(()));
        let text = "… runs, 0 failed, in …";
        assert_eq!(compare(text, "270 runs, 0 failed, in 3 s"), Ok(()));
        assert!(compare(text, "270 runs, 10 failed, in 3 s").is_err());
        assert_eq!(compare("… runs", "270 runs"), Ok(()));
        assert!(compare("… runs", "270 runs, 1 failed").is_err());
    }

    #[test]
    fn indented_lines_are_sorted_with_their_test() {
        let sweep = "Test: a sweep ...\n  9 runs pass\n  ... Passed\ntest sweep ... ok\n";
        let storm = "Test: a storm ...\n  ... Passed\ntest storm ... ok\n";
        let text = format!("{sweep}{storm}");
        assert_eq!(compare(&text, &format!("{storm}{sweep}")), Ok(()));
        assert!(compare(&text, &text.replace("  9 runs pass\n", "")).is_err());
    }
}
