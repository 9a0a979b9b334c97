//! Rewrites libtest's arguments to run requested tests that it would skip: the successor of a
//! replaced test, and tests of other course years, which a workspace marks `#[ignore]`.

use record::name::{last_word, leaf};
use record::replaced;

use super::{filters, is_part_tag, list_tests};
use crate::run::options::workspace_file;

/// The name suffix of a test that the workspace's course year did not have.
const OTHER_YEAR_TAG: &str = "OTHER";

/// Returns the libtest arguments that run all requested tests of a binary.
pub(super) fn rewrite(binary: &str, arguments: &[String]) -> Vec<String> {
    if has_option(arguments, "--list") || has_option(arguments, "--bench") {
        return arguments.to_vec();
    }
    let mut rewritten = redirect_replaced_tests(binary, arguments);
    if !has_option(arguments, "--ignored") && !has_option(arguments, "--include-ignored") {
        rewritten.splice(..0, options_for_other_years(arguments));
    }
    rewritten
}

fn has_option(arguments: &[String], option: &str) -> bool {
    arguments.iter().any(|argument| argument == option)
}

/// Replaces each filter that selects only a replaced test.
fn redirect_replaced_tests(binary: &str, arguments: &[String]) -> Vec<String> {
    let mut changed = arguments.to_vec();
    for (index, filter) in filters(arguments) {
        for (old, new) in replaced::tests(binary) {
            if old.contains(filter)
                && list_tests(&[filter]).is_empty()
                && !list_tests(&[new]).is_empty()
            {
                printing::error_line!("{binary}: {new} has replaced {}", leaf(old));
                changed[index] = new.to_owned();
            }
        }
    }
    changed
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
