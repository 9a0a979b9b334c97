//! Tests bughunt's default mode, which runs the tests on each seeded bug and writes a table.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use crate::support::{ChildOutput, Sandbox, file_names};
use crate::{SLOW_BUG, TWO_LEADERS, VOTES_TWICE};

#[test]
fn the_table_says_which_tests_catch_each_bug() {
    let sandbox = Sandbox::new(&[TWO_LEADERS, VOTES_TWICE, SLOW_BUG]);
    let marks = "<!-- bughunt: begin -->\n| raft/gone | old |\n<!-- bughunt: end -->";
    sandbox.write("ignored/bugs.md", &format!("before\n{marks}\nafter\n"));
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
    let text = without_times(&sandbox.read("ignored/bugs.md"));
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
    let again = without_times(&sandbox.read("ignored/bugs.md"));
    assert!(again.contains(rows[1]) && again.contains("not decided in 1 seed |"), "{again}");
}

/// Removes times, such as `, 0.1 s`.
fn without_times(text: &str) -> String {
    let mut parts = text.split(", ");
    let mut without = parts.next().unwrap().to_owned();
    for part in parts {
        let rest = part.trim_start_matches(|symbol: char| symbol.is_ascii_digit() || symbol == '.');
        match rest.strip_prefix(" s ") {
            Some(rest) if rest.len() < part.len() => without += &format!(" {rest}"),
            _ => without += &format!(", {part}"),
        }
    }
    without
}

#[test]
fn an_uncaught_bug_gives_exit_status_1() {
    let sandbox = Sandbox::new(&[VOTES_TWICE]);
    let output = sandbox.run(1, "--seeds 2");
    assert_eq!(output.stdout.matches("not decided in 2 seeds").count(), 2, "{output:#?}");
}

#[test]
fn a_report_that_names_another_cause_sets_the_status() {
    let sandbox = Sandbox::new(&[TWO_LEADERS]);
    let tests = sandbox.read("raft/tests/raft.rs");
    let name_cause = |cause: &str| {
        let line = serde_json::json!({
            "test": "majority_2A", "seed": "0x0", "verdict": "failed", "virtual_s": 1, "cpu_s": 0,
            "rpcs": 0, "hash": "0x1", "panic": "x", "finding": { "causes": [cause] },
        });
        let line = format!("{line}\n");
        let report = format!("std::fs::write(std::env::var(\"LAB_REPORT\").unwrap(), {line:?})");
        let check = format!("if raft::majority(3) != 2 {{ {report}.unwrap() }} assert_eq!");
        sandbox.write("raft/tests/raft.rs", &tests.replace("assert_eq!", &check));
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
    let sandbox = Sandbox::new(&[VOTES_TWICE]);
    let stderr = sandbox.run(0, "--first-catch").stderr;
    assert!(stderr.contains("course: not decided in 1 seed, "), "{stderr}");
    assert!(stderr.contains("torture: votes_once_X, seed 3, "), "{stderr}");

    let tests = sandbox.read("raft/tests/raft.rs");
    sandbox.write("raft/tests/raft.rs", &tests.replace("seed() < 3", "seed() < 1"));
    let stderr = sandbox.run(0, "--first-catch").stderr;
    assert!(stderr.contains("course: not run; torture: votes_once_X, seed 1, "), "{stderr}");
}

#[test]
fn a_test_that_fails_without_the_bug_is_a_false_alarm() {
    let sandbox = Sandbox::new(&[SLOW_BUG]);
    let tests = sandbox.read("raft/tests/raft.rs");
    sandbox.write("raft/tests/raft.rs", &tests.replace("majority(3), 2", "majority(3), 7"));
    let output = sandbox.run(0, "--seeds 1");
    let alarm = "false alarm: majority_2A fails without the bug too, seed 1";
    assert!(output.stderr.contains(alarm), "{output:#?}");
    assert!(output.stderr.contains("note: the copies contain uncommitted changes (1 file)"));
}

#[test]
fn a_bug_that_does_not_compile_is_an_error_after_the_others() {
    let sandbox = Sandbox::new(&[TWO_LEADERS, ("broken", "safety", "!voted", "voter")]);
    let output = sandbox.run(2, "--seeds 1 --jobs 1");
    assert!(output.stderr.ends_with("error: raft/broken does not compile\n"), "{output:#?}");
    assert!(output.stdout.contains("majority_2A"), "{output:#?}");
}

#[test]
fn ctrl_c_removes_the_copies() {
    let sandbox = Sandbox::new(&[TWO_LEADERS]);
    let hang = r#"_ = std::fs::write(std::env::temp_dir().join("runs"), ""); loop {} assert_eq!("#;
    let tests = sandbox.read("raft/tests/raft.rs").replace("assert_eq!(", hang);
    sandbox.write("raft/tests/raft.rs", &tests);
    let before = sandbox.git("status --porcelain");
    let mut command = sandbox.bughunt("");
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let began = Instant::now();
    // The tests' temporary folder is the runner's folder for reports.
    while !file_names(&sandbox.scratch()).iter().any(|name| {
        name.starts_with("dstest-") && !file_names(&sandbox.scratch().join(name)).is_empty()
    }) {
        assert!(began.elapsed() < Duration::from_secs(120), "the tests do not run");
        std::thread::sleep(Duration::from_millis(20));
    }
    // SAFETY: this system call accesses no memory. The child is not reaped yet, so no other
    // process has its id.
    unsafe { libc::kill(child.id().try_into().unwrap(), libc::SIGINT) };
    let output = ChildOutput::new(&child.wait_with_output().unwrap());
    assert_eq!(output.status, Some(2), "{output:#?}");
    assert!(output.stderr.ends_with("error: interrupted after 0 of 1 bugs\n"), "{output:#?}");
    sandbox.assert_clean(&before);
}

#[test]
fn a_full_disk_gives_a_one_line_error() {
    let sandbox = Sandbox::new(&[TWO_LEADERS]);
    sandbox.write("raft/notes", &"more than a file may hold\n".repeat(10_000));
    let bughunt = sandbox.bughunt("");
    let mut shell = Command::new("sh");
    // The shell ignores the signal XFSZ. So a write beyond the limit returns an error,
    // like a write to a full disk.
    shell.args(["-c", "trap '' XFSZ; ulimit -f 32; exec \"$@\"", "sh"]);
    shell.arg(bughunt.get_program()).args(bughunt.get_args()).current_dir(sandbox.root());
    let output = ChildOutput::new(&shell.env("TMPDIR", sandbox.scratch()).output().unwrap());
    let error = output.stderr.lines().last().unwrap();
    assert!(
        error.starts_with("error: cannot copy ") && error.ends_with("File too large (os error 27)")
    );
    assert_eq!(output.status, Some(2), "{output:#?}");
    sandbox.assert_clean("?? raft/notes\n");
}

#[test]
fn wrong_arguments_give_a_one_line_error() {
    let sandbox = Sandbox::new(&[TWO_LEADERS]);
    sandbox.write("ignored/plain.md", "no marks\n");
    for (arguments, message) in [
        ("two-leader", "no bug is called `two-leader`; the nearest names: raft/two-leaders"),
        ("--seeds 0", "0 is not in"),
        ("--compile 3", "--check"),
        ("--check --refresh", "cannot be used with"),
        ("--output ignored/plain.md", "plain.md lacks the marks <!-- bughunt: begin --> and"),
        ("--output nowhere/bugs.md", "cannot write nowhere/bugs.md: No such file"),
        ("--folder nowhere", "cannot create a folder in nowhere: No such file"),
    ] {
        let output = sandbox.run(2, arguments);
        assert!(output.stderr.contains(message), "{arguments}: {output:#?}");
        assert_eq!((output.stderr.lines().count(), &*output.stdout), (1, ""), "{output:#?}");
    }
    std::fs::remove_dir_all(sandbox.root().join("course/bugs")).unwrap();
    let output = sandbox.run(2, "");
    assert!(output.stderr.ends_with("course/bugs: No such file or directory (os error 2)\n"));
}
