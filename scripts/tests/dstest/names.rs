//! Checks how dstest finds tests by name, and which names and options it rejects.

use crate::common::{assert_table, str};
use crate::support::{CommandExt, Folder, dstest};

#[test]
fn names_in_rust_and_go_are_one_test() {
    let output = dstest("-n 7 passes_2A TestPasses2A TestPasses3A");
    output.assert(0, &["7 runs, 0 failed"]);
    assert_eq!(output.row("passes_2A")[1..3], ["0", "7"]);
    dstest("-n 7 --year 2024 3A").assert(0, &["14 runs, 0 failed"]);
}

#[test]
fn a_fragment_of_a_name_runs_its_tests() {
    dstest("-n 1 VotesTw").assert(0, &["1 run, 0 failed", "votes_twice_X"]);
}

#[test]
fn torture_tests_are_apart_from_the_course() {
    dstest("-n 1 X").assert(0, &["1 run, 0 failed", "votes_twice_X"]);
    dstest("-n 1 raft:X").assert(0, &["1 run, 0 failed", "votes_twice_X"]);
    let course = dstest("-n 1 raft");
    assert!(!course.stdout.contains("votes_twice_X"), "{course:#?}");
}

#[test]
fn all_test_binaries_of_a_lab_are_searched() {
    dstest("-n 1 apart_2025").assert(0, &["1 run, 0 failed"]);
    // A part leaves out the crate's unit tests, but their own names find them.
    dstest("-n 1 2A").assert(0, &["2 runs, 0 failed"]);
    dstest("-n 1 small_2A").assert(0, &["1 run, 0 failed"]);
}

#[test]
fn a_name_that_matches_nothing_is_an_error() {
    let output = dstest("passes_2A passses_2A");
    output.assert_stderr(2, &["no test matches `passses_2A`; the nearest names: passes_2A"]);
    assert!(output.stdout.is_empty() && !output.stderr.contains("building"), "{output:#?}");
    dstest("2E").exits(2);
    dstest("--year 2024 2A").exits(2);
}

#[test]
fn wrong_options_and_missing_workspaces_are_rejected() {
    let run = |arguments: &str| Folder::new(&[]).bare_command(arguments).run();
    run("--help").assert(0, &["--until-fail", "--seed-start", "Number of processes that run"]);
    run("--manifest-path nowhere/Cargo.toml 2A").assert_stderr(2, &["failed: exit status"]);
    let table = str![[r#"
=> dstest: the following required arguments were not provided: <TESTS>...; Usage: dstest <TESTS>...
-n 0 2A => dstest: invalid value '0' for '--iter <N>': 0 is not in 1..18446744073709551615
--bogus 2A => dstest: unexpected argument '--bogus' found; tip: to pass '--bogus' as a value, use '-- --bogus'
--sim --real 2A => dstest: the argument '--sim' cannot be used with '--real'
-d -1 2A => dstest: unexpected argument '-1' found; tip: to pass '-1' as a value, use '-- -1'
--shard 3/2 2A => dstest: invalid value '3/2' for '--shard <I/N>': expected I/N with I from 1 to N, such as 2/8
--shard 1/2 2A => dstest: the following required arguments were not provided: --seed-start <SEED>; Usage: dstest --seed-start <SEED> --shard <I/N> <TESTS>...
"#]];
    assert_table(table, |arguments| run(arguments).error());
}

#[test]
fn the_race_flag_explains_itself() {
    dstest("-r -n 1 passes_2A").assert(0, &["dstest uses no race detector"]);
    assert!(!dstest("-r -R -n 1 passes_2A").stdout.contains("race"));
}

#[test]
fn the_tests_of_any_package_are_found() {
    let sandbox = Folder::new(&[
        ("Cargo.toml", "[package]\nname = 'rumour'\nedition = '2024'\n[workspace]\n"),
        ("src/lib.rs", "#[test]\nfn inside() {}\n"),
        ("tests/gossip.rs", "#[test]\nfn spreads() {}\n#[test]\nfn basic() {}\n"),
        ("tests/other.rs", "#[test]\nfn basic() {}\n"),
    ]);
    let run = |name| {
        let arguments = format!("--manifest-path Cargo.toml -d 45s {name}");
        sandbox.bare_command(&arguments).env_remove("CARGO_TARGET_DIR").run()
    };
    for (name, runs) in
        [("spreads", 10), ("inside", 10), ("basic", 20), ("rumour", 40), ("all", 40)]
    {
        run(name).assert(0, &[&format!("{runs} runs, 0 failed")]);
    }
    assert!(run("spraeds").stderr.contains("the nearest names: spreads"));
}
