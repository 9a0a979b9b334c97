//! `lab` reads what the releases have stored.

use crate::lab;

#[test]
fn the_grades_of_a_release_become_a_sheet() {
    let scratch = tempfile::tempdir().unwrap();
    let csv = scratch.path().join("grades.csv");
    let stored = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/releases/ec1a568/grades.json");
    assert!(lab(&["merge", stored, "--csv", csv.to_str().unwrap()]).status.success());
    let csv = std::fs::read_to_string(csv).unwrap();
    assert!(csv.contains("name,points,of,kvsrv 2,notes,kit\nalice,0,10,0,"), "{csv}");
}
