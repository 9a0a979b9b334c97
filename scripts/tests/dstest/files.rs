//! Tests the files that dstest writes or merges, and its handling of write errors.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use crate::common::{self, assert_snapshot, str};
use crate::support::{CommandExt, Folder, dstest, failed_seeds};

#[test]
fn junit_has_a_case_per_test() {
    let sandbox = Folder::new(&[]);
    sandbox.run("-n 10 --seed-start 0 2A fails_2B --junit out.xml").assert(1, &[]);
    let xml = sandbox.read("out.xml");
    assert!(xml.contains("tests=\"3\" skipped=\"0\" errors=\"0\" failures=\"1\""), "{xml}");
    assert!(xml.contains("<failure message=\"1 of 10 runs failed: server 7 is lost"), "{xml}");
}

#[test]
fn undecided_checks_are_named_after_a_batch_and_after_a_merge() {
    let sandbox = Folder::new(&[]);
    let batch = sandbox.run("-n 3 gives_up_2026 passes_2A --json 1.json --junit 1.xml");
    sandbox.run("-n 3 gives_up_2026 passes_2A --json 2.json");
    let merged = sandbox.merge("1.json 2.json --junit 2.xml");
    for (output, file, count) in [(batch, "1.xml", "3"), (merged, "2.xml", "6")] {
        let note = format!("{count} checks could not be decided");
        output.assert(0, &["Time", "Undecided", &note]);
        assert_eq!([output.row("gives_up_2026")[4], output.row("passes_2A")[4]], [count, "0"]);
        let xml = sandbox.read(file);
        assert_eq!(xml.matches(&format!("<system-out>{note}")).count(), 1, "{xml}");
    }
}

#[test]
fn runs_with_a_warning_are_counted_after_a_batch_and_after_a_merge() {
    let sandbox = Folder::new(&[]);
    let run = |arguments| sandbox.dstest(arguments).env("HAS_WARNINGS", "1").run();
    let batch = run("-n 20 --seed-start 1 passes_2A --json 1.json");
    run("-n 10 --seed-start 21 passes_2A --json 2.json");
    let merged = sandbox.merge("2.json 1.json --junit 1.xml");
    for (output, rules, others) in [(batch, 2, 17), (merged, 3, 26)] {
        let rule = format!(
            "warning: {rules} runs passed with a broken rule\n    seed 0x8: wrong step 8\n"
        );
        let other =
            format!("warning: {others} runs passed with a warning\n    seed 0x2: wrong step 2\n");
        output.assert(0, &["0 failed", &rule, "\n    LAB_SEED=0x8 cargo test ", &other]);
        assert_eq!(output.row("passes_2A")[4], (rules + others).to_string());
    }
    assert!(sandbox.read("1.xml").contains(r#"<property name="warnings" value="29""#));
}

#[test]
fn an_unwritable_folder_loses_only_the_logs() {
    let output = Folder::new(&[("out", "no folder")]).run("-n 10 --seed-start 0 fails_2B");
    output.assert(1, &["Failed test fails_2B - no log: out/fails_2B_", " cannot be written: "]);
    output.assert(1, &["seed 0x7: LAB_SEED=0x7 cargo test", "10 runs, 1 failed"]);
}

#[test]
#[cfg(target_os = "linux")] // The test needs /dev/full.
fn a_full_disk_loses_only_the_logs() {
    let sandbox = Folder::new(&[]);
    std::fs::create_dir(sandbox.path("out")).unwrap();
    std::os::unix::fs::symlink("/dev/full", sandbox.path("out/fails_2B_3.log")).unwrap();
    let output = sandbox.run("-n 5 --seed-start 5 -p 1 fails_2B");
    output.assert(1, &["no log: out/fails_2B_3.log cannot be written: No space left"]);
    output.assert(1, &["5 runs, 1 failed"]);
}

#[test]
#[cfg(target_os = "linux")]
fn a_temporary_folder_without_space_fails_no_test() {
    let sandbox = Folder::new(&[]);
    let output = sandbox.dstest("-n 3 fills_its_folder").env("TMPDIR", &sandbox.root).run();
    output.assert(2, &["0 runs, 0 failed"]);
    let error = format!("{} cannot be written: No space left", sandbox.root.display());
    output.assert_stderr(2, &[&error]);
}

#[test]
fn a_folder_in_use_is_rejected_before_the_build() {
    let sandbox = Folder::new(&[]);
    let mut command = sandbox.dstest("-n 1000000 takes_its_time_2A");
    // Put temporary files into the sandbox: the killed process does not remove them.
    command.env("TMPDIR", &sandbox.root).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut first = command.spawn().unwrap();
    let mut lines = BufReader::new(first.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line.starts_with("1 test x 1,000,000 runs")), "the batch begins");
    let error = sandbox.run("-n 1 no_such_test").error();
    first.kill().unwrap();
    first.wait().unwrap();
    sandbox.run("-n 1 passes_2A").assert(0, &["1 run, 0 failed"]);
    assert_eq!(sandbox.names("out"), [] as [&str; 0]);
    assert!(error.contains("in use"), "{error}");
    let snapshot = str!["error: out is in use by another dstest; choose another folder with -o"];
    assert_snapshot(&error, snapshot);
}

#[test]
fn an_unwritable_result_file_is_reported_before_the_batch() {
    let output = dstest("-n 10 passes_2A --json missing/out.json");
    output.assert_stderr(2, &["missing/out.json cannot be written: "]);
}

#[test]
fn shards_are_merged() {
    let sandbox = Folder::new(&[]);
    let whole = "-n 40 --seed-start 0 fails_2B";
    for shard in 1..=3 {
        sandbox.run(&format!("{whole} --shard {shard}/3 --json {shard}.json")).exits(1);
    }
    // The `>` of Windows PowerShell saves a file in UTF-16.
    sandbox.write("2.json", common::utf16(&format!("\u{feff}{}", sandbox.read("2.json"))));
    let output = sandbox.merge("1.json 2.json 3.json --json all.json");
    output.assert(1, &["40 runs, 4 failed", "4x server 7 is lost"]);
    assert_eq!(failed_seeds(&sandbox.json("all.json")), [7, 17, 27, 37]);
    sandbox.merge("missing.json").assert_stderr(2, &["missing.json: No such file"]);
}

#[test]
fn merge_counts_no_run_twice() {
    let sandbox = Folder::new(&[]);
    for (file, seeds) in [
        ("a", "-n 10 --seed-start 0"),
        ("again", "-n 10 --seed-start 0"),
        ("b", "-n 10 --seed-start 10"),
        ("across", "-n 10 --seed-start 5"),
        ("real", "-n 2 --seed-start 6 --real"),
        ("real-again", "-n 2 --seed-start 6 --real"),
    ] {
        sandbox.run(&format!("{seeds} fails_2B --json {file}")).assert(1, &[]);
    }
    sandbox.write("old", include_str!("../releases/ec1a568/results.json"));
    for (files, summary) in [
        ("a a", "10 runs, 1 failed"),
        ("a again", "10 runs, 1 failed"),
        ("old old", "2 runs, 1 failed"),
        ("a b a --json all", "20 runs, 2 failed"),
        ("a all b across", "20 runs, 2 failed"),
        ("real real-again real --json both", "4 runs, 2 failed"),
        ("real both", "4 runs, 2 failed"),
    ] {
        let output = sandbox.merge(files);
        output.assert(1, &[summary]);
        assert!(output.stderr.contains("each counts once"), "{files}: {output:#?}");
    }
    let partly = sandbox.merge("a across");
    partly.assert_stderr(2, &["across: an earlier file has some of its runs"]);
}

#[test]
fn a_closed_pipe_does_not_end_the_batch() {
    let sandbox = Folder::new(&[]);
    let mut command = sandbox.dstest("-n 20 --seed-start 0 fails_2B --json out.json");
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    drop(child.stdout.take());
    assert_eq!(child.wait().unwrap().code(), Some(1));
    assert_eq!(failed_seeds(&sandbox.json("out.json")), [7, 17]);
}

#[cfg(target_os = "linux")]
#[test]
fn disk_full_on_stdout_is_reported_after_the_batch() {
    let sandbox = Folder::new(&[]);
    let output =
        sandbox.dstest("-n 2 passes_2A --json out.json").stdout(common::full_disk()).exits(2);
    let error = "error: the output cannot be written: No space left on device (os error 28)\n";
    assert!(output.stderr.ends_with(error), "{output:#?}");
    assert_eq!(sandbox.json("out.json")["tests"][0]["runs"], 2);
    // A full disk for stderr loses only those lines.
    sandbox.dstest("-n 2 passes_2A").stderr(common::full_disk()).exits(0);
}

#[test]
fn a_smaller_batch_leaves_a_backup_of_the_results() {
    let sandbox = Folder::new(&[]);
    for runs in [2, 5, 1] {
        sandbox.run(&format!("-n {runs} passes_2A --json out.json")).assert(0, &[]);
    }
    assert_eq!(sandbox.json("out.json")["tests"][0]["runs"], 1);
    assert_eq!(sandbox.json("out.json.~1~")["tests"][0]["runs"], 5);
    assert!(!sandbox.path("out.json.~2~").exists());
}

#[test]
fn other_tests_or_an_added_field_leave_a_backup() {
    let sandbox = Folder::new(&[]);
    let files = "-n 1 --json out.json --junit out.xml";
    sandbox.run(&format!("passes_2A {files}")).assert(0, &[]);
    let output = sandbox.run(&format!("gives_up_2026 {files}"));
    assert_eq!(output.stderr.matches("passes_2A: out.").count(), 2, "{output:#?}");
    let edited = sandbox.read("out.json").replacen('{', "{\"machine\": \"laptop\",", 1);
    sandbox.write("out.json", &edited);
    sandbox.run(&format!("gives_up_2026 {files}")).assert(0, &[]);
    assert_eq!(sandbox.read("out.json.~2~"), edited);
    assert!(!sandbox.path("out.xml.~2~").exists());
}
