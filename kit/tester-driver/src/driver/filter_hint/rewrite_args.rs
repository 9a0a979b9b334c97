//! Rewrites libtest's arguments to run requested tests of other course years, which a workspace
//! marks `#[ignore]`.

use record::name::last_word;

use super::{filters, is_part_tag, list_tests};
use tester_core::run::options::workspace_file;

/// The name suffix of a test that the workspace's course year did not have.
const OTHER_YEAR_TAG: &str = "OTHER";

/// Returns the libtest arguments that run all requested tests of a binary.
pub(super) fn rewrite(arguments: &[String]) -> Vec<String> {
    let decided = ["--list", "--bench", "--ignored", "--include-ignored"];
    if decided.iter().any(|option| has_option(arguments, option)) {
        return arguments.to_vec();
    }
    [&options_for_other_years(arguments), arguments].concat()
}

fn has_option(arguments: &[String], option: &str) -> bool {
    arguments.iter().any(|argument| argument == option)
}

/// Returns the options that run the tests of each filter that selects only tests of other years.
fn options_for_other_years(arguments: &[String]) -> Vec<String> {
    let is_exact = has_option(arguments, "--exact");
    let mut requested = Vec::new();
    for (_, filter) in filters(arguments) {
        // Listing tests spawns a process, which is too slow for dstest's thousands of runs.
        let may_ask = if is_exact { is_other_year(filter) } else { !is_part_tag(filter) };
        if filter.ends_with(OTHER_YEAR_TAG) || may_ask && workspace_file().is_some() {
            let selected = list_tests(&[filter]);
            if selected.iter().all(|test| is_other_year(test)) {
                requested.extend(selected);
            }
        }
    }
    if requested.is_empty() {
        return Vec::new();
    }
    let mut options = vec!["--include-ignored".to_owned()];
    for ignored in list_tests(&["--ignored"]) {
        // `--skip` also skips the tests that only contain this name.
        if !requested.iter().any(|test| test.contains(&ignored)) {
            options.push(format!("--skip={ignored}"));
        }
    }
    options
}

fn is_other_year(test: &str) -> bool {
    let word = last_word(test);
    word == OTHER_YEAR_TAG || word.parse().is_ok_and(|year: u16| (2013..10_000).contains(&year))
}
