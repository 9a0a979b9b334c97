//! Tests that the grader reads the files that earlier releases have stored.

use crate::common::{CommandExt, Folder};
use crate::compare::assert_kept;
use crate::stored;

#[test]
fn the_grades_of_a_release_are_merged_without_loss() {
    for (release, status, sheet) in [
        ("ec1a568", 0, "name,points,of,kvsrv 2,notes,kit\nalice,0,10,0,"),
        ("5b7197e4", 1, &stored("5b7197e4/grades.csv")),
        ("edfd5597", 1, &stored("edfd5597/grades.csv")),
        ("a4c7f734", 1, &stored("a4c7f734/grades.csv")),
        ("0a1c48d3", 0, &stored("0a1c48d3/grades.csv")),
        ("1fee1aa3", 0, &stored("1fee1aa3/grades.csv")),
    ] {
        let dir = Folder::new(&[("old.json", &stored(&format!("{release}/grades.json")))]);
        dir.lab("merge old.json --json all.json --csv all.csv").exits(status);
        assert!(dir.read("all.csv").contains(sheet), "{}", dir.read("all.csv"));
        assert_kept(&dir.json("old.json"), &dir.json("all.json"), release);
    }
}

/// The first file has its doubt only as a note.
#[test]
fn a_stored_doubt_keeps_its_points_out_of_the_gradebook() {
    for name in ["doubt-as-note.json", "doubts.json"] {
        let dir = Folder::new(&[("old.json", &stored(name)), ("roster.csv", "ID,Grade\nann,\n")]);
        let output = dir.lab("merge old.json --json all.json --roster roster.csv").run();
        output.assert_stderr(1, &["ann: raft is the solution that the kit"]);
        assert_eq!(dir.read("roster-graded.csv"), "ID,Grade\nann,\n");
        assert_kept(&dir.json("old.json"), &dir.json("all.json"), name);
    }
}
