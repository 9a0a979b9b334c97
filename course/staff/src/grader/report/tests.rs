//! Tests the formats of the grades.

use std::collections::BTreeMap;
use std::time::Duration;

use handout::checkout;
use toolbox::runner::results::FailureRecord;
use toolbox::runner::{Failure, Run};

use super::*;
use crate::grader::outputs::report_file_name;
use crate::grader::results::Fault;
use crate::grader::{csv_report, doubts, session};

/// A submission with a test that passed, one that failed, and one that did not compile.
pub(in crate::grader) fn sample_grade() -> Grade {
    let test = |package: &str, name: &str, points, runs| {
        let part = format!("{package} {}", &name[2..]);
        let (package, test) = (package.to_owned(), format!("a::{name}"));
        let tally = Tally { package, test, runs, ..Tally::default() };
        TestGrade { points, of: 4.0, part, tally, ..TestGrade::default() }
    };
    let mut tests = vec![
        test("raft", "x_2A", 4.0, 10),
        test("raft", "y_2A", 0.0, 0),
        test("kvraft", "z_3A", 0.0, 0),
    ];
    let failure = Failure {
        finding: Default::default(),
        message: "<no> leader".into(),
        place: Some("a.rs:1".into()),
    };
    let run = Run { seed: 3, seconds: None, metrics: None, failure: Some(failure) };
    tests[1].tally.add_run(&run);
    tests[1].tally.add_failure(FailureRecord::new(run, "LAB_SEED=0x3 cargo test".into()));
    let problems =
        BTreeMap::from([("kvraft".into(), "kvraft does not compile:\nerror: <x>".into())]);
    Grade::new("alice & bob", Duration::from_secs(2), problems, tests)
}

fn class_results(grade: Grade) -> Results {
    let not_graded = BTreeMap::from([("<b>".into(), Fault::Packing("it is <empty>".into()))]);
    Results { kit: "abc123".into(), submissions: vec![grade], not_graded, ..Results::default() }
}

#[test]
fn a_student_gets_the_diagnosis_and_the_command() {
    let mut results = class_results(sample_grade());
    results.submissions[0].tests[1].diagnosis = Some("S1 holds the lock".into());
    let report = |results: &Results| student_report("a", Ok(&results.submissions[0]), results);
    for part in ["== y_2A\n", "    LAB_SEED=0x3 cargo test\n", "S1 holds the lock", "kit abc123"] {
        assert!(report(&results).contains(part), "{part}");
    }
    results.submissions[0].tests[1].hidden = true;
    assert!(!report(&results).contains("S1 holds"));
}

#[test]
fn a_static_and_a_replay_that_needs_linux_are_named() {
    let mut tests = sample_grade().tests;
    assert_eq!(session::doubts(&tests, false), []);
    assert!(!failure_details(&tests[1]).contains("Linux"));
    let finding = tests[1].tally.failures[0].finding.get_or_insert_default();
    finding.shared_static = Some("IDS (a.rs:1)".to_owned());
    finding.needs_linux = true;
    let [doubt] = &session::doubts(&tests, false)[..] else { panic!("there is one doubt") };
    assert!(doubt.reason.ends_with("share the static IDS (a.rs:1)"));
    assert!(failure_details(&tests[1]).contains("replays only on Linux"));
}

#[test]
fn missing_runs_and_a_busy_machine_are_doubts() {
    let kinds = |test, is_stopped| {
        Vec::from_iter(session::doubts(&[test], is_stopped).iter().map(|doubt| doubt.kind))
    };
    assert_eq!(kinds(TestGrade::default(), true), [doubts::Kind::TimeLimit]);
    let cut = TestGrade { is_cut_short: true, ..TestGrade::default() };
    assert_eq!(kinds(cut, false), [doubts::Kind::TimeLimit]);
    let disturbed = TestGrade { failed_under_load: true, ..TestGrade::default() };
    assert_eq!(kinds(disturbed, false), [doubts::Kind::Load]);
}

#[test]
fn text_says_why_points_are_missing() {
    let expected = "    \
        4/4  raft    x_2A  10 of 10 runs passed\n    \
        0/4  raft    y_2A  seed 0x3: <no> leader (at a.rs:1)\n    \
        0/4  kvraft  z_3A  kvraft does not compile\n\n\
        kvraft does not compile:\nerror: <x>\n\
        alice & bob: 4 of 12 points in 2 s\n";
    assert_eq!(to_text("", Ok(&sample_grade()), false), expected);
    let line = "alice & bob: 4 of 12 points in 2 s; kvraft does not compile\n";
    assert_eq!(to_text("", Ok(&sample_grade()), true), line);
    let failed = sample_grade().tests[1..2].to_vec();
    let zero = Grade::new("cy", Duration::ZERO, BTreeMap::new(), failed);
    let line = "cy: 0 of 4 points in 0 s; y_2A: seed 0x3: <no> leader (at a.rs:1)\n";
    assert_eq!(to_text("", Ok(&zero), true), line);
}

#[test]
fn junit_has_a_suite_for_each_submission() {
    let xml = to_junit(&class_results(sample_grade()));
    let suite = r#"name="alice &amp; bob" tests="3" skipped="0" errors="0" failures="2""#;
    assert!(xml.contains(suite), "{xml}");
    assert!(xml.contains("<failure message=\"1 of 1 runs failed: &lt;no&gt; leader (at a.rs:1)"));
    assert!(xml.contains("<failure message=\"kvraft does not compile\"/>"));
    assert_eq!(xml.matches("<testcase ").count(), xml.matches("</testcase>").count() + 1);
}

#[test]
fn every_report_names_undecided_checks() {
    let mut tests = sample_grade().tests;
    tests[0].tally.unknown = 2;
    let grade = Grade::new("alice", Duration::ZERO, BTreeMap::new(), tests);
    let row = "10 of 10 runs passed; 2 checks could not be decided\n";
    let summary = "alice: 4 of 12 points in 0 s; 2 checks could not be decided\n";
    assert!(to_text("", Ok(&grade), false).contains(row));
    assert_eq!(to_text("", Ok(&grade), true), summary);
    assert_eq!(serde_json::to_value(&grade).unwrap()["unknown"], 2);
    let grades = class_results(grade);
    assert!(to_junit(&grades).contains("<system-out>2 checks could not be decided"));
    let page = to_html(&grades);
    for part in ["alice</a><td>4<td>12<td>2\n", "<tr class=\"undecided\"><td>raft x_2A", row] {
        assert!(page.contains(part), "{part:?} is missing in {page}");
    }
}

#[test]
fn every_table_marks_a_forged_result() {
    let mut grade = sample_grade();
    grade.tests[1].is_forged = true;
    let line = "alice & bob: 4 of 12 points in 2 s; FORGED results in 1 test; \
                kvraft does not compile\n";
    assert_eq!(to_text("", Ok(&grade), true), line);
    let grades = class_results(grade);
    let csv = String::from_utf8(csv_report::csv(&grades)).unwrap();
    assert!(csv.contains("bob,4,12,4,0,FORGED results in 1 test; kvraft does not"), "{csv}");
    assert!(to_html(&grades).contains("bob</a> <b>FORGED results in 1 test</b><td>4"));
}

/// A submission in which every text that comes from a hidden test has the word SECRET.
pub(in crate::grader) fn grade_with_secrets() -> Grade {
    let mut grade = sample_grade();
    let problem = "rsm does not compile with the hidden tests:\nerror: SECRET";
    grade.hidden_problems = Some(BTreeMap::from([("rsm".into(), problem.into())]));
    for package in ["raft", "rsm"] {
        let mut test = TestGrade { hidden: true, ..grade.tests[1].clone() };
        test.notes = vec!["SECRET".into()];
        test.diagnosis = Some("SECRET".into());
        test.tally.package = package.into();
        test.tally.test = "hidden_SECRET::SECRET_2A".into();
        test.tally.failures[0].message = "SECRET".into();
        test.tally.failures[0].place = Some("SECRET.rs:1".into());
        test.tally.failures[0].replay = "SECRET".into();
        grade.tests.push(test);
    }
    grade
}

#[test]
fn a_student_gets_only_the_figures_of_hidden_tests() {
    let report = |row: Row<'_>| student_report("a", row, &Results::default());
    let mut grade = grade_with_secrets();
    assert!(to_text("", Ok(&grade), false).contains("error: SECRET"), "the instructor sees all");
    let own = report(Ok(&grade));
    for part in [
        "0/4  raft    hidden test 1  0 of 1 runs passed\n",
        "0/4  rsm     hidden test 2  rsm does not compile with the hidden tests\n",
        "error: <x>",
    ] {
        assert!(own.contains(part), "{part:?} is missing in {own}");
    }
    // Earlier versions had the messages of one build of all tests.
    grade.problems = grade.hidden_problems.take().unwrap();
    let fault = Fault::Machine("SECRET_2A cannot run: SECRET: Cannot allocate memory".into());
    for text in [own, report(Ok(&grade)), report(Err(&fault))] {
        assert!(!text.contains("SECRET"), "{text}");
    }
}

#[test]
fn page_escapes_the_texts_of_students() {
    let page = to_html(&class_results(sample_grade()));
    for text in ["alice &amp; bob", "&lt;no&gt; leader", "error: &lt;x&gt;", "LAB_SEED=0x3"] {
        assert!(page.contains(text), "{text}");
    }
    assert!(page.contains("&lt;b&gt;<td colspan=\"3\">not graded: it is &lt;empty&gt;"));
    assert!(!page.contains("<no>"));
}

#[test]
fn a_large_team_gets_its_report() {
    let folder = tempfile::tempdir().unwrap();
    let name = report_file_name(&format!("{}(submission_7)", "Émile/É, ".repeat(40)));
    assert!(name.starts_with("Émile_É, ") && name.ends_with("(submission_7).txt"), "{name}");
    checkout::write(&folder.path().join(name), b"", false).unwrap();
}
