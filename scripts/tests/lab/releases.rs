//! Tests that `lab` reads the files that earlier releases have stored.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, UNIX_EPOCH};

use tempfile::TempDir;

use crate::compare::assert_kept;

fn release_fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/releases").join(name)
}

fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(path).unwrap()
}

#[test]
fn status_shows_the_results_that_a_release_has_kept() {
    let after_a_skip = "late_vote_X -- --exact --nocapture next: Raft, part 3B";
    for (release, year, rows) in [
        ("ec1a568", 2023, &["raft 2B 0 of 10 1 of 2 "][..]),
        ("5b7197e4", 2024, &["kvsrv 2 1 of 10 2 of 5 ", "raft 3B 1 of 10 3 of 3 "]),
        ("edfd5597", 2024, &["kvsrv 2 0 of 10 0 of 3 "]),
        ("1367befd", 2024, &["kvsrv 2 0 of 10 0 of 3 "]),
        ("a4c7f734", 2024, &["kvsrv 2 0 of 10 0 of 3 ", "raft _X 3 of 4 3 of 4 ", after_a_skip]),
        ("d7ad1e86", 2024, &["raft 3A 3 of 3 108 of 108 "]),
        ("9c8ef891", 2026, &["warning: 2 runs passed with a broken rule in raft"]),
    ] {
        let folder = workspace_with_results(release, year);
        let root = folder.path();
        fs::create_dir_all(root.join("raft/tests")).unwrap();
        let mut tests = fs::File::create(root.join("raft/tests/a.rs")).unwrap();
        tests.write_all(b"#[test]\nfn late_vote_X() {}").unwrap();
        tests.set_modified(UNIX_EPOCH).unwrap();
        let status = lab_status_output(root);
        assert!(rows.iter().all(|row| status.contains(row)), "{release}: {status}");
    }
}

#[test]
fn batches_that_shared_their_seeds_round_trip() {
    let stored = read(release_fixture("d7ad1e86/dstest.json"));
    let batches: Vec<record::batch::Batch> = serde_json::from_str(&stored).unwrap();
    assert_kept(&serde_json::from_str(&stored).unwrap(), &serde_json::json!(batches), "batches");
}

#[test]
fn a_result_with_a_hash_is_current_until_its_sources_change() {
    // Release 0a1c48d3 has another hash function, so its results open, but are never current.
    check_source_hashes("0a1c48d3", false);
    check_source_hashes("1fee1aa3", true);
}

fn check_source_hashes(release: &str, can_be_current: bool) {
    let sources: BTreeMap<String, String> =
        serde_json::from_str(&read(release_fixture(release).join("sources.json"))).unwrap();
    for (edited, is_outdated) in [
        (None, false),
        (Some("kvraft/tests/kvraft/mine.rs"), false),
        (Some("kvraft/tests/kvraft/main.rs"), true),
        (Some("kvraft/Cargo.toml"), true),
        (Some("kvraft/src/lib.rs"), true),
        (Some("kvraft/src/name.txt"), true),
        (Some("kvraft/scenarios/three.scenario"), true),
        (Some("raft/src/lib.rs"), true),
    ] {
        let folder = workspace_with_results(release, 2024);
        for (name, text) in &sources {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            let mut file = fs::File::create(path).unwrap();
            let edit = if edited == Some(name.as_str()) { "\n" } else { "" };
            write!(file, "{text}{edit}").unwrap();
            // The times suggest the opposite, so only the hash gives the right answer.
            let seconds = if is_outdated { 0 } else { 2_000_000_000 };
            file.set_modified(UNIX_EPOCH + Duration::from_secs(seconds)).unwrap();
        }
        let status = lab_status_output(folder.path());
        // One run is from `cargo test`, and two are from dstest.
        assert!(status.contains("kvraft 4A 2 of 14 3 of 3 "), "{edited:?}: {status}");
        let is_current = !status.contains("before your last change");
        assert_eq!(is_current, can_be_current && !is_outdated, "{edited:?}: {status}");
    }
}

/// Returns a workspace without sources, whose target folder has what a release has kept.
fn workspace_with_results(release: &str, year: u16) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path();
    let target = folder.path().join("target");
    let record = serde_json::json!({"year": year, "labs": [], "with_solution": [], "kit": {}});
    fs::write(root.join(".handout.json"), record.to_string()).unwrap();
    fs::write(root.join("Cargo.toml"), "[workspace]").unwrap();
    fs::create_dir_all(target.join("lab-runs")).unwrap();
    let stored = release_fixture(release);
    let skips = fs::read_to_string(stored.join("lab-skipped")).unwrap_or_default();
    let skips = skips.replace("/labs", &printing::escaped_name(root));
    fs::write(target.join("lab-skipped"), skips).unwrap();
    let runs = fs::read_dir(stored.join("lab-runs")).into_iter().flatten();
    for file in runs.map(|file| file.unwrap().path()).chain([stored.join("dstest.json")]) {
        let text = read(&file).replace("\"/labs\"", &serde_json::to_string(root).unwrap());
        fs::write(target.join(file.strip_prefix(&stored).unwrap()), text).unwrap();
    }
    folder
}

/// Returns the words that `lab status` prints, with single spaces.
fn lab_status_output(root: &Path) -> String {
    let mut lab = Command::new(env!("CARGO_BIN_EXE_lab"));
    lab.arg("status").env("SCRIPTS_WORKSPACE", root).env("CARGO_TARGET_DIR", root.join("target"));
    let output = lab.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    Vec::from_iter(String::from_utf8_lossy(&output.stdout).split_whitespace()).join(" ")
}
