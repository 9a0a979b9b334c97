//! Tests bughunt's default mode, which runs the tests on each seeded bug and writes a table.

use std::process::Stdio;

use crate::common::{CommandExt, Folder, Output, assert_table, redact, str, wait_until};
use crate::{SLOW_BUG, TWO_LEADERS, VOTES_TWICE};

#[test]
fn the_table_says_which_tests_catch_each_bug() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS, VOTES_TWICE, SLOW_BUG]);
    let marks = "<!-- bughunt: begin -->\n| raft/gone | old |\n<!-- bughunt: end -->";
    sandbox.write("ignored/bugs.md", format!("before\n{marks}\nafter\n"));
    let output = sandbox.run(0, "--seeds 4 --jobs 2 --output ignored/bugs.md");
    assert!(output.stdout.contains("votes_once_X, seed 3"), "{output:#?}");
    let rows = [
        "| raft/two-leaders | the promise of two-leaders | safety | majority_2A, seed 1 \
         | not decided in 4 seeds | assertion \\`left == right\\` failed: two leaders |\n",
        "| raft/votes-twice | the promise of votes-twice | safety | not decided in 4 seeds \
         | votes_once_X, seed 3 | two \\| votes |\n",
        "only cost time",
        "| raft/slow | the promise of slow | cost | not decided in 4 seeds | not decided in 4 seeds |  |\n",
    ];
    let text = redact(&sandbox.read("ignored/bugs.md")).replace(", [TIME] s", "");
    let mut rest = text.as_str();
    for row in rows {
        (_, rest) = rest.split_once(row).unwrap_or_else(|| panic!("{row:?} is missing in {text}"));
    }
    assert!(text.starts_with("before\n") && text.ends_with("-->\nafter\n"), "{text}");
    let sums = "These 2 bugs break a promise. The course's tests catch 1 and miss 0, with 1 not";
    assert!(text.contains(sums), "{text}");
    assert!(!text.contains("raft/gone"), "{text}");
    // A hunt for one bug keeps the rows of the other bugs in the table.
    sandbox.run(0, "--seeds 1 two-leaders --output ignored/bugs.md");
    let again = redact(&sandbox.read("ignored/bugs.md")).replace(", [TIME] s", "");
    assert!(again.contains(rows[1]) && again.contains("not decided in 1 seed |"), "{again}");
}

#[test]
fn an_uncaught_bug_gives_exit_status_1() {
    let sandbox = Folder::with_bugs(&[VOTES_TWICE]);
    let output = sandbox.run(1, "--seeds 2");
    assert_eq!(output.stdout.matches("not decided in 2 seeds").count(), 2, "{output:#?}");
}

#[test]
fn a_report_that_names_another_cause_sets_the_status() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS]);
    let tests = sandbox.read("raft/tests/raft.rs");
    let name_cause = |cause: &str| {
        let line = serde_json::json!({
            "test": "majority_2A", "seed": "0x0", "verdict": "failed", "virtual_s": 1, "cpu_s": 0,
            "rpcs": 0, "hash": "0x1", "panic": "x", "finding": { "causes": [cause] },
        });
        let line = format!("{line}\n");
        let report = format!("std::fs::write(std::env::var(\"LAB_REPORT\").unwrap(), {line:?})");
        let check = format!("if raft::majority(3) != 2 {{ {report}.unwrap() }} assert_eq!");
        sandbox.write("raft/tests/raft.rs", tests.replace("assert_eq!", &check));
    };
    name_cause("terms");
    let output = sandbox.run(1, "--seeds 1");
    let error = "raft/two-leaders: the report of majority_2A names the cause terms, not votes\n";
    assert!(output.stderr.ends_with(error), "{output:#?}");
    name_cause("votes");
    assert!(sandbox.run(0, "--seeds 1").stderr.contains(" s, names votes; torture: "));
}

#[test]
fn first_catch_skips_the_other_suite_and_still_tries_later_seeds() {
    let sandbox = Folder::with_bugs(&[VOTES_TWICE]);
    let stderr = sandbox.run(0, "--first-catch").stderr;
    assert!(stderr.contains("course: not decided in 1 seed, "), "{stderr}");
    assert!(stderr.contains("torture: votes_once_X, seed 3, "), "{stderr}");

    sandbox.edit("raft/tests/raft.rs", "seed() < 3", "seed() < 1");
    let stderr = sandbox.run(0, "--first-catch").stderr;
    assert!(stderr.contains("course: not run; torture: votes_once_X, seed 1, "), "{stderr}");
}

#[test]
fn a_test_that_fails_without_the_bug_is_a_false_alarm() {
    let sandbox = Folder::with_bugs(&[SLOW_BUG]);
    sandbox.edit("raft/tests/raft.rs", "majority(3), 2", "majority(3), 7");
    let output = sandbox.run(0, "--seeds 1");
    let alarm = "false alarm: majority_2A fails without the bug too, seed 1";
    assert!(output.stderr.contains(alarm), "{output:#?}");
    assert!(output.stderr.contains("note: the copies contain uncommitted changes (1 file)"));
}

#[test]
fn a_bug_that_does_not_compile_is_an_error_after_the_others() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS, ("broken", "safety", "!voted", "voter")]);
    let output = sandbox.run(2, "--seeds 1 --jobs 1");
    assert!(output.stderr.ends_with("error: raft/broken does not compile\n"), "{output:#?}");
    assert!(output.stdout.contains("majority_2A"), "{output:#?}");
}

#[test]
fn ctrl_c_removes_the_copies() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS]);
    let hang = r#"_ = std::fs::write(std::env::temp_dir().join("runs"), ""); loop {} assert_eq!("#;
    sandbox.edit("raft/tests/raft.rs", "assert_eq!(", hang);
    let before = sandbox.git("status --porcelain");
    let mut command = sandbox.bughunt("");
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // The tests' temporary folder is the runner's folder for reports.
    let scratch = Folder::at(sandbox.scratch());
    let has_reports =
        |name: &String| name.starts_with("dstest-") && !scratch.names(name).is_empty();
    wait_until("the tests", || scratch.names("").iter().any(has_reports));
    // SAFETY: this system call accesses no memory. The child is not reaped yet, so no other
    // process has its id.
    unsafe { libc::kill(child.id().try_into().unwrap(), libc::SIGINT) };
    let output = Output::new(child.wait_with_output().unwrap()).exits(2);
    assert!(output.stderr.ends_with("error: interrupted after 0 of 1 bugs\n"), "{output:#?}");
    sandbox.assert_clean(&before);
}

#[test]
fn a_full_disk_gives_a_one_line_error() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS]);
    sandbox.write("raft/notes", "more than a file may hold\n".repeat(10_000));
    let bughunt = sandbox.bughunt("");
    let mut shell = sandbox.command("sh", "");
    // The shell ignores the signal XFSZ. So a write beyond the limit returns an error,
    // like a write to a full disk.
    shell.args(["-c", "trap '' XFSZ; ulimit -f 32; exec \"$@\"", "sh"]);
    shell.arg(bughunt.get_program()).args(bughunt.get_args()).env("TMPDIR", sandbox.scratch());
    let stderr = shell.exits(2).stderr;
    let error = stderr.lines().last().unwrap();
    assert!(error.starts_with("error: cannot copy ") && error.ends_with(" large (os error 27)"));
    sandbox.assert_clean("?? raft/notes\n");
}

#[test]
fn wrong_arguments_give_a_one_line_error() {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS]);
    sandbox.write("ignored/plain.md", "no marks\n");
    let table = str![[r#"
two-leader => error: no bug is called `two-leader`; the nearest names: raft/two-leaders, raft
--seeds 0 => bughunt: invalid value '0' for '--seeds <N>': 0 is not in 1..18446744073709551615
--compile 3 => bughunt: the following required arguments were not provided: --check; Usage: bughunt --check --compile <N> --manifest-path <PATH> [BUGS]...
--check --refresh => bughunt: the argument '--check' cannot be used with '--refresh'
--output ignored/plain.md => error: ignored/plain.md lacks the marks <!-- bughunt: begin --> and <!-- bughunt: end -->
--output nowhere/bugs.md => error: cannot write nowhere/bugs.md: No such file or directory (os error 2)
"#]];
    assert_table(table, |arguments| sandbox.run(2, arguments).error());
    assert!(sandbox.run(2, "two-leader").stderr.contains(": raft/two-leaders"));
    // This message ends with a random name.
    let error = sandbox.run(2, "--folder nowhere").error();
    assert!(error.contains("cannot create a folder in nowhere: No such file"), "{error}");
    sandbox.remove("course/bugs");
    let output = sandbox.run(2, "");
    assert!(output.stderr.ends_with("course/bugs: No such file or directory (os error 2)\n"));
}
