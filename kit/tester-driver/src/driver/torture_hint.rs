//! Tells a student whose part has passed how to run its torture tests, which find what no seed of
//! the course's tests does.

use std::path::Path;

use record::name::{self, TORTURE};

use crate::driver::single_run::Test;
use crate::driver::suite;
use crate::program::early_exit;
use crate::program::invocation::invocation;
use crate::program::test_name::TestName;
use crate::report::{failure_report, parts};
use tester_core::run::options::RunOptions;

/// Counts a test that has passed. The last one of a part sets the line that ends the output.
pub(super) fn add_pass(test: &Test) {
    let is_torture = |path: &String| name::tag(path) == Some(TORTURE);
    if RunOptions::year().is_none()
        || failure_report::needs_full_report(RunOptions::from_env())
        || invocation().matching_tests().is_none_or(|tests| tests.iter().any(is_torture))
        || !parts::is_in_course(&test.name, test.file)
        || !is_last_binary(test)
    {
        return;
    }
    let package = &test.name.package;
    let mut tests = invocation().all_tests().to_vec();
    tests.retain(|path| suite::is_provided(&TestName::of(package, path)));
    // A part is complete without its optional challenges.
    tests.retain(|path| is_torture(path) || parts::has_credit(package, path));
    suite::with(|suite| {
        suite.passed_paths.insert(test.name.path.clone());
        if let Some(line) = format_line(package, &tests, |path| suite.passed_paths.contains(path)) {
            early_exit::set_torture_hint(line);
        }
    });
}

/// Cargo runs a lab's binaries in the order of their names, and stops at the first that fails.
fn is_last_binary(test: &Test) -> bool {
    let binary = parts::package_and_binary(test.file).map_or("", |(_, binary)| binary);
    // The memory tests are only a few of their part, so the command must have selected all of it.
    let is_part = |filter: &String| parts::is_part_tag(filter.trim_prefix('_'));
    if binary == parts::MEMORY_BINARY && !invocation().filters.iter().any(is_part) {
        return false;
    }
    binary >= test.name.package.as_str()
        && (binary >= parts::MEMORY_BINARY
            || !Path::new("tests").join(parts::MEMORY_BINARY).exists())
}

/// Returns the line for the latest part whose tests have all passed, if it has torture tests.
fn format_line(
    package: &str,
    tests: &[String],
    has_passed: impl Fn(&str) -> bool,
) -> Option<String> {
    let mut tags = Vec::from_iter(tests.iter().filter_map(|path| name::tag(path)));
    tags.retain(|&tag| parts::is_part_tag(tag) && tag != TORTURE);
    let is_complete =
        |tag: &&str| tests.iter().all(|path| name::last_word(path) != *tag || has_passed(path));
    let part = tags.iter().copied().filter(is_complete).max()?;
    let mut filter = format!("_{TORTURE}");
    if tags.iter().any(|&tag| tag > part) {
        filter = format!("{TORTURE}_{part}");
        parts::torture_tests(&filter, tests).first()?;
    } else if let optional @ [_, ..] = &parts::optional_tests(package)[..] {
        filter += &format!(" -- --skip {}", optional.join(" --skip "));
    }
    Some(format!("next, the torture tests of part {part}: cargo test -p {package} {filter}\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_part_gets_all_torture_tests_that_need_no_challenge() {
        let tests = ["a_5A", "a_5B", "b_5B", "c_OTHER", "d_2018", "walk_X"].map(str::to_owned);
        let command = "cargo test -p shardkv _X -- --skip deletion_with_crashes_X\n";
        assert!(format_line("shardkv", &tests, |_| true).unwrap().ends_with(command));
        assert_eq!(format_line("shardkv", &tests, |path| path != "b_5B"), None);
    }
}
