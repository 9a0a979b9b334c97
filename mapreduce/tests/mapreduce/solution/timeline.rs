//! Tests a job's timeline, both from `mrcoordinator --timeline` and in a failure bundle.

use std::fs;
use std::path::Path;

use labrt::thread;
use labrt::time::Duration;
use tester::ChildTest;

use crate::outputs::assert_same;
use crate::processes::{LIMIT, Place};

/// Returns the steps in a trace.
fn steps(trace: &Path) -> Vec<String> {
    let text = fs::read_to_string(trace).unwrap_or_default();
    let step = |line: &str| {
        let line: serde_json::Value = serde_json::from_str(line).expect("the line is JSON");
        line["step"].as_str().expect("every line is a step").to_owned()
    };
    text.lines().map(step).collect()
}

/// Starts a worker, and kills it during its task. Returns when the coordinator has
/// recorded the loss.
fn lose_a_worker(place: &Place, trace: &Path) {
    let mut worker = place.worker("jobcount");
    let wait_for = |step: &str| {
        while !steps(trace).iter().any(|one| one == step) {
            thread::sleep(Duration::from_millis(5));
        }
    };
    wait_for("begins");
    worker.kill();
    wait_for("lost");
}

#[test]
fn the_timeline_of_a_job_has_all_its_steps() {
    tester::test_mostly_waiting("Test: the timeline of a job has all its steps", |_| {
        let place = Place::new(1, 1000);
        let coordinator = place.coordinator_with(&["--timeline", "seen/here"]);
        let folder = place.job().join("seen/here");
        lose_a_worker(&place, &folder.join("trace.jsonl"));
        let facts = fs::read_to_string(folder.join("bundle.json")).expect("the file exists");
        assert!(facts.contains("the coordinator was killed"), "as long as the job runs: {facts}");
        let worker = place.worker("jobcount");
        assert!(coordinator.end_within(LIMIT).status.success());
        assert!(worker.end_within(LIMIT).status.success());
        let steps = steps(&folder.join("trace.jsonl"));
        assert_eq!(steps[..3], ["joins", "begins", "lost"]);
        assert_eq!(steps.iter().filter(|&step| step == "done").count(), 1 + 10);
        assert_eq!(steps.last().map(String::as_str), Some("ends"));
        let page = fs::read_to_string(folder.join("timeline.html")).expect("the page exists");
        assert!(page.contains("the job succeeded") && page.contains("without a report (loss 1;"));
    });
}

#[test]
fn a_job_continues_without_its_timeline() {
    tester::test_mostly_waiting("Test: a job continues without its timeline", |_| {
        let place = Place::new(2, 2000);
        let failed = place.job().join("../failed");
        fs::create_dir(&failed).expect("the folder is new");
        let facts = r#"{"test": "course::wc_MR", "message": "mrcoordinator did not end"}"#;
        fs::write(failed.join("bundle.json"), facts).expect("there is room");
        // The second folder has the inputs, and the third one the bundle of a failed test.
        for folder in ["/dev/null/x", "../in", "../failed"] {
            let coordinator = place.coordinator_with(&["--timeline", folder]);
            let worker = place.worker("wc");
            let ended = coordinator.end_within(LIMIT);
            assert!(ended.status.success() && worker.end_within(LIMIT).status.success());
            let begin = format!("mrcoordinator: --timeline {folder}: the job has no timeline: ");
            assert!(ended.stderr.starts_with(&begin), "{}", ended.stderr);
            assert_eq!(ended.stderr.lines().count(), 1);
            assert_same(&place.output(), &place.reference("wc"));
        }
    });
}

#[test]
fn the_bundle_of_a_failed_test_shows_the_job() {
    let bundles = tempfile::tempdir().expect("a folder");
    let Some(child) = ChildTest::new().env("LAB_BUNDLE", bundles.path()).run(|| {
        tester::test_mostly_waiting("Test: a planted failure", |context| {
            let place = Place::new(2, 2000).recorded_for(context);
            let _coordinator = place.coordinator();
            lose_a_worker(&place, &place.trace());
            panic!("a planted failure");
        });
    }) else {
        return;
    };
    child.assert_caught(&[&["a planted failure"]]);
    let bundle = bundles.path().join("latest");
    assert_eq!(steps(&bundle.join("trace.jsonl")), ["joins", "begins", "lost"]);
    let page = fs::read_to_string(bundle.join("timeline.html")).expect("the page exists");
    assert!(page.contains(r#""missing":[]"#) && page.contains(r#""lost""#));
}
