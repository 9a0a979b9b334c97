//! Tests code that differs from the skeleton, and copies of a solution.

use std::fs;
use std::process::Command;

use crate::repo_root;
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

#[test]
fn a_supplied_solution_accepts_more_fields_and_is_named_if_it_has_an_error() {
    let class = Submissions::new();
    for student in ["more", "renamed"] {
        for lab in ["plain/kvsrv1", "plain/raft", "plain/kvraft1"] {
            class.copy(student, lab);
        }
    }
    let raft = "raft/src/raft.rs";
    class.edit("more", raft, "    Command {\n", "    Command {\n term: u64,\n");
    class.edit("more", raft, "ApplyMsg::Command { ", "ApplyMsg::Command { term: entry.term, ");
    class.edit("renamed", raft, "pub fn start(", "pub fn propose(");
    let options =
        ["kvraft1:basic_4B", "--year=2026", "--with-solution=rsm", "--seeds=1", "--real=0"];
    let report = class.grade_with_status(1, &options);
    let [more, renamed] = [0, 1].map(|at| &report["submissions"][at]);
    assert_eq!([&more["points"], &renamed["points"]], [4.0, 0.0], "{report}");
    let note = "the instructor must check this result: the solution of rsm";
    let has_note = [more, renamed].map(|grade| grade["doubts"].to_string().contains(note));
    assert_eq!(has_note, [false, true], "{report}");
    let problem = renamed["problems"]["kvraft1"].as_str().unwrap();
    assert!(
        problem.starts_with("kvraft1 does not compile, because our rsm does not fit"),
        "{problem}"
    );
}

#[test]
fn the_solution_of_an_earlier_release_is_recognized() {
    let class = Submissions::new();
    class.copy("copied", "plain/raft");
    class.copy_with_suffix("copied", "plain/rsm", "");
    let mut git = Command::new("git");
    git.args(["show", "3b2d0141:course/plain/rsm/src/rsm.rs"]).current_dir(repo_root());
    let earlier = git.output().unwrap();
    assert!(earlier.status.success(), "{earlier:?}");
    class.write("copied", "rsm/src/rsm.rs", &String::from_utf8(earlier.stdout).unwrap());
    let report =
        class.grade_with_status(1, &["rsm:basic_4A", "--year=2026", "--seeds=1", "--real=0"]);
    assert_eq!(report["submissions"][0]["notes"][0], "rsm is the solution that the kit hands out");
}
