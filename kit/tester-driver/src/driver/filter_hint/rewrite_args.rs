//! Rewrites libtest's arguments to run requested tests of other course years, which a workspace
//! marks `#[ignore]`, and the torture tests of a part.

use record::name::{OTHER, TORTURE, last_word};

use crate::program::invocation::{Invocation, list_tests};
use crate::report::parts::{self, is_part_tag};
use tester_core::run::options::workspace_file;

/// Returns the paths of the tests that filters such as `X_2B` stand for, unless they are filters too.
pub(super) fn added_filters(invocation: &Invocation) -> Vec<String> {
    let mut added = Vec::new();
    for filter in invocation.filters.iter().filter(|it| parts::torture_letter(it).is_some()) {
        added.extend(parts::torture_tests(filter, &list_tests(&[""]).unwrap_or_default()));
    }
    added.retain(|path| !invocation.filters.contains(path));
    added
}

/// Returns the options that run the tests of each filter that selects only tests of other years.
pub(super) fn added_options(invocation: &Invocation) -> Vec<String> {
    if invocation.has_any(&["--list", "--bench", "--ignored", "--include-ignored"]) {
        return Vec::new();
    }
    let is_exact = invocation.has_any(&["--exact"]);
    let mut requested = Vec::new();
    for filter in invocation.filters.iter().filter(|it| last_word(it) != TORTURE) {
        // Listing tests spawns a process, which is too slow for dstest's thousands of runs.
        let may_ask = if is_exact { is_other_year(filter) } else { !is_part_tag(filter) };
        if filter.ends_with(OTHER) || may_ask && workspace_file().is_some() {
            let selected = list_tests(&[filter]).unwrap_or_default();
            if selected.iter().all(|test| is_other_year(test)) {
                requested.extend(selected);
            }
        }
    }
    if requested.is_empty() {
        return Vec::new();
    }
    let mut options = vec!["--include-ignored".to_owned()];
    for ignored in list_tests(&["--ignored"]).unwrap_or_default() {
        // `--skip` also skips the tests that only contain this name.
        if !requested.iter().any(|test| test.contains(&ignored)) {
            options.push(format!("--skip={ignored}"));
        }
    }
    options
}

fn is_other_year(test: &str) -> bool {
    let word = last_word(test);
    word == OTHER || word.parse().is_ok_and(|year: u16| (2013..10_000).contains(&year))
}
