//! Tests how bughunt checks the outcome that a patch declares with `Expect:`.

use crate::TWO_LEADERS;
use crate::common::{CommandExt, Folder, assert_table, str};

const SOURCE_PATH: &str = "course/plain/tests/src/lib.rs";

/// A plain solution. It is correct if `is_wrong` returns false.
const SOLUTION: &str = "pub fn is_wrong() -> bool {\n    false\n}\n";

/// Code in which only the split `bad` does harm.
const CODE_WITH_SWITCHES: &str = r#"macro_rules! split {
        ($all:ident, $label:ident $name:literal) => { $all |= std::fs::read_to_string("SPLIT").unwrap() == $name && $name == "bad" };
    }
    let mut all = false;
    split!(all, breaks "bad");
    split!(all, breaks "rare");
    split!(all, harmless "fine");
    all"#;

const FAILS_WITH_PROCESSES: &str = "std::env::var(\"LAB_SERVERS\").is_ok()";

/// Creates a workspace with one bug and these patches: name, verdict, more lines, new code.
fn sandbox(patches: &[(&str, &str, &str, &str)]) -> Folder {
    let sandbox = Folder::with_bugs(&[TWO_LEADERS]);
    sandbox.edit("Cargo.toml", "\"raft\"", "\"raft\", \"course/plain/tests\"");
    let manifest = sandbox.read("raft/Cargo.toml").replace("raft", "plain-tests");
    sandbox.write("course/plain/tests/Cargo.toml", &manifest);
    let test = "#[test]\nfn votes_X() { assert!(!plain_tests::is_wrong(), \"two leaders\"); }";
    sandbox.write("course/plain/tests/tests/raft.rs", test);
    sandbox.write(SOURCE_PATH, SOLUTION);
    sandbox.git("add --all");
    for (name, expect, more, code) in patches {
        sandbox.write(SOURCE_PATH, SOLUTION.replace("false", code));
        let diff = sandbox.git("diff -U1");
        let text = format!("Expect: {expect}\nVaries: a\nTests: raft:votes\n{more}\n{diff}");
        sandbox.write(&format!("course/bugs/{name}.patch"), &text);
    }
    sandbox.write(SOURCE_PATH, SOLUTION);
    sandbox
}

#[test]
fn each_verdict_is_compared_with_the_tests() {
    let processes = "fails with processes";
    let mislabelled = CODE_WITH_SWITCHES.replace("breaks \"bad", "harmless \"bad");
    let sandbox = sandbox(&[
        ("good/splits", "as labelled", "Missed: rare\n", CODE_WITH_SWITCHES),
        ("good/static", processes, "Report: lost | two leaders\n", FAILS_WITH_PROCESSES),
        ("good/variation", "passes", "", "1 > 2"),
        ("wrong/always", processes, "Report: two leaders\n", "true"),
        ("wrong/harmless", "as labelled", "Missed: rare\n", &mislabelled),
        ("wrong/missed", "as labelled", "", CODE_WITH_SWITCHES),
        ("wrong/never", processes, "Report: two leaders\n", "1 > 2"),
        ("wrong/reason", processes, "Report: lost\n", FAILS_WITH_PROCESSES),
        ("wrong/variation", "passes", "", "true"),
    ]);
    let stdout = sandbox.run(1, "good wrong --seeds 1 --first-seed 7").stdout;
    let rows = "| bad | breaks | votes_X, seed 7 |\n| rare | breaks | not caught |\n";
    assert!(stdout.contains(rows), "{stdout}");
    let last = "== not as expected: wrong/always, wrong/harmless, wrong/missed, wrong/never, \
                wrong/reason, wrong/variation\n";
    assert!(stdout.ends_with(last), "{stdout}");
    let stdout = sandbox.run(0, "missed --split fine --seeds 1").stdout;
    assert!(stdout.contains("---|\n| fine | harmless | not caught |\n== every"), "{stdout}");
}

#[test]
fn the_largest_set_of_variations_is_combined() {
    let sandbox = sandbox(&[]);
    // `a` conflicts with both others, which are wrong only together.
    let code = |left: u8, right: u8| {
        format!("pub fn is_wrong() -> bool {{\n    {left}\n    +\n    {right}\n    == 2\n}}\n")
    };
    sandbox.write(SOURCE_PATH, code(0, 0));
    sandbox.git("add --all");
    for (name, left, right) in [("a", 3, 3), ("b", 1, 0), ("c", 0, 1)] {
        sandbox.write(SOURCE_PATH, code(left, right));
        let text = format!("Expect: passes\nVaries: a\nTests: raft\n\n{}", sandbox.git("diff -U1"));
        sandbox.write(&format!("course/bugs/good/{name}.patch"), &text);
    }
    sandbox.write(SOURCE_PATH, code(0, 0));
    let stdout = sandbox.run(1, "good --combine --seeds 1").stdout;
    assert!(stdout.ends_with("== not as expected: good/b + good/c\n"), "{stdout}");
    assert!(sandbox.run(2, "a b --combine").stderr.contains("no two of the chosen variations"));
}

#[test]
fn other_patches_are_checked_and_copied_but_not_counted_as_bugs() {
    let sandbox = sandbox(&[("good/a", "passes", "", "1 > 2"), ("good/b", "passes", "", "2 > 3")]);
    assert_eq!(sandbox.run(0, "--check").stdout, "1 bug and 2 more: every patch applies\n");
    for (name, code) in [("a", "1 > 2"), ("b", "2 > 3")] {
        let copy = sandbox.run(0, &format!("--copy {name}")).stdout;
        let source = sandbox.read(&format!("{}/{SOURCE_PATH}", copy.trim()));
        assert_eq!(source, SOLUTION.replace("false", code));
    }
    let table = str![[r#"
--play 2 => error: there is no bug 2: there are 1
good --play => error: these patches are not bugs
good --output ../table.md => error: no bug is chosen, and the table has only bugs
good --copy => error: --copy needs the name of one patch
good --split x => error: the chosen patches have no split `x`
"#]];
    assert_table(table, |arguments| sandbox.run(2, arguments).error());
}

#[test]
fn the_check_lists_the_rules_without_a_bug_that_is_caught() {
    let code = r#"let breaks = |rule| std::fs::read_to_string("SPLIT").unwrap() == rule;
    breaks("vote:1") || breaks("vote:2") && breaks("vote:1")"#;
    let sandbox = sandbox(&[
        ("rules/vote", "as labelled", "Missed: vote:2\n", code),
        ("wrong/always", "as labelled", "Missed: vote:2\n", &format!("{code} || true")),
    ]);
    let chapter = "1. Read.\n## The rules\n1. Vote once.\n2. Vote\n   3. soon.\n4. Count.\n";
    sandbox.write("book/src/labs/vote.md", chapter);
    let listed = "2 of 3 rules have a seeded bug; to test these bugs, run `bughunt rules`\n  \
                  declared as missed: vote:2\n  without a bug: vote:4\n";
    let stdout = sandbox.run(0, "--check").stdout;
    assert!(stdout.ends_with(listed), "{stdout}");

    let stdout = sandbox.run(1, "rules wrong").stdout;
    let rows = "| vote:1 | breaks | votes_X, seed 1 |\n| vote:2 | breaks | not caught |\n";
    assert!(stdout.contains(rows) && stdout.ends_with("expected: wrong/always\n"), "{stdout}");

    sandbox.write("book/src/labs/vote.md", "## The rules\n1. Vote once.\n");
    let error = "error: rules/vote: no chapter has the rule vote:2\n";
    assert_eq!(sandbox.run(2, "--check").stderr, error);
}

/// Code whose report locates bug `a`, unless there is a leak. Bug `b` fails no test.
const BUG_HIDDEN_BY_LEAK: &str = r#"let breaks = |bug| std::env::var("SPLIT").unwrap().split(',').any(|it| it == bug);
    assert!(!breaks("a") || breaks("leak"), "S1 votes twice");
    breaks("a") || breaks("b") && breaks("mild") && false"#;

#[test]
fn reports_are_counted_and_may_not_lose_a_fact() {
    let header = "Facts: a in votes_X: fn is_wrong; S1 + votes\nFacts: b in votes_X: S1\n\
                  Leak: leak\nSecond: mild\nIncomplete: b a+second\n";
    let sandbox = sandbox(&[("rules/vote", "as labelled", header, BUG_HIDDEN_BY_LEAK)]);
    let stdout = sandbox.run(1, "--reports --seeds 2").stdout;
    let rows = "| a | complete | lacks fn is_wrong; S1 + votes | complete |\n\
                | b | lacks a failure | lacks a failure | lacks a failure |\n\
                | complete, of 2 | 1 | 0 | 1 |\n";
    assert!(stdout.contains(rows), "{stdout}");
    assert!(stdout.ends_with("`Incomplete:`: a+second\nlost facts: a+leak\n"), "{stdout}");
    let folder = stdout.lines().find_map(|line| line.strip_prefix("the reports are in ")).unwrap();
    assert!(sandbox.read(&format!("{folder}/a+second.txt")).contains("S1 votes twice"));

    let path = "course/bugs/rules/vote.patch";
    let patch = sandbox.read(path);
    for (old, new, status, error) in [
        ("a+second", "a+leak", 0, ""),
        ("Leak: leak", "Leak: leek", 2, "no patch has the switch `leek`"),
        ("a in votes_X", "a in votes", 2, "raft has no test votes"),
        ("Facts: a in votes_X:", "Facts: a in votes_X: fn vote;", 2, "no function `vote`"),
    ] {
        sandbox.write(path, patch.replace(old, new));
        let stderr = sandbox.run(status, "--reports --split a").stderr;
        assert!(stderr.contains(error), "{stderr}");
    }
}

/// Code that prints a report for the bugs `a` and `b`, with details that vary between runs.
const BUGS_WITH_REPORTS: &str = r#"let bug = std::fs::read_to_string("SPLIT").or(std::env::var("SPLIT")).unwrap();
    let breaks = |name| bug == name;
    let (id, folder) = (std::process::id(), env!("CARGO_MANIFEST_DIR"));
    println!("--- FAIL: S1 votes twice with {bug}\n  at src/a.rs:{id}:9: {folder}/b.rs:{id},\n      {folder}/{id}.html");
    println!("  test: scenario line {id}: `heal`\nseed 0x1; to run it again:\n\n{id}");
    breaks("a") || breaks("b") || breaks("leak") && breaks("mild")"#;

#[test]
fn a_changed_report_is_a_diff_until_it_is_renewed() {
    let header = "Missed: leak mild\nFacts: a in votes_X: S1\nFacts: b in votes_X: votes\n\
                  Leak: leak\nSecond: mild\n";
    let sandbox = sandbox(&[("rules/vote", "as labelled", header, BUGS_WITH_REPORTS)]);
    let renew = |arguments: &str| {
        let mut command = sandbox.bughunt(&format!("--reports --renew {arguments}"));
        (command.run().status, sandbox.read("course/bugs/reports/vote.txt"))
    };
    let case = |bug: &str, verb: &str| {
        format!(
            "case {bug} in votes_X, seed 1\n  --- FAIL: S1 {verb} twice with {bug}\n    \
             at src/a.rs:N: b.rs:N, FILE.html\n    test: scenario line N: `heal`\n  \
             seed 0x1; to run it again:\n"
        )
    };
    assert_eq!(renew(""), (Some(0), [case("a", "votes"), case("b", "votes")].join("\n")));
    sandbox.run(0, "--reports --alone");

    let path = "course/bugs/rules/vote.patch";
    sandbox.edit(path, "S1 votes", "S1 leads");
    for arguments in ["--reports --alone --split a", "rules --with-reports --seeds 1"] {
        let stdout = sandbox.run(1, arguments).stdout;
        let diff = "-  --- FAIL: S1 votes twice with a\n+  --- FAIL: S1 leads twice with a\n";
        assert!(stdout.contains(diff) && stdout.contains("--renew): rules/vote\n"), "{stdout}");
    }
    assert_eq!(renew("--split a"), (Some(0), [case("a", "leads"), case("b", "votes")].join("\n")));
    assert_eq!(renew("").0, Some(1), "a renewal does not excuse the lost fact of b");
}

const HANGING_CODE: &str = "loop { std::thread::park(); }";

/// Code that reports a violated invariant, unless `LAB_VIEWS` disables these checks.
const INVARIANT_VIOLATION: &str = r##"if std::env::var("LAB_VIEWS").is_err() {
        let line = r#"{"test":"a","seed":"0x1","verdict":"failed","virtual_s":1,"cpu_s":1,"rpcs":1,"hash":"0x1","panic":"a","finding":{"kind":"broken_rule"}}"#;
        std::fs::write(std::env::var("LAB_REPORT").unwrap(), format!("{line}\n")).unwrap();
        panic!();
    }"##;

/// Returns a plain solution that runs `code` for rule 1, and is plainly wrong for rule 2.
fn code_breaking_rules(code: &str) -> String {
    format!(
        r#"let breaks = |rule| std::fs::read_to_string("SPLIT").unwrap() == rule;
    if breaks("vote:1") {{ {code} }}
    breaks("vote:2")"#
    )
}

#[test]
fn a_bug_with_a_named_test_must_fail_that_test() {
    let code = format!("{} || breaks(FURTHER)", code_breaking_rules("return true;"));
    let code = format!("const FURTHER: &str = \"further\";\n{code}");
    let header = "Caught: vote:1 in votes_idle_X\nCaught: further in votes_X raft:votes_idle_X\n";
    let sandbox = sandbox(&[("rules/vote", "as labelled", header, &code)]);
    let stderr = sandbox.run(2, "rules").stderr;
    assert!(stderr.contains("`Tests:` selects no test votes_idle_X"), "{stderr}");

    let path = "course/plain/tests/tests/raft.rs";
    sandbox.write(path, &(sandbox.read(path) + "\n#[test]\nfn votes_idle_X() {}"));
    let stdout = sandbox.run(1, "rules").stdout;
    let rows = "| vote:1 | breaks | not caught |\n| vote:2 | breaks | votes_X, seed 1 |\n\
                | further | breaks | votes_X, seed 1 |\n| further in raft | breaks | not caught |\n";
    assert!(stdout.contains(rows), "{stdout}");
}

#[test]
fn a_false_alarm_with_a_later_seed_does_not_count_as_caught() {
    let code = code_breaking_rules("") + r#" || std::env::var("LAB_SEED").unwrap().ends_with('2')"#;
    let sandbox = sandbox(&[("rules/vote", "as labelled", "", &code)]);
    let stdout = sandbox.run(1, "rules").stdout;
    let rows = "| vote:1 | breaks | false alarm: votes_X fails without the bug too, seed 2 |\n\
                | vote:2 | breaks | votes_X, seed 1 |\n";
    assert!(stdout.contains(rows), "{stdout}");
}

#[test]
fn a_timeout_does_not_count_as_catching_a_rule_bug() {
    let sandbox = sandbox(&[("rules/vote", "as labelled", "", &code_breaking_rules(HANGING_CODE))]);
    let stdout = sandbox.run(1, "rules --seeds 1 --timeout 2").stdout;
    let row = "| vote:1 | breaks | not caught: no verdict from votes_X, seed 1 |\n";
    assert!(stdout.contains(row), "{stdout}");
}

#[test]
fn a_timeout_catches_no_bug() {
    let sandbox = Folder::with_bugs(&[("hangs", "liveness", "servers / 2 + 1", HANGING_CODE)]);
    let stderr = sandbox.run(1, "--seeds 2 --timeout 2").stderr;
    assert!(stderr.contains("course: not decided: no verdict from majority_2A;"), "{stderr}");
}

/// Adds a line to the end of a patch's header.
fn declare(sandbox: &Folder, patch: &str, line: &str) {
    let path = format!("course/bugs/{patch}.patch");
    sandbox.write(&path, sandbox.read(&path).replacen("\n\n", &format!("\n{line}\n\n"), 1));
}

#[test]
fn a_rule_that_needs_views_must_be_declared() {
    let sandbox =
        sandbox(&[("rules/vote", "as labelled", "", &code_breaking_rules(INVARIANT_VIOLATION))]);
    let stderr = sandbox.run(1, "rules").stderr;
    assert!(stderr.contains("vote:1: the tests catch it only with views"), "{stderr}");

    declare(&sandbox, "rules/vote", "Needs views: vote:1");
    let stdout = sandbox.run(0, "rules --without-views").stdout;
    let lines = "| vote:1 | breaks | votes_X, seed 1; without views: not caught |\n\
                 | vote:2 | breaks | votes_X, seed 1 |\n\
                 2 caught, 1 of them also without views; only with views: vote:1\n";
    assert!(stdout.contains(lines), "{stdout}");
}

#[test]
fn a_bug_that_needs_views_must_be_declared() {
    let code = format!("{INVARIANT_VIOLATION} servers / 2");
    let sandbox = Folder::with_bugs(&[TWO_LEADERS, ("seen", "safety", "servers / 2", &code)]);
    let stderr = sandbox.run(1, "--seeds 1 --first-catch").stderr;
    assert!(stderr.contains("raft/seen: the tests catch it only with views"), "{stderr}");

    declare(&sandbox, "raft/seen", "Needs views: yes");
    let stdout = sandbox.run(0, "--seeds 1 --without-views").stdout;
    let line = "2 caught, 1 of them also without views; only with views: raft/seen\n";
    assert!(stdout.ends_with(line), "{stdout}");
}

/// Step 1 has a good test. It misses step 3 with seed 5, and step 5 without views. After step 7,
/// it still needs a later step.
const HALF_FINISHED_CODE: &str = r#"let breaks = |_| false;
    breaks("vote:1") || match &*std::fs::read_to_string("SPLIT").unwrap() {
        "before-1" | "before-7" | "before-8" => true,
        "before-3" => !std::env::var("LAB_SEED").unwrap().ends_with('5'),
        "before-5" => std::env::var("LAB_VIEWS").is_err(),
        _ => false,
    }"#;

#[test]
fn a_step_of_a_plan_needs_a_test_that_fails_before_it_and_passes_after_it() {
    let header = "Plan: vote with before-\nStep: 1 3 5 7 passes votes_X\nStep: 2 exempt: no code\n";
    let sandbox = sandbox(&[("rules/vote", "as labelled", header, HALF_FINISHED_CODE)]);
    let step = |number| format!("\n**Step {number}: a.** Run `cargo test -p raft -- votes_X`.\n");
    let chapter = [1, 2, 3, 5, 7].map(step).concat();
    sandbox.write("book/src/labs/vote.md", &chapter);
    let rows = "| step | without it | with it |\n|---|---|---|\n\
                | vote step 1 | votes_X fails | 1 of 1 pass |\n\
                | vote step 2 | exempt: no code | |\n\
                | vote step 3 | NO TEST fails with each seed | 1 of 1 pass |\n\
                | vote step 5 | NO TEST fails with each seed | 1 of 1 pass |\n\
                | vote step 7 | votes_X fails | 0 of 1 pass; FAILED votes_X, seed 1 |\n\
                == not as expected: vote step 3, vote step 5, vote step 7\n";
    assert_eq!(sandbox.run(1, "--plans").stdout, rows);

    let named_too_late = chapter.replace("7: a.**", "7: a.**\n## The rules\n");
    for (chapter, error) in [
        (named_too_late, "step 7 of vote has no command `cargo test -p raft votes_X`"),
        (chapter + &step(8), "vote has the steps [1, 2, 3, 5, 7, 8], but the header has [1, "),
    ] {
        sandbox.write("book/src/labs/vote.md", &chapter);
        let stderr = sandbox.run(2, "--plans").stderr;
        assert!(stderr.contains(error), "{stderr}");
    }
}

#[test]
fn a_plan_for_one_part_reads_only_the_section_of_that_part() {
    let header = "Plan: vote part 2A with before-\nStep: 1 passes votes_X\n";
    let sandbox = sandbox(&[("rules/vote", "as labelled", header, HALF_FINISHED_CODE)]);
    let plan = |part, test| {
        format!("\n## A plan for part {part}\n\n**Step 1: a.** Run `cargo test -p raft {test}`.\n")
    };
    sandbox.write("book/src/labs/vote.md", plan("2B", "other_X"));
    let stderr = sandbox.run(2, "--plans").stderr;
    assert!(stderr.contains("vote has no section `A plan for part 2A`"), "{stderr}");
    sandbox.write("book/src/labs/vote.md", &(plan("2A", "votes_X") + &plan("2B", "other_X")));
    let stdout = sandbox.run(0, "--plans").stdout;
    assert!(stdout.contains("| vote part 2A step 1 | votes_X fails | 1 of 1 pass |"), "{stdout}");
}
