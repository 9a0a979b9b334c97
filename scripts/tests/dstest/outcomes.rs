//! Checks what dstest reports about tests that fail, hang, die or report nothing.

use std::process::Command;

use crate::common::wait_until;
use crate::support::{CommandExt, Folder, dstest, failed_seeds, fake_lab_target, is_running};

#[test]
fn a_batch_continues_after_a_failure() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("-n 40 --seed-start 0 fails_2B passes_2A --json out.json");
    output.assert(1, &["Failed test fails_2B - out/fails_2B_", "80 runs, 4 failed"]);
    assert_eq!(output.row("fails_2B")[1..3], ["4", "40"]);
    let results = sandbox.json("out.json");
    assert_eq!(failed_seeds(&results), [7, 17, 27, 37]);
    assert_eq!(results["tests"][0]["failure_rate"], 0.1);
    assert_eq!(sandbox.logs().len(), 4);
}

#[test]
fn failures_are_grouped_and_replayed() {
    let output = dstest("-n 20 --seed-start 0 fails_2B");
    output.assert(1, &["2x server 7 is lost (at raft.rs:1:2)", "first seed 0x7 of fails_2B: "]);
    let line = output.stdout.lines().find_map(|line| line.strip_prefix("    seed 0x11: ")).unwrap();
    let mut shell = Command::new("sh");
    shell.args(["-c", line]).env("CARGO_TARGET_DIR", fake_lab_target());
    shell.run().assert(101, &["server 17 is lost"]);
}

#[test]
fn the_log_has_the_debug_lines_of_the_failed_run() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("-n 5 --seed-start 5 -p 1 fails_2B");
    output.assert(1, &["out/fails_2B_3.log", "bundle: out/fails_2B-0x7\n"]);
    output.assert(1, &["bundle of seed 0x7: out/fails_2B-0x7\n"]);
    assert_eq!(sandbox.names("out"), ["fails_2B-0x7", "fails_2B_3.log"]);
    let log = sandbox.read("out/fails_2B_3.log");
    assert!(log.contains("seed 0x7 (virtual clock)\n000001 INFO S0 seed 7\n"), "{log}");
    assert!(log.contains("server 7 is lost") && !log.contains("seed 6"), "{log}");
}

#[test]
fn the_first_failures_of_a_kind_are_kept() {
    let sandbox = Folder::new(&[]);
    let output =
        sandbox.run("-n 50 --seed-start 0 -p 1 --keep 2 fails_2B hangs_2C -d 1 --json out.json");
    assert_eq!(output.stdout.matches("Failed test fails_2B").count(), 3, "{output:#?}");
    output.assert(1, &["fails_2B - no log\n    server 27 is lost", "only counts the others\n"]);
    output.assert(1, &["5x server 7 is lost", "    2 logs of 5 kept (--keep)\n"]);
    output.assert(1, &["100 runs, 6 failed"]);
    assert_eq!(sandbox.logs().len(), 3, "the other kind has its own log");
    let results = sandbox.json("out.json");
    let failures = results["tests"][0]["failures"].as_array().unwrap();
    assert_eq!(failures.len(), 5);
    for (index, failure) in failures.iter().enumerate() {
        assert_eq!(failure["log"].is_string() && failure["bundle"].is_string(), index < 2);
    }
    sandbox.run("-n 50 --seed-start 0 --keep 0 -o all fails_2B").assert(1, &["50 runs, 5 failed"]);
    assert_eq!(sandbox.names("all").len(), 10);
}

#[test]
fn all_kinds_together_have_a_limit() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("-n 9 --seed-start 0 --keep 1 has_many_kinds");
    output.assert(1, &["9 runs, 9 failed", "enough logs in all"]);
    assert_eq!((sandbox.logs().len(), output.stdout.matches("Failed test").count()), (5, 6));
}

#[test]
fn failures_without_a_replay_join_their_kind_and_hide_no_other() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("-n 30 --seed-start 0 -p 1 --keep 1 diagnosed --json out.json");
    let kinds = ["29x cause 0 of no leader (at raft.rs:1:2)", "1x cause 20 of two leaders"];
    output.assert(1, &kinds);
    assert_eq!(sandbox.logs().len(), 2);
    let results = sandbox.json("out.json");
    let failures = results["tests"][0]["failures"].as_array().unwrap();
    let diagnosed = failures.iter().filter(|it| it["message"].to_string().contains("cause"));
    assert_eq!(diagnosed.count(), 4, "seeds 0, 1, 2 and 20");
    sandbox.merge("out.json").assert(1, &kinds);
}

#[test]
fn only_a_very_long_batch_suggests_release_and_none_chooses_it() {
    let line = r#"{"test":"passes_2A","seed":"0x0","verdict":"passed","clock":"virtual",
        "cpu_s":0.5,"virtual_s":1,"rpcs":0,"hash":"0x1"}"#
        .replace('\n', "")
        + "\n";
    for (options, hints) in [("-n 1500", 0), ("-n 3000", 1), ("-n 3000 --dev", 0)] {
        let sandbox = Folder::new(&[]);
        let mut command = sandbox.dstest(&format!("{options} --seed-start 1 passes_2A"));
        let output = command.env("STORED_LINE", &line).exits(0);
        assert_eq!(output.stdout.matches("--release would save").count(), hints, "{output:#?}");
    }
    for options in ["-n 5000", "--loop", "--real"] {
        let output = dstest(&format!("{options} --until-fail fails_2B"));
        output.assert(1, &[" cargo test --manifest-path "]);
    }
}

#[test]
fn until_fail_stops_at_the_first_failure() {
    let sandbox = Folder::new(&[]);
    let output =
        sandbox.run("-p 1 -n 100000 --seed-start 0 --until-fail fails_2B takes_its_time_2A");
    output.assert(1, &["1 failed", "ended early"]);
    assert_eq!(output.row("fails_2B")[1], "1");
    assert_eq!(sandbox.logs().len(), 1);
}

#[test]
fn a_hanging_test_is_killed_with_its_helpers() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("-n 6 --seed-start 0 -d 1 hangs_2C");
    output.assert(1, &["timed out after 1 s", "seed 0x3: LAB_SEED=0x3 cargo test"]);
    assert_eq!(output.row("hangs_2C")[1..3], ["1", "6"], "{output:#?}");
    let [log] = sandbox.logs().try_into().unwrap();
    let log = sandbox.read(&format!("out/{log}"));
    wait_until("the end of the helper", || !is_running(helper_pid(&log)));
}

/// Returns the process id of the helper, which the log of a hanging test contains.
fn helper_pid(log: &str) -> u32 {
    let line = log.lines().find_map(|line| line.strip_prefix("helper ")).unwrap();
    line.split(' ').next().unwrap().parse().unwrap()
}

#[test]
fn a_hang_in_real_time_keeps_its_output() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("--real -v -n 6 --seed-start 0 -d 1 hangs_2C");
    output.assert(1, &["timed out after 1 s", "seed 0x3: LAB_SEED=0x3 LAB_CLOCK=real cargo test"]);
    assert_eq!(output.row("hangs_2C")[1..3], ["1", "6"], "{output:#?}");
    let [log] = sandbox.logs().try_into().unwrap();
    let log = sandbox.read(&format!("out/{log}"));
    assert!(log.contains("seed 0x3 (real clock)\n000001 INFO S0 seed 3\nhelper "), "{log}");
    wait_until("the end of the helper", || !is_running(helper_pid(&log)));
}

#[test]
fn a_test_that_dies_is_a_failure() {
    let output = dstest("-n 6 --seed-start 0 dies_2C");
    output.assert(1, &["the run ended without a result, signal: 6", "seed 0x3: "]);
    assert_eq!(output.row("dies_2C")[1..3], ["1", "6"]);
}

#[test]
fn a_test_without_a_report_is_judged_by_its_harness() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("-n 3 reports_nothing_2D exits_early_2D panics_alone_2D --json j");
    output.assert(1, &["3x the run ended without a result, exit status: 0"]);
    output.assert(1, &["3x no tester here (at tests/raft.rs:"]);
    assert_eq!(output.row("reports_nothing_2D")[1..3], ["0", "3"]);
    assert_eq!(output.row("exits_early_2D")[1..3], ["3", "3"]);
    assert_eq!(output.row("panics_alone_2D")[1..3], ["3", "3"]);
    assert_eq!(sandbox.json("j")["tests"][0]["time_s"]["count"], 3, "the CPU time is known");
}

#[test]
fn a_bad_report_fails_only_its_run() {
    let output = dstest("-n 6 --seed-start 0 garbles_its_report_2D replaces_its_report_2D");
    output.assert(1, &["the run's report is malformed", "the run's report: it is not a file"]);
    assert_eq!(output.row("replaces_its_report_2D")[1..3], ["6", "6"]);
    assert_eq!(output.row("garbles_its_report_2D")[1..3], ["1", "6"]);
}

#[test]
fn a_run_that_cannot_be_repeated_causes_a_warning() {
    let output = dstest("-n 6 --seed-start 0 depends_on_more_2C");
    output.assert(1, &["warning: the same seed gives a different trace"]);
}

#[test]
fn each_round_has_more_runs() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("-n 5 --loop -g 3 --until-fail --seed-start 8 -p 1 fails_2B --json j");
    output.assert(1, &["Increasing iterations to 15", "10 runs, 1 failed"]);
    assert_eq!(failed_seeds(&sandbox.json("j")), [17], "a round continues with the next seed");
}

#[test]
fn real_time_makes_one_run_per_process() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("--real -n 4 -v --seed-start 4 fails_2B");
    output.assert(1, &["LAB_SEED=0x7 LAB_CLOCK=real cargo test", "4 runs, 1 failed"]);
    assert!(!output.stdout.contains("Virtual s"), "{output:#?}");
    let [log] = sandbox.logs().try_into().unwrap();
    let log = sandbox.read(&format!("out/{log}"));
    assert!(log.contains("seed 0x7 (real clock)\n000001 INFO S0 seed 7\n"), "{log}");
}

#[test]
fn archive_keeps_all_logs() {
    let sandbox = Folder::new(&[]);
    sandbox.run("-a -n 3 --seed-start 5 -p 1 fails_2B").assert(1, &["3 runs, 1 failed"]);
    assert_eq!(sandbox.logs(), ["fails_2B_1.log", "fails_2B_2.log", "fails_2B_3.log"]);
    assert!(sandbox.read("out/fails_2B_1.log").contains("seed 0x5 (virtual clock)"));
    assert!(sandbox.read("out/fails_2B_3.log").contains("server 7 is lost"));
}

#[test]
fn a_test_with_two_runs_fails_with_the_seeds_of_both() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("-n 12 -p 1 --seed-start 0 calls_the_tester_twice --json j");
    output.assert(1, &["4x five servers disagree", "12 runs, 4 failed"]);
    assert_eq!(failed_seeds(&sandbox.json("j")), [3, 6, 8, 9]);
    assert!(!output.stdout.contains("warning"), "{output:#?}");
}

#[test]
fn a_test_that_expects_a_panic_fails_without_it() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("-n 6 --seed-start 0 expects_a_failure --json j");
    output.assert(1, &["1x test did not panic as expected", "1x another failure"]);
    assert_eq!(failed_seeds(&sandbox.json("j")), [2, 4]);
}

#[test]
fn a_run_with_the_real_clock_is_not_repeated() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.run("-n 1 insists_on_real_time");
    output.assert(1, &["1 test ran with the real clock"]);
    assert!(!output.stdout.contains("virtual time"), "{output:#?}");
    assert_eq!(sandbox.names("out"), ["insists_on_real_time_1.log"]);
}

#[test]
fn a_run_with_the_real_clock_shows_its_duration_and_no_uncounted_rpcs() {
    let line = r#"{"test":"passes_2A","seed":"0x1","verdict":"passed","clock":"real","virtual_s":5.25,"cpu_s":0.125,"rpcs":0,"uncounted":true,"hash":"0x0"}"#;
    let sandbox = Folder::new(&[]);
    let mut command = sandbox.dstest("-n 1 --seed-start 1 passes_2A --json a.json");
    command.env("STORED_LINE", format!("{line}\n"));
    for mut command in [command, sandbox.bare_command("merge a.json")] {
        let output = command.run();
        let row = output.row("passes_2A");
        assert_eq!([row[3], row[5], row[6]], ["5.25 ± 0.00 s", "-", "-"]);
    }
}

#[test]
fn the_variable_for_processes_means_the_same_as_the_option() {
    let output = Folder::new(&[]).dstest("-n 1 passes_2A").env("LAB_SERVERS", "processes").run();
    let header = "1 test x 1 run, real clock, servers as processes";
    assert!(output.stderr.contains(header), "{output:#?}");
}

#[test]
fn replay_commands_include_the_injected_faults() {
    let line = r#"{"test":"passes_2A","seed":"0x1","verdict":"failed","virtual_s":1,"cpu_s":1,"rpcs":1,"panic":"lost","hash":"0x7","edits":"crash:17"}"#;
    let sandbox = Folder::new(&[]);
    let mut command = sandbox.dstest("-n 1 --seed-start 1 --all-features passes_2A --json a.json");
    command.env("STORED_LINE", format!("{line}\n")).env("LAB_SWEEP", "500").env("LAB_VIEWS", "0");
    for mut command in [command, sandbox.bare_command("merge a.json")] {
        command.run().assert(1, &[
            "LAB_SEED=0x1 LAB_SWEEP=500 LAB_VIEWS=0 LAB_EDITS=crash:17 cargo test --all-features ",
            "LAB_SWEEP=500 LAB_VIEWS=0 cargo lab explain raft:passes_2A --seed 0x1 --all-features",
        ]);
    }
}
