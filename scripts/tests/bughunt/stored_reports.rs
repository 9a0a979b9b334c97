//! Checks that the stored failure reports of this repository fit a terminal.

use std::fs;

#[test]
fn stored_reports_fit_80_columns_and_most_fit_one_screen() {
    let mut heights = Vec::new();
    let mut short_reports = 0;
    for file in fs::read_dir("../course/bugs/reports").unwrap() {
        for case in fs::read_to_string(file.unwrap().path()).unwrap().split("\ncase ") {
            let rows = Vec::from_iter(case.lines().filter_map(|line| line.strip_prefix("  ")));
            for row in rows.iter().filter(|row| !row.contains(" cargo ")) {
                assert!(row.chars().count() <= 80, "{row}");
            }
            let height = rows.iter().take_while(|row| !row.starts_with("seed 0x")).count();
            heights.push(height);
            let repeated_verdict = rows.iter().position(|row| row.starts_with("failed: "));
            if repeated_verdict.unwrap_or(height) <= 22 {
                short_reports += 1;
            }
        }
    }
    assert!(2 * short_reports >= heights.len(), "{short_reports} of {}", heights.len());
    heights.sort_unstable();
    let percentile = |percent: usize| heights[(heights.len() * percent).div_ceil(100) - 1];
    // A height includes the verdict that a long report repeats, which takes about two rows.
    assert!(percentile(50) <= 24 && percentile(90) <= 36, "{heights:?}");
}
