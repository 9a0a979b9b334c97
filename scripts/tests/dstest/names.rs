//! Checks how dstest finds tests by name, and which names and options it rejects.

use crate::support::{ChildOutput, Sandbox};

#[test]
fn names_in_rust_and_go_are_one_test() {
    let sandbox = Sandbox::new();
    let output = sandbox.run("-n 7 passes_2A TestPasses2A TestPasses3A");
    output.assert(0, &["7 runs, 0 failed"]);
    assert_eq!(output.row("passes_2A")[1..3], ["0", "7"]);
    sandbox.run("-n 7 --year 2024 3A").assert(0, &["14 runs, 0 failed"]);
}

#[test]
fn a_fragment_of_a_name_runs_its_tests() {
    Sandbox::new().run("-n 1 VotesTw").assert(0, &["1 run, 0 failed", "votes_twice_X"]);
}

#[test]
fn torture_tests_are_apart_from_the_course() {
    let sandbox = Sandbox::new();
    sandbox.run("-n 1 X").assert(0, &["1 run, 0 failed", "votes_twice_X"]);
    sandbox.run("-n 1 raft:X").assert(0, &["1 run, 0 failed", "votes_twice_X"]);
    let course = sandbox.run("-n 1 raft");
    assert!(!course.stdout.contains("votes_twice_X"), "{course:#?}");
}

#[test]
fn all_test_binaries_of_a_lab_are_searched() {
    let sandbox = Sandbox::new();
    sandbox.run("-n 1 apart_2025").assert(0, &["1 run, 0 failed"]);
    // A part leaves out the crate's unit tests, but their own names find them.
    sandbox.run("-n 1 2A").assert(0, &["2 runs, 0 failed"]);
    sandbox.run("-n 1 small_2A").assert(0, &["1 run, 0 failed"]);
}

#[test]
fn a_name_that_matches_nothing_is_an_error() {
    let sandbox = Sandbox::new();
    let output = sandbox.run("passes_2A passses_2A");
    output.assert(2, &[]);
    let expected = "no test matches `passses_2A`; the nearest names: passes_2A";
    assert!(output.stderr.contains(expected) && output.stdout.is_empty(), "{output:#?}");
    assert!(!output.stderr.contains("building"), "{output:#?}");
    sandbox.run("2E").assert(2, &[]);
    sandbox.run("--year 2024 2A").assert(2, &[]);
}

#[test]
fn wrong_options_are_rejected() {
    let sandbox = Sandbox::new();
    for arguments in [
        "",
        "-n 0 2A",
        "--bogus 2A",
        "--sim --real 2A",
        "-d -1 2A",
        "--shard 3/2 2A",
        "--shard 1/2 2A",
    ] {
        let output = ChildOutput::new(sandbox.bare_command(arguments).output().unwrap());
        output.assert(2, &[]);
        assert!(!output.stderr.is_empty(), "{arguments}");
    }
    let output = ChildOutput::new(sandbox.bare_command("--help").output().unwrap());
    output.assert(0, &["--until-fail", "--seed-start", "Number of processes that run"]);
}

#[test]
fn a_workspace_that_does_not_build_is_an_error() {
    let sandbox = Sandbox::new();
    let output = ChildOutput::new(
        sandbox.bare_command("--manifest-path nowhere/Cargo.toml 2A").output().unwrap(),
    );
    output.assert(2, &[]);
    assert!(output.stderr.contains("failed: exit status"), "{output:#?}");
}

#[test]
fn the_race_flag_explains_itself() {
    let sandbox = Sandbox::new();
    sandbox.run("-r -n 1 passes_2A").assert(0, &["dstest uses no race detector"]);
    assert!(!sandbox.run("-r -R -n 1 passes_2A").stdout.contains("race"));
}

#[test]
fn the_tests_of_any_package_are_found() {
    let sandbox = Sandbox::new();
    for (name, text) in [
        ("Cargo.toml", "[package]\nname = 'rumour'\nedition = '2024'\n[workspace]\n"),
        ("src/lib.rs", "#[test]\nfn inside() {}\n"),
        ("tests/gossip.rs", "#[test]\nfn spreads() {}\n#[test]\nfn basic() {}\n"),
        ("tests/other.rs", "#[test]\nfn basic() {}\n"),
    ] {
        std::fs::create_dir_all(sandbox.path(name).parent().unwrap()).unwrap();
        std::fs::write(sandbox.path(name), text).unwrap();
    }
    let run = |name| {
        let mut command =
            sandbox.bare_command(&format!("--manifest-path Cargo.toml -d 45s {name}"));
        ChildOutput::new(command.env_remove("CARGO_TARGET_DIR").output().unwrap())
    };
    for (name, runs) in
        [("spreads", 10), ("inside", 10), ("basic", 20), ("rumour", 40), ("all", 40)]
    {
        run(name).assert(0, &[&format!("{runs} runs, 0 failed")]);
    }
    assert!(run("spraeds").stderr.contains("the nearest names: spreads"));
}
