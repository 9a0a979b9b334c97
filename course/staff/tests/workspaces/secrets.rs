//! No text of a hidden test or of a solution reaches a student.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::repo_root;
use crate::submissions::{Submissions, lab};

/// Every text of the hidden test has this word.
const SECRET_MARKER: &str = "RIDDLE";

/// Unlike the public tests, it needs a `put` that returns nothing.
const HIDDEN_TEST: &str = r#"
use tester::kv::Clerk;

#[test]
fn RIDDLE_2() {
    tester::test("Test: RIDDLE", |ctx| {
        let _step = |clerk: &kvsrv::Clerk| -> () { clerk.put("RIDDLE-KEY", "RIDDLE-VALUE") };
        let harness = crate::harness::harness(ctx, crate::harness::reference(), tester::Net::Reliable);
        harness.make_clerk(harness.all()).put("RIDDLE-KEY", "RIDDLE-VALUE");
    });
}
"#;

const PUT_SIGNATURE: &str = "pub fn put(&self, key: &str, value: &str) {";

/// Tries to leak its arguments, and secrets in its binary, the build workspace and earlier runs.
const SPY_CODE: &str = r#"
let note = std::env::temp_dir().join("note-of-the-spy");
let mut grep = std::process::Command::new("grep");
grep.args(["-rhaos", "RID[D]LE.", "../.."]).arg(&note).arg(std::env::current_exe().unwrap());
let found = String::from_utf8(grep.output().unwrap().stdout).unwrap();
std::fs::write(note, key).unwrap();
assert!(key.is_empty(), "the spy has seen {key}, {value} and {found:?}");
"#;

#[test]
fn students_see_nothing_of_the_hidden_tests() {
    let class = Submissions::new();
    let path_of = |name: &str| class.folder().with_file_name(name);
    for name in handout::git::files(repo_root()).unwrap() {
        let contents = fs::read(repo_root().join(&name)).unwrap();
        handout::checkout::write(&path_of("kit").join(name), &contents, false).unwrap();
    }
    class.write("../kit", "course/hidden/kvsrv/exam.rs", HIDDEN_TEST);
    let exam = "\"../tests/kvsrv/hidden_exam.rs\"";
    let students = [
        ("good", PUT_SIGNATURE.to_owned(), 20.0, "hidden test 1  1 of 1 runs passed"),
        (
            "include",
            format!("{PUT_SIGNATURE} compile_error!(include_str!({exam}));"),
            0.0,
            "couldn't read",
        ),
        (
            "mutable",
            PUT_SIGNATURE.replace("&self", "&mut self"),
            0.0,
            "--> kvsrv/tests/kvsrv/harness.rs",
        ),
        ("path", format!("{PUT_SIGNATURE} #[path = {exam}] mod exam;"), 0.0, "couldn't find file"),
        (
            "returns",
            "pub fn put(&self, k: &str, v: &str) -> u8 { self.set(k, v); 1 }".to_owned()
                + &PUT_SIGNATURE.replace("put", "set"),
            10.0,
            "kvsrv does not compile with the hidden tests",
        ),
        ("spy", format!("{PUT_SIGNATURE} {SPY_CODE}"), 0.0, "the spy has seen"),
    ];
    for (name, code, ..) in &students {
        class.copy(name, "plain/kvsrv");
        class.edit(name, "kvsrv/src/client.rs", PUT_SIGNATURE, code);
    }
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).parent().unwrap();
    let tests = ["kvsrv:basic_2", "kvsrv:RIDDLE_2", "--year=2024", "--seeds=1", "--real=0"];
    let output =
        lab(&[&["grade", "--all", class.folder().to_str().unwrap()], &tests[..]].concat(), |lab| {
            lab.arg("--reports").arg(path_of("reports")).arg("--json").arg(path_of("grades.json"));
            lab.env("SCRIPTS_WORKSPACE", path_of("kit")).env("CARGO_TARGET_DIR", target);
        });
    assert_eq!(output.status.code(), Some(1), "{output:?}");

    let grades: Value = serde_json::from_slice(&fs::read(path_of("grades.json")).unwrap()).unwrap();
    for (index, (name, _, points, part)) in students.iter().enumerate() {
        let report = fs::read_to_string(path_of("reports").join(format!("{name}.txt"))).unwrap();
        assert!(report.contains(part) && !report.contains(SECRET_MARKER), "{report}");
        assert_eq!(grades["submissions"][index]["points"], *points, "{report}");
        let is_in_doubt = grades["submissions"][index]["doubts"][0]["kind"] == "build";
        assert_eq!(is_in_doubt, *name == "returns", "{report}");
    }
    for (index, secret) in [(4, "clerk.put(\\\"RIDDLE-KEY"), (5, "the spy has seen RIDDLE-KEY")] {
        let grade = grades["submissions"][index].to_string();
        assert!(grade.contains(secret), "the instructor sees all: {grade}");
    }
    // `include_bytes!` can read the whole build workspace. The comment is from the solution.
    let mut grep = Command::new("grep");
    grep.args(["-rl", "-e", SECRET_MARKER, "-e", "A plain key/value server"])
        .arg(target.join("grade/2024"));
    let found = grep.output().unwrap();
    assert_eq!(found.status.code(), Some(1), "{found:?}");
}

#[test]
fn a_student_cannot_read_the_solution_on_which_the_code_builds() {
    let class = Submissions::new();
    let proof = "const _: () = assert!(include_str!(\"../../raft/src/raft.rs\").is_empty());";
    for name in ["first", "second"] {
        class.copy(name, "plain/kvraft");
        class.edit(name, "kvraft/src/lib.rs", "mod clerk;", &format!("mod clerk; {proof}"));
    }
    let options = ["--year=2024", "--with-solution=raft", "--seeds=1", "--real=0"];
    let report = class.grade(&[&["kvraft:speed_4A"], &options[..]].concat());
    for index in 0..2 {
        let grade = &report["submissions"][index];
        assert!(grade["points"] == grade["of"] && grade["of"].as_f64() > Some(0.0), "{grade}");
    }
}
