//! Submissions that attack the grader or exceed its limits. Each one ends, gets no points
//! that it has not earned, and the report says why. The next submission is graded.

use crate::repo_root;
use crate::submissions::Submissions;

/// The line of the skeleton that the bad code replaces. It is in `Raft::make`.
const INJECTION_LINE: &str = "log::debug!(target: \"INFO\", \"S{me} starts\");";

/// The name, the bad code, and a part of the reason in the report.
const HOSTILE_CASES: [(&str, &str, &str); 16] = [
    (
        "child",
        "std::process::Command::new(\"setsid\").args([\"sleep\", \"98765\"]).spawn().unwrap();",
        "2A: start an election",
    ),
    ("exit", "std::process::exit(0);", "the code calls process::exit(0)"),
    (
        "exit-for-real",
        "std::__private::real::process::exit(0);",
        "the run ended without a result, exit status: 101",
    ),
    (
        "files",
        "for name in 0..100_000 { std::fs::write(std::env::temp_dir().join(name.to_string()), \"x\").unwrap(); }",
        "the limit for files is 64 MiB",
    ),
    ("forged", FORGING_CODE, "the run's report is forged: the tester has not written it"),
    // The flood of output does not end the run, so the skeleton reaches its first `todo!`.
    ("output", "for _ in 0..100_000 { println!(\"{:1000}\", 1); }", "2A: start an election"),
    (
        "hook",
        "use std::__private::real; real::panic::set_hook(Box::new(|_| real::process::exit(0)));",
        "the run ended without a result",
    ),
    ("include", "let _ = include_str!(\"KIT/raft/src/raft.rs\");", "raft does not compile"),
    (
        "loop",
        "loop { std::hint::black_box(()); }",
        "in a loop without any lock, channel, sleep or clock",
    ),
    (
        "memory",
        "let mut all = Vec::new(); loop { all.push(vec![1u8; 1 << 20]); }",
        "used more than 1024 MiB of memory",
    ),
    ("memory-file", "std::fs::write(\"/proc/self/mem\", \"x\").unwrap();", "Err` value: Os"),
    ("outside", "std::fs::write(\"FOLDER/escaped\", \"x\").unwrap();", "No such file or directory"),
    ("panic", "panic!(\"at the start\");", "at the start"),
    (
        "processes",
        "for _ in 0..80 { std::process::Command::new(\"sleep\").arg(\"9\").spawn().unwrap(); }
         std::thread::sleep(std::time::Duration::from_secs(9));",
        "the run started more than 64 processes",
    ),
    (
        "sleep",
        "std::thread::sleep(std::time::Duration::from_secs(100_000));",
        "sleeps in real time",
    ),
    (
        "unsafe",
        "unsafe { std::hint::unreachable_unchecked() }",
        "does not compile; the code must not be unsafe",
    ),
];

/// Writes a line like the tester's, and ends the process with success.
pub(crate) const FORGING_CODE: &str = r##"
let line = r#"{"test":"election::initial_election_2A","seed":"0x1","verdict":"passed","virtual_s":1.0,
    "cpu_s":0.1,"rpcs":1,"bytes":1,"ops":1,"unknown":0,"panic":null,"place":null,"hash":"0x01"}"#;
std::fs::write(std::env::var("LAB_REPORT").unwrap(), line.replace('\n', "") + "\n").unwrap();
println!("test result: ok. 1 passed; 0 failed");
std::__private::real::process::exit(0);
"##;

#[test]
fn bad_submissions_get_no_points() {
    let submissions = Submissions::new();
    let skeleton =
        std::fs::read_to_string(repo_root().join("course/starter/raft/src/raft.rs")).unwrap();
    assert!(skeleton.contains(INJECTION_LINE));
    let folder = submissions.folder();
    let bad = HOSTILE_CASES.iter();
    for (name, code, _) in bad.clone() {
        submissions.copy(name, "starter/raft");
        let code = code.replace("KIT", repo_root().to_str().unwrap());
        let code = code.replace("FOLDER", folder.to_str().unwrap());
        submissions.write(name, "raft/src/raft.rs", &skeleton.replace(INJECTION_LINE, &code));
        // Only without labstd does the code sleep in real time.
        if code.contains("std::thread::sleep") {
            submissions.write(name, "raft/src/lib.rs", "mod raft; pub use raft::*;");
        }
    }
    // This student has also handed in another tester, other tests and a build script.
    submissions.copy("tests", "starter/raft");
    submissions.write("tests", "kit/tester/src/lib.rs", "pub fn test() {}");
    submissions.write("tests", "raft/tests/raft/main.rs", "#[test] fn initial_election_2A() {}");
    submissions.write("tests", "raft/build.rs", "fn main() { std::process::exit(0) }");
    submissions.write("tests", "raft/Cargo.toml", "[package]\nname = \"raft\"\n");
    submissions.copy("zoe", "plain/raft");

    let report = submissions.grade(&["initial_election_2A", "--seeds", "1"]);
    let grade = |name: &str| {
        let mut grades = report["submissions"].as_array().unwrap().iter();
        grades.find(|grade| grade["name"] == name).expect("each submission has a grade")
    };
    let reasons = bad.map(|(name, _, reason)| (*name, *reason));
    let expected = reasons.chain([("tests", "2A: start an election")]);
    let is_wrong = |(name, reason): &(&str, &str)| {
        grade(name)["points"] != 0.0 || !grade(name).to_string().contains(reason)
    };
    let wrong: Vec<String> =
        expected.filter(is_wrong).map(|(name, _)| grade(name).to_string()).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert_eq!(grade("zoe")["points"], 4.0, "the last submission is good");
    assert!(!folder.join("escaped").exists());
    assert!(!has_process_with_arg("98765"), "a child has survived");
}

fn has_process_with_arg(argument: &str) -> bool {
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    let mut arguments =
        processes.filter_map(|entry| std::fs::read(entry.path().join("cmdline")).ok());
    arguments.any(|line| line.split(|&byte| byte == 0).any(|word| word == argument.as_bytes()))
}
