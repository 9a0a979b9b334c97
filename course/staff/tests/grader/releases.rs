//! Tests that the grader reads the files that earlier releases have stored.

use std::fs;
use std::path::{Path, PathBuf};

use crate::compare::assert_kept;
use crate::lab;

fn release_fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/tests/releases").join(name)
}

fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(path).unwrap()
}

#[test]
fn the_grades_of_a_release_are_merged_without_loss() {
    for (release, status, sheet) in [
        ("ec1a568", 0, "name,points,of,kvsrv 2,notes,kit\nalice,0,10,0,"),
        ("5b7197e4", 1, &read(release_fixture("5b7197e4/grades.csv"))),
        ("edfd5597", 1, &read(release_fixture("edfd5597/grades.csv"))),
        ("a4c7f734", 1, &read(release_fixture("a4c7f734/grades.csv"))),
        ("0a1c48d3", 0, &read(release_fixture("0a1c48d3/grades.csv"))),
        ("1fee1aa3", 0, &read(release_fixture("1fee1aa3/grades.csv"))),
    ] {
        let scratch = tempfile::tempdir().unwrap();
        let new = |name| scratch.path().join(name);
        let files = [release_fixture(release).join("grades.json"), new("all.json"), new("all.csv")];
        let [stored, json, csv] = files.each_ref().map(|file| file.to_str().unwrap());
        assert_eq!(
            lab(&["merge", stored, "--json", json, "--csv", csv]).status.code(),
            Some(status)
        );
        assert!(read(csv).contains(sheet), "{}", read(csv));
        let parse = |file| serde_json::from_str(&read(file)).unwrap();
        assert_kept(&parse(stored), &parse(json), release);
    }
}

/// The first file has its doubt only as a note.
#[test]
fn a_stored_doubt_keeps_its_points_out_of_the_gradebook() {
    for name in ["doubt-as-note.json", "doubts.json"] {
        let scratch = tempfile::tempdir().unwrap();
        let new = |name| scratch.path().join(name);
        let files = [release_fixture(name), new("all.json"), new("roster.csv")];
        let [stored, json, roster] = files.each_ref().map(|file| file.to_str().unwrap());
        fs::write(roster, "ID,Grade\nann,\n").unwrap();
        let output = lab(&["merge", stored, "--json", json, "--roster", roster]);
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        let warnings = String::from_utf8(output.stderr).unwrap();
        assert!(warnings.contains("ann: raft is the solution that the kit"), "{warnings}");
        assert_eq!(read(new("roster-graded.csv")), "ID,Grade\nann,\n");
        let parse = |file| serde_json::from_str(&read(file)).unwrap();
        assert_kept(&parse(stored), &parse(json), name);
    }
}
