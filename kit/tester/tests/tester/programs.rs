//! Tests `tester::unstable::programs`: working folders, custom reports, statics and simulated test versions.

use std::process::Command;
use std::{env, fs};

use tester::unstable::CustomReport;
use tester::unstable::programs;
use tester::{ChildTest, Context, fail};

/// Selects how the jobs fail. Without this variable they pass.
const FAILURE_VAR: &str = "ENDING_OF_JOBS";

fn job(ctx: &Context) {
    let folder = labrt::outside(tempfile::tempdir).unwrap();
    programs::enter(folder.path());
    fs::write("output", "x").unwrap();
    assert!(folder.path().join("output").exists());
    fs::File::create_new(env::temp_dir().join("same-name-in-each-run")).unwrap();
    ctx.report().customize(|| CustomReport {
        rule: Some("mapreduce:7".to_owned()),
        fact: vec!["the fact".to_owned()],
        lines: vec!["the table".to_owned()],
        ..CustomReport::default()
    });
    match env::var(FAILURE_VAR).as_deref() {
        Ok("wrong") => fail!(WrongResult, "the symptom"),
        Ok(_) => std::process::abort(),
        Err(_) => {}
    }
}

#[test]
fn job_one() {
    programs::test("Test: one", job);
}

#[test]
fn job_two() {
    programs::test("Test: two", job);
}

/// Runs both jobs in one process, and returns its standard error.
fn run_both_jobs(ending: &str) -> String {
    let mut command = Command::new(env::current_exe().unwrap());
    let output = command.arg("programs::job_").env(FAILURE_VAR, ending).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("0 passed; 2 failed"));
    String::from_utf8_lossy(&output.stderr).into_owned()
}

const EXPECTED_REPORT: &str = "\n    rule 7 is broken: Reduce task N writes `mr-out-N`, even if it has no keys.\n      \
                      the fact\n    the symptom\n    the table\n";

#[test]
fn failures_in_child_processes_share_a_report() {
    let stderr = run_both_jobs("wrong");
    assert_eq!(stderr.matches(EXPECTED_REPORT).count(), 1, "{stderr}");
    for heading in ["job_one, seed ", "job_two, seed ", "job_one at "] {
        assert!(stderr.contains(&format!("--- FAIL: programs::{heading}")), "{stderr}");
    }
}

#[test]
fn a_child_that_aborts_fails_only_its_test() {
    let stderr = run_both_jobs("abort");
    assert!(stderr.contains("the process of this run has left no result"), "{stderr}");
}

#[test]
fn failed_simulated_versions_give_one_warning() {
    let Some(output) = ChildTest::new().env(FAILURE_VAR, "wrong").run(|| {
        programs::warn_of_twin("programs::job_one");
        programs::warn_of_twin("programs::job_two");
        tester::test_in_real_time("Test: processes", |_| {});
    }) else {
        return;
    };
    assert!(output.passed());
    assert_eq!(output.stderr.matches(EXPECTED_REPORT).count(), 1, "{}", output.stderr);
    output.assert_contains(&["warning: a simulated version fails", "real processes, real clock"]);
    assert!(!output.stderr.contains("virtual clock"), "{}", output.stderr);
}

#[test]
fn a_real_time_failure_ends_with_its_simulated_version() {
    let Some(output) = ChildTest::new().env(FAILURE_VAR, "wrong").run(|| {
        programs::warn_of_twin("programs::job_one");
        tester::test_in_real_time("Test: processes", |_| fail!(WrongResult, "the count"));
    }) else {
        return;
    };
    let (_, real) = output.stderr.split_once("Test: processes").unwrap();
    let (before, end) = real.rsplit_once("the simulated version job_one fails too:").unwrap();
    assert!(before.contains("the count") && !before.contains("repeats"), "{before}");
    assert!(end.contains("the fact") && end.ends_with(" -p tester job_one\n"), "{end}");
}

#[test]
fn student_and_grader_get_a_failure_that_names_the_static() {
    let package = tempfile::tempdir().unwrap();
    fs::create_dir(package.path().join("src")).unwrap();
    fs::write(package.path().join("Cargo.toml"), "[package]\n[workspace]\n").unwrap();
    fs::write(package.path().join("src/lib.rs"), "\nstatic DONE: AtomicBool = x();").unwrap();
    let report = package.path().join("report");
    for key in ["", "key secret\n"] {
        fs::write(&report, key).unwrap();
        let child = ChildTest::new().env(FAILURE_VAR, "wrong").env("LAB_REPORT", &report);
        let child = child.env("CARGO_MANIFEST_DIR", package.path());
        let Some(output) = child.run(|| programs::test("Test: static", job)) else { return };
        assert!(!output.passed(), "{}", output.stderr);
        output.assert_contains(&[
            "the table\n    hint: the simulated processes share the static DONE (src/lib.rs:2)",
        ]);
        assert!(fs::read_to_string(&report).unwrap().contains(r#""shared_static":"DONE"#));
    }
}
