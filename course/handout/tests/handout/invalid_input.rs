//! Checks that `handout` rejects invalid input with a one-line error, and changes nothing.

use std::fs;

use crate::support::{repo_root, run_handout};

#[test]
fn invalid_input_gives_a_one_line_error() {
    let scratch = tempfile::tempdir().unwrap();
    let new = scratch.path().join("new");
    let full = scratch.path().join("full");
    fs::create_dir(&full).unwrap();
    fs::write(full.join("notes"), "").unwrap();
    let inside = repo_root().join("target/handout-test");
    let below = scratch.path().join("missing/new");
    for (folder, arguments, message) in [
        (&full, "", "is not empty: choose a new folder\n"),
        (&full, "--update", "is not a workspace from scripts/handout"),
        (&new, "--update", "is not a workspace from scripts/handout"),
        (&inside, "", "is inside this repository"),
        (&below, "", "cannot create"),
        (&new, "--year 1999", "there is no handout for 1999"),
        (&new, "--lab pbservice", "2023 has no lab `pbservice`"),
        (&new, "--lab kvsrv", "2023 has no lab `kvsrv`"),
        (&new, "--year 2026 --lab shardtxn", "handout NEW_FOLDER --year 2024 --lab shardtxn`"),
        (&new, "--with-solution x", "2023 has no lab `x`"),
        (&new, "--with-solution shardtxn", "shardtxn has no solution for handouts"),
    ] {
        let (status, output) = run_handout(folder, arguments);
        assert_eq!((status, output.lines().count()), (Some(2), 1), "{arguments}: {output}");
        assert!(output.contains(message), "{arguments}: {output}");
    }
    assert!(!new.exists() && !inside.exists());
    assert_eq!(fs::read_dir(&full).unwrap().count(), 1);
}

#[test]
fn folder_that_the_finder_has_shown_is_still_empty() {
    let scratch = tempfile::tempdir().unwrap();
    fs::write(scratch.path().join(".DS_Store"), "").unwrap();
    assert_eq!(run_handout(scratch.path(), "--lab raft"), (Some(0), String::new()));
}

#[test]
fn unwritable_folder_is_reported() {
    // Root ignores permissions, but nobody can create a folder below a file.
    let file = tempfile::NamedTempFile::new().unwrap();
    let (status, output) = run_handout(&file.path().join("labs"), "");
    assert_eq!((status, output.lines().count()), (Some(2), 1), "{output}");
}
