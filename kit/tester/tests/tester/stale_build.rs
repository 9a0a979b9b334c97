//! Tests a binary whose source has been replaced by an older file, which Cargo misses.

#![expect(clippy::disallowed_types, reason = "stands in for Cargo")]

use std::fs::{self, File};
use std::process::Command;
use std::time::SystemTime;

#[test]
fn passes() {
    tester::test("Test: passes", |_| {});
}

#[test]
fn a_restored_file_fails_the_tests_and_gets_a_new_time() {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let [source, binary, dep_info] =
        ["lib.rs", "lab-1", "lab-1.d"].map(|it| folder.path().join(it));
    let restore = |text| {
        fs::write(&source, text).unwrap();
        File::open(&source).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
    };
    restore("built");
    fs::write(folder.path().join("Cargo.toml"), "[workspace]\n").unwrap();
    fs::write(folder.path().join(".rustc_info.json"), "").unwrap();
    fs::write(&dep_info, "lib.rs:\n").unwrap();
    fs::hard_link(std::env::current_exe().unwrap(), &binary).unwrap();
    let run = || {
        let mut command = Command::new(&binary);
        command.args(["stale_build::passes", "--exact"]).env_remove("LAB_REPORT");
        let output = command.env("CARGO_MANIFEST_DIR", folder.path()).output().unwrap();
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    };
    assert_eq!(run().0, Some(0));
    restore("built");
    assert_eq!(run().0, Some(0), "the contents are the same");
    restore("backup");
    for process in 0..2 {
        let (status, text) = run();
        let error = "error: Cargo has missed a change of lib.rs: test again\n";
        assert!(text.ends_with(error) && status == Some(101), "process {process}: {text}");
    }
    let [source, built] = [source, dep_info].map(|it| it.metadata().unwrap().modified().unwrap());
    assert!(source > built);
}
