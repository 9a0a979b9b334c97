//! Suggests the intended filter when a `cargo test` filter matches none of a lab's tests.
//!
//! `cargo test -p raft 2a` runs no test, yet succeeds. libtest does not expose the filter, so the
//! tester registers an exit handler. If no test has run, the handler compares the filter with the
//! test names, also in their [Go spelling](go_names). Unambiguous filters are
//! [rewritten](rewrite_args) instead. A lab's other test binaries [exit early](skip_binary).

mod go_names;
mod rewrite_args;
mod skip_binary;

use std::collections::BTreeSet;
use std::path::Path;

use record::name::{TORTURE, leaf};
use record::scenario::{PLAYER, is_saved};

use crate::program::early_exit;
use crate::program::invocation::{Invocation, invocation, list_tests};
use crate::report::parts::is_part_tag;

/// The threshold, from 0 to 1, for suggesting a name.
const MIN_SIMILARITY: f64 = 0.6;

/// With these options, running no test may be intended.
const NO_HINT_OPTIONS: [&str; 4] = ["--help", "--ignored", "--list", "--skip"];

/// The signs of a regular expression, which a filter of `go test` is.
const PATTERN_SIGNS: [char; 10] = ['|', '[', ']', '(', ')', '^', '$', '*', '+', '?'];

/// Runs before `main` in every binary that links the tester.
#[ctor::ctor(unsafe)]
fn before_main() {
    // With musl, the arguments are unavailable before `main`.
    if std::env::args_os().next().is_some() {
        skip_binary::exit_if_no_match();
        restart_if_rewritten();
        crate::report::past_runs::check_workspace();
        if std::env::var_os(record::line::LINT_VAR).is_some() {
            super::suite::with(|suite| suite.warnings.warn_of_core_atomics());
        }
        super::own_tests::watch();
    }
    // SAFETY: `print_hint_at_exit` does not unwind, and the process never unloads its code.
    unsafe { libc::atexit(print_hint_at_exit) };
}

/// libtest reads its arguments from the OS, so changing them requires a new process.
fn restart_if_rewritten() {
    let Some(binary) = binary_name() else { return };
    let mut added = rewrite_args::added_options(invocation());
    added.extend(rewrite_args::added_filters(invocation()));
    if added.is_empty() {
        return;
    }
    let mut command = tester_core::platform::self_command();
    let problem = match command.args(added).args(&invocation().arguments).status() {
        Ok(status) => match status.code() {
            Some(code) => std::process::exit(code),
            None => status.to_string(),
        },
        Err(error) => error.to_string(),
    };
    printing::error_line!("error: the tests of {binary} have no result: {problem}");
    std::process::exit(early_exit::FAILURE_STATUS);
}

extern "C" fn print_hint_at_exit() {
    if early_exit::has_run_a_test() {
        return;
    }
    let package = invocation().package.as_deref().unwrap_or_default();
    let Some(filter) = only_filter(invocation()).filter(|_| is_binary_named(package)) else {
        return;
    };
    let mut tests = lab_tests();
    if tests.iter().any(|test| test.contains(filter)) {
        return;
    }
    if is_saved(Path::new(""), filter) && tests.iter().any(|test| leaf(test) == PLAYER) {
        let hint = format!("`cargo test -p {package} {PLAYER}` plays your scenarios");
        return printing::to_stderr(format!("{package}: no test matches {filter}; {hint}\n"));
    }
    if !filter.contains(PATTERN_SIGNS) && is_in_another_binary(filter) {
        return;
    }
    tests.extend(tests_of_other_binaries(Path::new("tests"), package, &tests));
    if let Some(hint) = pattern_hint(package, filter, &tests).or_else(|| hint(filter, &tests)) {
        printing::to_stderr(format!("{package}: no test matches {filter}; {hint}\n"));
    }
}

/// Returns the filter if the arguments of libtest contain exactly one.
fn only_filter(invocation: &Invocation) -> Option<&str> {
    if invocation.has_any(&NO_HINT_OPTIONS) {
        return None;
    }
    let is_allowed =
        |c: char| c.is_alphanumeric() || "_:.-".contains(c) || PATTERN_SIGNS.contains(&c);
    let is_name = |filter: &str| filter.chars().all(is_allowed);
    match &invocation.filters[..] {
        [filter] if is_name(filter) => Some(filter),
        _ => None,
    }
}

/// Whether this binary is named after the package, as a lab's tests and unit tests are.
fn is_binary_named(package: &str) -> bool {
    binary_name().is_some_and(|name| name == package)
}

/// Returns this binary's name if it ends in a hash, as Cargo's test binaries do.
fn binary_name() -> Option<String> {
    lints::test_crate_name(&tester_core::platform::self_path()).map(|name| name.replace('_', "-"))
}

/// Returns this binary's tests, except unit tests: those in a `tests` module or under `src`.
fn lab_tests() -> Vec<String> {
    let code = read_sources(Path::new("src")).concat();
    let mut tests = list_tests(&[""]).unwrap_or_default();
    tests.retain(|test| !test.split("::").any(|part| part == "tests"));
    tests.retain(|test| !code.contains(&format!("fn {}(", leaf(test))));
    tests
}

/// Returns the texts of all files in a folder and its subfolders.
fn read_sources(path: &Path) -> Vec<String> {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().flat_map(|entry| read_sources(&entry.path())).collect(),
        Err(_) => std::fs::read_to_string(path).into_iter().collect(),
    }
}

/// Whether the name occurs in the package's sources, and so may be a test in a different binary,
/// such as a unit test. Tags and Go names do not count, because they occur there anyway.
fn is_in_another_binary(filter: &str) -> bool {
    let name = leaf(filter.trim_end_matches(':'));
    let is_in = |folder| read_sources(Path::new(folder)).iter().any(|text| text.contains(name));
    let is_common = is_part_tag(&name.to_uppercase()) || go_names::is_go_name(name);
    (!is_common || filter.ends_with(':')) && (is_in("src") || is_in("tests"))
}

/// Returns the tests in a lab's other binaries, such as its memory tests: the words in their
/// sources that end in one of this binary's tags.
fn tests_of_other_binaries(folder: &Path, package: &str, tests: &[String]) -> BTreeSet<String> {
    let programs = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let others = programs.filter(|binary| binary.file_name() != package);
    let texts: Vec<String> = others.flat_map(|binary| read_sources(&binary.path())).collect();
    let words =
        texts.iter().flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && c != '_'));
    let is_new_test = |word: &&str| {
        word.starts_with(char::is_lowercase)
            && part_tag(word)
                .is_some_and(|last| tests.iter().any(|test| part_tag(test) == Some(last)))
            && tests.iter().all(|test| leaf(test) != *word)
    };
    words.filter(is_new_test).map(str::to_owned).collect()
}

/// Returns the tag at the end of a test's name, such as `2A`.
fn part_tag(test: &str) -> Option<&str> {
    record::name::tag(test).filter(|tag| is_part_tag(tag))
}

/// Translates a regular expression into the plain filters that select the same tests.
fn pattern_hint(package: &str, pattern: &str, tests: &[String]) -> Option<String> {
    if !pattern.contains(PATTERN_SIGNS) {
        return None;
    }
    let mut filters = Vec::new();
    for text in go_names::expand(pattern) {
        let is_same_part = |tag: &&str| text.len() == 2 && tag.get(1..) == text.get(1..);
        if tests.iter().any(|test| test.contains(&text)) {
            filters.push(text);
        } else if let Some(tag) = tests.iter().filter_map(|test| part_tag(test)).find(is_same_part)
        {
            filters.push(tag.to_owned());
        } else {
            filters.extend(go_names::matching_tests(&text, tests).into_iter().map(str::to_owned));
        }
    }
    let advice = match &filters[..] {
        [] => hint(pattern, tests)?,
        _ => format!("try\n    cargo test -p {package} -- {}", filters.join(" ")),
    };
    Some(format!("a filter is plain text, not a pattern; {advice}"))
}

/// Suggests the intended filter. Returns `None` if these are not a lab's tests.
fn hint(filter: &str, tests: &[String]) -> Option<String> {
    let tags: BTreeSet<&str> = tests.iter().filter_map(|test| part_tag(test)).collect();
    let all_tags = tags.iter().copied().collect::<Vec<_>>().join(", ");
    if tags.is_empty() {
        return None;
    }
    let upper = filter.to_uppercase();
    if let Some(tag) = tags.get(upper.as_str()) {
        return Some(format!("did you mean {tag}? Filters are case-sensitive"));
    }
    if is_part_tag(&upper) && !go_names::is_go_name(filter) {
        let same_letter = tags.iter().find(|tag| tag.len() == 2 && tag[1..] == upper[1..]);
        let meant = same_letter.map_or_default(|tag| format!("; {upper} may be {tag} here"));
        return Some(format!(
            "the years of the course number the labs differently{meant}. This lab has {all_tags}"
        ));
    }
    let wanted = go_names::normalize(filter);
    let meant = go_names::matching_tests(filter, tests);
    // Every name begins with the empty name that `log::` has.
    if !meant.is_empty() && !wanted.is_empty() {
        return Some(format!("did you mean {}?", go_names::cargo_filter(&meant, tests)));
    }
    let similarity = |test: &str| {
        let without_tag = test.rsplit_once('_').map_or("", |(name, _)| name);
        let to = |name| strsim::normalized_levenshtein(&go_names::normalize(name), &wanted);
        to(test).max(to(without_tag))
    };
    let nearest = tests.iter().map(|test| (similarity(test), test));
    let nearest = nearest.max_by(|(one, _), (other, _)| one.total_cmp(other));
    Some(match nearest {
        Some((similarity, test)) if similarity >= MIN_SIMILARITY => format!("did you mean {test}?"),
        _ => format!("the tests of this lab end with {all_tags}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hint_for(filter: &str) -> Option<String> {
        let tests =
            ["election::initial_election_2A", "agreement::basic_agree_2B", "torture::walk_X"];
        hint(filter, &tests.map(str::to_owned))
    }

    #[test]
    fn suggests_the_closest_filter() {
        let part_of_hint = [
            ("2a", "did you mean 2A? Filters are case-sensitive"),
            ("3B", "3B may be 2B here. This lab has 2A, 2B, X"),
            ("basic_agreement", "did you mean agreement::basic_agree_2B?"),
            ("election::initial_election_2a", "did you mean election::initial_election_2A?"),
            ("log::", "the tests of this lab end with 2A, 2B, X"),
            ("snapshots", "the tests of this lab end with 2A, 2B, X"),
        ];
        for (filter, part) in part_of_hint {
            let hint = hint_for(filter).expect("the tests have tags");
            assert!(hint.contains(part), "{filter}: {hint}");
        }
        assert_eq!(hint("2a", &["log::tests::keeps_order".to_owned()]), None, "unit tests");
    }

    #[test]
    fn go_test_filters_are_translated() {
        let raft = "a::figure_8_2C a::figure_8_unreliable_2C a::persist_1_2C b::rpc_bytes_2B \
                    b::follower_failure_2B c::figure_8_2025 d::figure_8_crashes_X";
        let shards = "a::partition_controller_join_5C a::partition_recovery_reliable_clerks_5C \
                      b::static_one_shard_group_5A b::join_basic_5A c::partitions_X";
        let lock = "a::reliable_put_2 a::unreliable_net_2 b::one_client_reliable_2";
        let service = "a::basic_4B a::speed_4B a::speed_4C";
        let disks = "test4_basic_5 test4_move_5 test5_disk_use_5";
        for (tests, filter, meant) in [
            (raft, "TestFigure82C", "a::figure_8_2C"),
            (raft, "TestFigure83C", "a::figure_8_2C"),
            (raft, "figure_8_3C", "a::figure_8_2C"),
            (raft, "Figure8Unreliable3C", "a::figure_8_unreliable_2C"),
            (raft, "Unreliable3C", "a::figure_8_unreliable_2C"),
            (raft, "TestPersist13C", "a::persist_1_2C"),
            (raft, "RPCBytes", "b::rpc_bytes_2B"),
            (raft, "For2023TestFollowerFailure2B", "b::follower_failure_2B"),
            (raft, "TestFigure8", "the filters -- a::figure_8_2C a::figure_8_unreliable_2C"),
            (shards, "Partition", "partition"),
            (shards, "TestJoin", "b::join_basic_5A"),
            // The handout of 2026 has this typo.
            (shards, "TestStatiOneShardGroup5A", "b::static_one_shard_group_5A"),
            ("a::many_votes_OTHER a::vote_2A", "a::many_votes_2A", "a::many_votes_OTHER"),
            (lock, "Reliable", "the filters -- a::reliable_put_2 b::one_client_reliable_2"),
            (lock, "TestUnreliableNet", "a::unreliable_net_2"),
            (service, "TestSpeed3B", "a::speed_4B"),
            (service, "TestBasic3A", "a::basic_4B"),
            (disks, "Test4", "test4"),
            (disks, "Test5DiskUse", "test5_disk_use_5"),
            ("a::wc_MR a::indexer_MR", "Wc", "a::wc_MR"),
        ] {
            let tests: Vec<String> = tests.split(' ').map(str::to_owned).collect();
            assert_eq!(hint(filter, &tests), Some(format!("did you mean {meant}?")), "{filter}");
        }
    }

    #[test]
    fn a_go_pattern_becomes_plain_filters() {
        let tests = ["a::initial_election_3A", "a::re_election_3A", "b::backup_3B", "c::walk_X"];
        for (pattern, end) in [
            ("3A|3B", "cargo test -p raft -- 3A 3B"),
            ("3[AB]", "-- 3A 3B"),
            ("2(A|B)$", "-- 3A 3B"),
            ("^TestBackup3B$", "-- b::backup_3B"),
            ("TestBackup3B()", "-- b::backup_3B"),
            ("Test.*3B", "-- 3B"),
            (
                "TestInitialElection3A|TestReElection3A",
                "-- a::initial_election_3A a::re_election_3A",
            ),
            ("3[^A]", "the tests of this lab end with 3A, 3B, X"),
            ("[a-z][a-z][a-z][a-z][a-z][a-z]", "the tests of this lab end with 3A, 3B, X"),
            ("none|[", "the tests of this lab end with 3A, 3B, X"),
        ] {
            let hint = pattern_hint("raft", pattern, &tests.map(str::to_owned)).unwrap();
            assert!(hint.ends_with(end), "{pattern}: {hint}");
        }
    }

    #[test]
    fn go_name_in_sources_is_not_a_test() {
        // Both words are in this file.
        assert!(is_in_another_binary("partition") && is_in_another_binary("partition::"));
        assert!(!is_in_another_binary("Partition"));
    }

    #[test]
    fn finds_tests_in_other_binaries() {
        let folder = tempfile::tempdir().unwrap();
        for (binary, text) in [
            ("kvsrv", "fn unreliable_2() {}"),
            ("memory", "lab_test!(mem_get_2, step_1, LIMIT_2); // unlike basic_2"),
        ] {
            std::fs::create_dir(folder.path().join(binary)).unwrap();
            std::fs::write(folder.path().join(binary).join("main.rs"), text).unwrap();
        }
        let found = tests_of_other_binaries(folder.path(), "kvsrv", &["a::basic_2".to_owned()]);
        assert_eq!(Vec::from_iter(found), ["mem_get_2"]);
    }

    #[test]
    fn hint_requires_exactly_one_filter() {
        let filter = |line: &str| {
            let arguments = line.split_whitespace().map(str::to_owned).collect();
            only_filter(&Invocation::parse(arguments)).map(str::to_owned)
        };
        assert_eq!(filter("2a --exact --nocapture --test-threads 1").as_deref(), Some("2a"));
        for silent in ["", "2a 2b", "--list 2a", "2a --skip 2b", "a/b"] {
            assert_eq!(filter(silent), None, "{silent}");
        }
    }
}
