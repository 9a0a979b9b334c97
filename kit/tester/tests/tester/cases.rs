//! Tests `test_cases`: one run for each case, their selection, and reports from a replay.

use tester::scenario::{test_cases, test_random_cases};
use tester::unstable::CustomReport;
use tester::{ChildOutput, ChildTest, Context, fail};

/// Case 0 omits case 2, and case 1 is not whole. The case that `WRONG_CASE` names fails, and the one
/// that `LAST_CASE` names omits the rest. With `IS_SLOW`, only case 0 is whole.
fn play(ctx: &Context, case: usize) {
    if !labrt::replaying() {
        printing::to_stderr(format!("plays {case}\n"));
    }
    if case == 0 {
        ctx.cases().omit_case(2);
    }
    if std::env::var("LAST_CASE") == Ok(case.to_string()) {
        ctx.cases().omit_later_cases();
    }
    if case == 1 {
        ctx.cases().cut_case_short("a call is missing");
    }
    if case > 0 && std::env::var_os("IS_SLOW").is_some() {
        ctx.cases().cut_case_short("the server is slow");
    }
    let run = if labrt::replaying() { "replay" } else { "first run" };
    ctx.report().customize(move || CustomReport {
        lines: vec![format!("from the {run}")],
        ..CustomReport::default()
    });
    ctx.report().explain_in_replay();
    assert!(std::env::var("WRONG_CASE") != Ok(case.to_string()), "case {case} is wrong");
}

fn run(variables: &[(&str, &str)]) -> Option<ChildOutput> {
    let mut child = ChildTest::new().arg("--nocapture");
    for (name, value) in variables {
        child = child.env(name, value);
    }
    child.run(|| test_cases("Test: cases", vec![0, 1, 2, 3, 4], play))
}

fn played(output: &ChildOutput) -> String {
    output.stderr.lines().filter_map(|line| line.strip_prefix("plays ")).collect()
}

#[test]
fn the_cases_run_in_order_and_are_counted() {
    let Some(output) = run(&[("LAB_CLOCK", "real")]) else { return };
    assert!(output.passed());
    assert_eq!(played(&output), "0134");
    output.assert_contains(&["all 4 cases pass; 3 of them were played whole", "in virtual time"]);
    assert!(!output.stderr.contains("warning"), "{}", output.stderr);
    assert_eq!(played(&run(&[("LAST_CASE", "3")]).unwrap()), "013");
}

#[test]
fn a_test_that_cuts_most_cases_short_passes_with_a_warning() {
    let Some(output) = run(&[("IS_SLOW", "1")]) else { return };
    assert!(output.passed());
    output.assert_contains(&[
        "warning: the test has cut 3 of its 4 cases short",
        "1 because a call is missing",
        "2 because the server is slow",
    ]);
}

#[test]
fn ci_demands_a_share_of_whole_cases_from_the_packages_that_it_names() {
    for (shares, passes, text) in [
        ("other:100 tester:75", true, "3 of them were played whole"),
        ("tester:76", false, "MIN_WHOLE_CASES demands 76 %"),
        ("tester", false, "the form is PACKAGE:PERCENT"),
    ] {
        let Some(output) = run(&[("MIN_WHOLE_CASES", shares)]) else { return };
        assert_eq!(output.passed(), passes, "{shares}");
        output.assert_contains(&[text]);
    }
}

#[test]
fn the_first_failure_ends_the_test_and_its_command_repeats_only_that_case() {
    let Some(output) = run(&[("WRONG_CASE", "3")]) else { return };
    assert_eq!(played(&output), "013");
    output.assert_caught(&[&["case 3 is wrong"], &["from the replay"], &["LAB_EDITS=case:3 "]]);
    let again = run(&[("WRONG_CASE", "3"), ("LAB_EDITS", "case:3")]).unwrap();
    assert!(!again.passed());
    assert_eq!(played(&again), "3");
}

#[test]
fn a_passing_test_says_which_cases_lab_edits_has_selected() {
    for (edits, cases, line) in [
        ("case:6", "1", "there is no case 6, so this run has played case 1"),
        ("case:1", "1", "only case 1, which was cut short because a call is missing"),
        ("servers:2", "0134", "all 4 cases pass"),
    ] {
        let Some(output) = run(&[("LAB_EDITS", edits)]) else { return };
        assert_eq!(played(&output), cases);
        output.assert_contains(&[line]);
    }
}

#[test]
fn a_broken_rule_is_the_verdict_only_if_the_run_fails() {
    let body = |ctx: &Context| {
        ctx.report().explain_broken_rule("two have won".to_owned());
        ctx.report().explain_broken_rule("three have won".to_owned());
        if std::env::var_os("WAITS").is_some() {
            fail!(NoProgress, "a client waits");
        }
    };
    let Some(passed) = ChildTest::new().run(|| tester::test("Test", body)) else { return };
    assert!(passed.passed() && !passed.stderr.contains("won"), "{}", passed.stderr);
    let report = tempfile::NamedTempFile::new().unwrap();
    let child = ChildTest::new().env("WAITS", "1").env("LAB_REPORT", report.path());
    let failed = child.run(|| tester::test("Test", body)).unwrap();
    failed.assert_caught(&[&["\n    two have won\n    later: a client waits\n"]]);
    let line = std::fs::read_to_string(report.path()).unwrap();
    for part in [r#""kind":"no_progress""#, r#""sentence":"two have won""#] {
        assert!(line.contains(part), "{line}");
    }
}

#[test]
fn each_random_case_has_its_own_numbers_and_can_be_repeated() {
    let numbers = |seed: &str, edits: &str| {
        let play = |_: &Context| printing::to_stderr(format!("plays {} \n", labrt::rand_value(8)));
        let child =
            ChildTest::new().arg("--nocapture").env("LAB_SEED", seed).env("LAB_EDITS", edits);
        let output = child.run(|| test_random_cases("Test: random cases", 3, play))?;
        Some(Vec::from_iter(played(&output).split_whitespace().map(str::to_owned)))
    };
    let Some(mut all) = numbers("1", "") else { return };
    assert_eq!(numbers("1", "case:2").unwrap(), all[2..]);
    all.extend(numbers("2", "").unwrap());
    assert_eq!(std::collections::BTreeSet::from_iter(&all).len(), 6, "{all:?}");
}
