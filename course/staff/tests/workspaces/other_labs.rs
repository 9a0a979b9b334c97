//! Tests grading labs other than Raft: key/value services, and MapReduce's real processes.

use std::fs;

use crate::compare::assert_has_fields;
use crate::repo_root;
use crate::submissions::Submissions;

#[test]
fn services_and_programs_are_graded() {
    let submissions = Submissions::new();
    for lab in ["kvraft", "mapreduce", "raft"] {
        submissions.copy("skeleton", &format!("starter/{lab}"));
        submissions.copy("solution", &format!("plain/{lab}"));
    }
    // An instructor has copied the table of a release, and has programs that read its reports.
    let release = repo_root().join("scripts/tests/releases/ec1a568");
    let table = release.join("points.toml");
    let options = ["--seeds", "2", "--points", table.to_str().unwrap()];
    let report =
        submissions.grade(&[&["kvraft:speed_3A", "mapreduce:wc_MR"], &options[..]].concat());
    let stored = fs::read_to_string(release.join("grades.json")).unwrap();
    assert_has_fields(&report, &serde_json::from_str(&stored).unwrap(), "report");
    let points = |number: usize, name: &str| {
        let grade = &report["submissions"][number];
        assert_eq!(grade["name"], name);
        let tests = grade["tests"].as_array().unwrap().iter();
        tests.map(|test| test["points"].as_f64().unwrap()).collect::<Vec<_>>()
    };
    assert_eq!(points(0, "skeleton"), [0.0, 0.0], "{report}");
    assert_eq!(points(1, "solution"), [10.0, 2.0], "{report}");
}

/// Only the tests of 2025 demand that `submit` returns soon after `kill`.
#[test]
fn the_graded_tests_know_their_year() {
    let submissions = Submissions::new();
    for lab in ["plain/raft", "plain/rsm"] {
        submissions.copy("slow", lab);
    }
    let id = "let id: u64 = rand::random();";
    let slow = format!("{id} thread::sleep(Duration::from_secs(20));");
    submissions.edit("slow", "rsm/src/rsm.rs", id, &slow);
    for (year, passes) in [("2025", false), ("2026", true)] {
        let report = submissions.grade(&["rsm:shutdown_4A", "--year", year, "--seeds", "1"]);
        let test = &report["submissions"][0]["tests"][0];
        assert_eq!(test["points"].as_f64().unwrap() > 0.0, passes, "{report}");
    }
}

#[test]
fn code_with_and_without_labstd_is_graded() {
    let submissions = Submissions::new();
    submissions.copy("ordinary", "plain/kvsrv");
    let (folder, release) =
        (submissions.folder(), repo_root().join("scripts/tests/releases/5b7197e4"));
    fs::copy(release.join("kvsrv-handin.zip"), folder.join("release.zip")).unwrap();
    let secret = folder.with_file_name("secret");
    fs::write(&secret, "of this term").unwrap();
    let fairly = ["--fair", "--secret", secret.to_str().unwrap(), "--seeds", "2"];
    let report = submissions.grade(&[&["kvsrv:unreliable_one_key_2"], &fairly[..]].concat());
    let grades = report["submissions"].as_array().unwrap();
    assert_eq!(grades.len(), 2, "{report}");
    for grade in grades {
        let test = &grade["tests"][0];
        assert!(test["points"] == test["of"] && test["of"].as_f64() > Some(0.0), "{grade}");
    }
}
