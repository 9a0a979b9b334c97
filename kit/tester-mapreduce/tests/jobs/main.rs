//! Tests the MapReduce tester on a minimal solution, with and without file interception.

mod solution;

use std::fs;

use solution::{EARLY_UNLOCK_VAR, ON_ERROR_VAR, PUBLISH_VAR, SOLUTION};
use tester::ChildTest;
use tester::unstable::{RunOptions, programs};
use tester_mapreduce::races::{self, Rival};
use tester_mapreduce::{ARE_WATCHED, earlier_job, publishing};

fn child(method: &str, intercepts: bool) -> ChildTest {
    let seed = RunOptions::from_env().config.seed.to_string();
    let intercept = if intercepts { "1" } else { "0" };
    ChildTest::new().env(PUBLISH_VAR, method).env("MR_INTERCEPT", intercept).env("LAB_SEED", seed)
}

#[test]
fn only_atomic_ways_to_publish_pass() {
    // The publishing method, the expected report, and whether finding the bug needs interception.
    for (method, words, needs_interception) in [
        ("rename", &[][..], false),
        ("rename from temp_dir", &[], false),
        ("persist_noclobber", &[], false),
        ("hard_link", &[], false),
        ("copy, then rename", &[], false),
        ("rename under File::lock", &[], false),
        ("write", &["rule 6 is broken", "in place"], false),
        ("copy", &["rule 6 is broken", "in place"], false),
        ("lose", &["hint: an attempt may have found no pairs", "rule 11 may be"], false),
        ("append", &["trailing characters"], false),
        ("create_new", &["rule 6 is broken", "created mr-0-0"], true),
        ("remove, then write", &["rule 5 is broken: An attempt removes", "removed mr-"], true),
        ("rename, then flush", &["rule 6 is broken", "renamed tmp-", "only on Linux"], true),
    ] {
        for intercepts in [ARE_WATCHED, false] {
            let test = || {
                programs::test("Test: publishing", |ctx| {
                    publishing::find_rewrites(ctx, SOLUTION);
                    publishing::crash_everywhere(ctx, SOLUTION);
                });
            };
            let Some(output) = child(method, intercepts).run(test) else { return };
            let must_pass = words.is_empty() || needs_interception && !intercepts;
            assert_eq!(output.passed(), must_pass, "{method}, {intercepts}:\n{}", output.stderr);
            if !must_pass {
                output.assert_contains(words);
            }
        }
    }
}

#[test]
fn interception_leaves_a_run_without_file_faults_unchanged() {
    let mut hashes = Vec::new();
    for intercepts in [true, false] {
        let report = tempfile::NamedTempFile::new().unwrap();
        let Some(output) = child("rename", intercepts).env("LAB_REPORT", report.path()).run(|| {
            programs::test("Test: races", |ctx| {
                races::stall_everywhere(ctx, SOLUTION, Rival::OtherCalls);
            });
        }) else {
            return;
        };
        assert!(output.passed(), "{}", output.stderr);
        let line: serde_json::Value = serde_json::from_slice(&fs::read(&report).unwrap()).unwrap();
        hashes.push(line["hash"].as_str().unwrap().to_owned());
    }
    assert_eq!(hashes[0], hashes[1]);
}

#[test]
fn a_race_between_the_first_requests_fails() {
    let test = || programs::test("Test: races", |ctx| races::stall_first_requests(ctx, SOLUTION));
    let Some(correct) = child("rename", true).run(test) else { return };
    assert!(correct.passed(), "{}", correct.stderr);
    let Some(wrong) = child("rename", true).env(EARLY_UNLOCK_VAR, "1").run(test) else { return };
    wrong.assert_contains(&["two workers got one task at once", "rule 4 is broken"]);
}

#[test]
fn a_report_has_the_error_that_a_worker_prints_before_reduce() {
    for action in ["continue", "panic"] {
        let test =
            || programs::test("Test: printing", |ctx| publishing::find_rewrites(ctx, SOLUTION));
        let Some(output) = child("rename", true).env(ON_ERROR_VAR, action).run(test) else {
            return;
        };
        output.assert_contains(&[": cannot read: entity not found", "coordinator: a request at"]);
    }
}

#[test]
fn jobs_that_share_their_file_names_fail() {
    for intercepts in [ARE_WATCHED, false] {
        let test = || {
            programs::test("Test: two jobs", |ctx| earlier_job::resume_old_workers(ctx, SOLUTION));
        };
        let Some(output) = child("rename", intercepts).run(test) else { return };
        if intercepts {
            output.assert_contains(&["rule 9 is broken", "a worker of the earlier job"]);
        } else {
            output.assert_contains(&["the output is wrong", "hint: rule 9 may be broken"]);
        }
    }
}

#[test]
fn the_events_of_a_job_are_steps_of_the_trace() {
    let bundles = tempfile::tempdir().unwrap();
    let test =
        || programs::test("Test: publishing", |ctx| publishing::find_rewrites(ctx, SOLUTION));
    let Some(output) = child("write", true).env("LAB_BUNDLE", bundles.path()).run(test) else {
        return;
    };
    let trace =
        fs::read_to_string(bundles.path().join("latest/trace.jsonl")).expect(&output.stderr);
    for step in ["called Map for in-2.txt", "paused by the test", "got false from `done`"] {
        assert!(trace.contains(step), "{step}");
    }
    assert_eq!(trace.contains("created mr-1-2"), ARE_WATCHED);
}
