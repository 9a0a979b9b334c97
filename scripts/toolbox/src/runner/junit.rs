//! Writes the results as JUnit XML, which CI systems read. Each test is one case.

use std::time::Duration;

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};

use super::results::{FailureRecord, Results, Tally, describe_undecided};

pub fn to_xml(results: &Results) -> String {
    let ran = results.tests.iter().filter(|tally| tally.runs > 0);
    suites_to_xml("dstest", vec![suite("dstest", results.wall_s, ran.map(test_case))])
}

pub fn suites_to_xml(name: &str, suites: Vec<TestSuite>) -> String {
    let mut report = Report::new(name);
    report.set_time(suites.iter().filter_map(|suite| suite.time).sum()).add_test_suites(suites);
    report.to_string().expect("text and numbers become XML")
}

/// Returns a suite that took this many seconds.
pub fn suite(name: &str, seconds: f64, cases: impl Iterator<Item = TestCase>) -> TestSuite {
    let mut suite = TestSuite::new(escape(name));
    suite.set_time(Duration::from_secs_f64(seconds)).add_test_cases(cases);
    suite
}

pub fn test_case(tally: &Tally) -> TestCase {
    if tally.failed == 0 {
        return case_with_status(tally, TestCaseStatus::success());
    }
    let first = tally.failures.iter().min_by_key(|failed| failed.seed);
    let headline = first.map(FailureRecord::headline).unwrap_or_default();
    let mut status =
        failure_status(&format!("{} of {} runs failed: {headline}", tally.failed, tally.runs));
    let describe = |FailureRecord { seed, message, replay, .. }: &FailureRecord| {
        format!("seed {seed:#x}: {message}\n    {replay}\n")
    };
    status.set_description(escape(&tally.failures.iter().map(describe).collect::<String>()));
    case_with_status(tally, status)
}

/// Returns the case of a test that fails because it could not run.
pub fn not_run_case(tally: &Tally, reason: &str) -> TestCase {
    case_with_status(tally, failure_status(reason))
}

fn failure_status(message: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
    status.set_message(escape(message));
    status
}

fn case_with_status(tally: &Tally, status: TestCaseStatus) -> TestCase {
    let mut case = TestCase::new(escape(&tally.test), status);
    case.set_classname(escape(&tally.package));
    case.set_time(Duration::from_secs_f64(tally.processes.real_s));
    if let Some(note) = describe_undecided([tally]) {
        case.add_property(("unknown", &*tally.unknown.to_string())).set_system_out(note);
    }
    if tally.warned_runs() > 0 {
        case.add_property(("warnings", &*tally.warned_runs().to_string()));
    }
    case
}

/// Replaces the characters that XML forbids. `quick_junit` would drop control characters, and keep
/// U+FFFE and U+FFFF.
fn escape(text: &str) -> String {
    printing::escaped_lines(text).replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runner::workspace::Test;
    use crate::runner::{Clock, Failure, Run};

    #[test]
    fn each_test_that_ran_has_a_case() {
        let tests = ["a::x_2A", "a::y_2A", "a::z_2A"].map(|path| Test::new("raft", path));
        let mut results = Results::new(Clock::Virtual, &tests);
        let passed = Run { seed: 1, seconds: Some(0.5), metrics: None, failure: None };
        results.tests[0].add_run(&passed);
        let failure = Failure {
            finding: Default::default(),
            message: "1 < 2 \u{1b}[0m\u{ffff}".to_owned(),
            place: None,
        };
        let failed = Run { seed: 42, failure: Some(failure), ..passed };
        results.tests[1].add_run(&failed);
        results.tests[1].add_failure(FailureRecord::new(failed, "again".to_owned()));
        let xml = to_xml(&results);
        let lines: Vec<&str> = xml.lines().map(str::trim).collect();
        let counts = r#"name="dstest" tests="2" skipped="0""#;
        let message = "1 &lt; 2 \\x1b[0m\u{fffd}";
        let expected = [
            r#"<?xml version="1.0" encoding="UTF-8"?>"#,
            &format!(r#"<testsuites {counts} failures="1" errors="0" time="0.000">"#),
            &format!(r#"<testsuite {counts} errors="0" failures="1" time="0.000">"#),
            r#"<testcase name="a::x_2A" classname="raft" time="0.000"/>"#,
            r#"<testcase name="a::y_2A" classname="raft" time="0.000">"#,
            &format!(r#"<failure message="1 of 1 runs failed: {message}">seed 0x2a: {message}"#),
            "again",
            "</failure>",
            "</testcase>",
            "</testsuite>",
            "</testsuites>",
        ];
        assert_eq!(lines, expected);
    }
}
