//! No call loses the grades that a file has.

use std::fs;

use crate::lab;

/// The grades of alice and bob.
const CLASS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/releases/5b7197e4/grades.json");

/// The grade of alice.
const ALICE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/releases/ec1a568/grades.json");

#[test]
fn fewer_grades_replace_a_file_only_on_request() {
    for format in ["--json", "--csv", "--junit", "--page"] {
        let scratch = tempfile::tempdir().unwrap();
        let top = scratch.path().display();
        let [file, late, zoe] = ["grades", "late", "late/zoe"].map(|name| format!("{top}/{name}"));
        fs::create_dir_all(format!("{zoe}/raft/src")).unwrap();
        lab(&["merge", CLASS, format, &file]);
        let stored = fs::read_to_string(&file).unwrap();
        for call in [&["merge", ALICE][..], &["grade", &zoe], &["grade", "--all", &late]] {
            let output = lab(&[call, &[format, &file]].concat());
            let error = String::from_utf8(output.stderr).unwrap();
            assert_eq!(output.status.code(), Some(2), "{call:?} {format}: {error}");
            assert!(error.contains("grades would lose "), "{error}");
            assert_eq!(fs::read_to_string(&file).unwrap(), stored);
        }
        lab(&["merge", CLASS, format, &file]);
        assert!(lab(&["merge", ALICE, format, &file, "--overwrite"]).status.success());
        assert!(!fs::read_to_string(&file).unwrap().contains("bob"));
        assert_eq!(fs::read_dir(&scratch).unwrap().count(), 2, "no backup is needed");
    }
}

#[test]
fn any_other_loss_leaves_a_backup() {
    let scratch = tempfile::tempdir().unwrap();
    let file = format!("{}/grades.csv", scratch.path().display());
    for (number, stored) in [
        (1, "name,points,of,raft 2A\nalice,4,4,4\n"),
        (2, "name,points\nalice,4\ncarol.rar,4\n"),
        (3, "name;points\nzoe;4,5\n"),
    ] {
        fs::write(&file, stored).unwrap();
        let messages = String::from_utf8(lab(&["merge", CLASS, "--csv", &file]).stderr).unwrap();
        let backup = format!("{file}.~{number}~");
        assert!(messages.contains(&backup), "{messages}");
        assert_eq!(fs::read_to_string(backup).unwrap(), stored);
    }
}
