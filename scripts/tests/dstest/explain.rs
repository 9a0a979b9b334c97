//! Tests `lab explain` on a fake lab.

use crate::compare::assert_has_fields;
use crate::support::{CommandExt, Folder, Output};

fn explain_sandbox() -> Folder {
    let manifest = "package.name = 'rare'\n[workspace]\n";
    Folder::new(&[("Cargo.toml", manifest), ("tests/rare.rs", include_str!("lab/shrinking.rs"))])
}

fn run(sandbox: &Folder, arguments: &str) -> Output {
    let mut command = sandbox.command(env!("CARGO_BIN_EXE_lab"), &format!("explain {arguments}"));
    command.env_remove("CARGO_TARGET_DIR").run()
}

#[test]
fn the_deadline_stops_every_run() {
    let sandbox = explain_sandbox();
    for (seed, what) in [(2, "the test"), (1, "the report of seed 0x1 (500 RPCs")] {
        let stopped = run(&sandbox, &format!("endless --seconds 2 --seed {seed}"));
        let error = format!("error: time ran out before {what}");
        assert!(stopped.stderr.contains(&error), "{stopped:?}");
    }
    run(&sandbox, "busy --seconds 2 --seed 1").assert(0, &["S1 crashes"]);
    let summary_only = run(&sandbox, "one_bundle --seconds 3 --seed 1 --output kept");
    summary_only.assert(0, &["S1 crashes", "time ran out before the log and the trace"]);
    assert!(sandbox.path("kept/one_bundle-0x1/story.json").exists());
    assert_eq!(sandbox.read("kept/latest"), "one_bundle");
    assert_eq!(sandbox.names("kept").len(), 2, "no draft is left");
}

#[test]
fn the_search_survives_broken_trials_and_rejects_nondeterminism() {
    let sandbox = explain_sandbox();
    let explain = |arguments: &str| run(&sandbox, &format!("--seed 1 --seconds 5 {arguments}"));
    let refused = explain("differs");
    assert!(refused.stderr.contains("error: seed 0x1 gives a different run"), "{refused:?}");
    let shrunk = explain("shrinks --json out.json");
    shrunk.assert(0, &["\nS1 crashes, in 7 RPCs\n", "LAB_SEED=0x1 cargo"]);
    assert!(!shrunk.stdout.contains("backtrace of"), "{shrunk:?}");
    assert!(shrunk.stderr.contains("so far: 500 RPCs"), "a first story comes at once: {shrunk:?}");
    assert!(sandbox.path("aborted").exists() && sandbox.path("hung").exists());
    let figures = sandbox.json("out.json");
    assert_eq!([&figures["original"]["rpcs"], &figures["shortest"]["rpcs"]], [500, 7]);
    // Only users' own tools read this file.
    let stored = include_str!("../releases/5b7197e4/explain.json");
    assert_has_fields(&figures, &serde_json::from_str(stored).unwrap(), "explain");
    assert_eq!(figures["format"], 1);
    let page = format!("{}/timeline.html", figures["bundle"].as_str().unwrap());
    assert!(sandbox.read(&page).contains("S1 crashes"));

    explain("wrong_get --json out.json").assert(0, &["shortest: 9 RPCs", "clients:"]);
    explain("goes_on").assert(0, &["shortest: 500 RPCs"]);
}

#[test]
fn the_search_does_not_switch_to_a_different_bug() {
    let sandbox = explain_sandbox();
    for test in ["stalls", "two_rules"] {
        run(&sandbox, &format!("{test} --seed 1 --seconds 3")).assert(0, &["shortest: 500 RPCs"]);
    }
}

#[test]
fn the_name_of_a_test_in_two_packages_is_refused() {
    let sandbox = Folder::new(&[("Cargo.toml", "workspace.members = ['one', 'two']\n")]);
    for package in ["one", "two"] {
        sandbox.write(&format!("{package}/Cargo.toml"), format!("package.name = '{package}'\n"));
        sandbox.write(&format!("{package}/tests/walk.rs"), "#[test]\nfn walk_X() {}\n");
    }
    let parts = ["several labs have a test walk_X", "choose from one:walk_X, two:walk_X\n"];
    run(&sandbox, "walk_X").assert_stderr(2, &parts);
}

#[test]
fn a_replay_that_times_out_leaves_the_first_report_and_no_draft() {
    let sandbox = explain_sandbox();
    let mut command = sandbox.bare_command("slow_replay -n 1 --timeout 3 -o kept");
    command.env_remove("CARGO_TARGET_DIR").run().assert(1, &["this is the first run's log"]);
    let [kept] = sandbox.names("kept").try_into().unwrap();
    assert!(sandbox.read(&format!("kept/{kept}")).contains("500× S0 → S1"));
}
