//! Code that was written against an earlier release loses no points.

use std::fs;

use crate::submissions::{Submissions, lab};

/// Grades one test of a student, with a build-dir of Cargo. Returns the status and the output.
fn grade(submissions: &Submissions, student: &str, options: &str) -> (Option<i32>, String) {
    let folder = submissions.folder().join(student);
    let mut arguments =
        vec!["grade", folder.to_str().unwrap(), "--year=2015", "--seeds=1", "--real=0"];
    arguments.extend(options.split(' '));
    let built = submissions.folder().join("built");
    let output = lab(&arguments, |lab| _ = lab.env("CARGO_BUILD_BUILD_DIR", &built));
    assert!(!built.join("debug").exists(), "the grader has built outside of its bench");
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn code_that_needs_an_earlier_solution_is_not_graded() {
    let submissions = Submissions::new();
    for student in ["early", "late"] {
        submissions.copy(student, "plain/paxos");
        submissions.write(student, "kvpaxos/src/lib.rs", "use paxos::Replica;");
    }
    submissions.write("early", "paxos/src/lib.rs", "pub struct Replica;");
    let options = "kvpaxos:basic_3B --with-solution paxos";
    let (status, text) = grade(&submissions, "early", options);
    assert!(status != Some(0) && text.contains("kvpaxos without --with-solution"), "{text}");
    let (_, text) = grade(&submissions, "late", options);
    assert!(text.contains("0 of 5") && !text.contains("not graded"), "{text}");
}

#[test]
fn student_methods_named_view_or_describe_cost_no_points() {
    let submissions = Submissions::new();
    submissions.copy("early", "plain/paxos");
    submissions.edit("early", "paxos/src/lib.rs", ", View}", "}");
    let path = submissions.folder().join("early/paxos/src/paxos.rs");
    let code = fs::read_to_string(&path).unwrap();
    let code = code.replace("pub fn view(", "fn unused(").replace("pub fn describe(", "fn line(");
    let own =
        "impl Paxos { pub fn view(&self) -> String { self.line() } pub fn describe(&self) {} }";
    fs::write(path, code + own).unwrap();
    let (_, text) = grade(&submissions, "early", "paxos:basic_3A");
    assert!(text.contains("5 of 5"), "{text}");
}
