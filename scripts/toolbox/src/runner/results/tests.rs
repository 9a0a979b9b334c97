//! Tests how results are grouped, merged and validated.

use std::collections::BTreeMap;

use record::{Diagnosis, FailureKind, Finding};

use super::validation::RANGE_ERROR;
use super::*;
use crate::runner::merge::RangeSet;
use crate::runner::{Failure, Run};

fn tally(test: &str, failures: &[(u64, &str)]) -> Tally {
    let mut tally = Tally { package: "raft".to_owned(), test: test.to_owned(), ..Tally::default() };
    for &(seed, message) in failures {
        let failure = Failure {
            finding: Default::default(),
            message: message.to_owned(),
            place: Some("a.rs:1".to_owned()),
        };
        let run = Run { seed, seconds: Some(1.0), metrics: None, failure: Some(failure) };
        tally.add_run(&run);
        tally.add_failure(FailureRecord::new(run, "replay".to_owned()));
    }
    tally
}

fn results(tests: Vec<Tally>) -> Results {
    Results { tests, ..Results::new(Clock::Virtual, &[]) }
}

#[test]
fn failures_that_differ_only_in_numbers_are_grouped() {
    let results = results(vec![
        tally("a::x_2A", &[(9, "server 10 and Some(2) differ"), (4, "no leader")]),
        tally("a::y_2A", &[(7, "server 1 and None differ")]),
    ]);
    let groups = results.failure_groups();
    assert_eq!(groups.iter().map(|group| group.count).collect::<Vec<_>>(), [2, 1]);
    assert_eq!((groups[0].first.0.name(), groups[0].first.1.seed), ("y_2A", 7));
    assert_eq!(groups[0].tests, BTreeMap::from([("x_2A".into(), 1), ("y_2A".into(), 1)]));
}

#[test]
fn stuck_clients_are_grouped_whatever_their_operations() {
    let mut test = tally("a::x_3A", &[(1, "too long"), (2, "too long")]);
    for (failure, sentence) in test.failures.iter_mut().zip(["get waits", "put waits"]) {
        let finding = failure.finding.insert(Finding::new(FailureKind::TimeLimit));
        finding.diagnosis.insert(Diagnosis::default()).sentence = sentence.into();
        assert_eq!(failure.headline(), sentence);
        assert_eq!(failure.signature(), ("too long".into(), vec!["a.rs:1".into()]));
    }
}

#[test]
fn panics_are_grouped_by_their_source_line() {
    let mut test = tally("a::x_2A", &[(1, "gap: [a]"), (2, "gap: [b, c]"), (3, "gap: [a]")]);
    for (failure, place) in test.failures.iter_mut().zip(["a.rs:1", "a.rs:1", "a.rs:2"]) {
        failure.finding = Some(Finding::new(FailureKind::Panic));
        failure.place = Some(place.to_owned());
    }
    // Stored results may have the sentence too.
    test.failures[1].counted_as = Some(("gap: [a]".to_owned(), vec!["a.rs:1".to_owned()]));
    let results = results(vec![test]);
    let groups = results.failure_groups();
    assert_eq!(
        Vec::from_iter(groups.iter().map(|it| (it.count, it.first.1.seed))),
        [(2, 1), (1, 3)]
    );
}

#[test]
fn files_are_merged() {
    let one = results(vec![tally("a::x_2A", &[(u64::MAX, "no leader")])]);
    let mut joined = Results::parse(&one.to_json()).unwrap();
    assert_eq!(joined.tests[0].failures[0].seed, u64::MAX);
    assert_eq!(joined.merge(one).unwrap(), 1);
    assert_eq!(joined.merge(results(vec![tally("a::x_2A", &[(1, "a"), (2, "b")])])).unwrap(), 0);
    joined.merge(results(vec![tally("a::y_2A", &[])])).unwrap();
    assert_eq!((joined.runs(), joined.failed(), joined.tests.len()), (3, 3, 2));
    assert_eq!(joined.tests[0].time_s.count(), 3);
    let real = Results::new(Clock::Real, &[]);
    assert!(joined.merge(real).is_err());
}

/// Parses a results file with one test, after replacing `part` with `other`.
fn parse_modified(part: &str, other: &str) -> Result<Results> {
    let text = results(vec![tally("a::x_2A", &[(1, "no leader")])]).to_json();
    assert!(text.contains(part), "{text}");
    Results::parse(&text.replacen(part, other, 1))
}

#[test]
fn impossible_figures_are_rejected() {
    assert!(parse_modified("", "").is_ok());
    for (part, other, reason) in [
        ("\"runs\": 1", "\"runs\": 18446744073709551615", RANGE_ERROR),
        ("\"unknown\": 0", "\"unknown\": 9007199254740993", RANGE_ERROR),
        ("\"count\": 1", "\"count\": 18446744073709551615", RANGE_ERROR),
        ("\"unknown\": 0", r#""coverage": {"faults": {"crash": 2}}"#, RANGE_ERROR),
        ("\"mean\": 1.0", "\"mean\": 1e300", RANGE_ERROR),
        ("1.0,\n        \"std\": 0.0", "1.0, \"std\": 1e300", RANGE_ERROR),
        ("\"real_s\": 0.0", "\"real_s\": -1.0", RANGE_ERROR),
        ("\"failed\": 1", "\"failed\": 3", "impossible: 1 runs, 3 failed, 1 failures listed"),
        ("\"failed\": 1", "\"failed\": 0", "impossible: 1 runs, 0 failed, 1 failures listed"),
    ] {
        let error = format!("{:#}", parse_modified(part, other).expect_err(other));
        assert_eq!(error, format!("test \"a::x_2A\": {reason}"), "{other}");
    }
    assert_eq!(
        parse_modified("\"wall_s\": 0.0", "\"wall_s\": 1e300").unwrap_err().to_string(),
        RANGE_ERROR
    );
}

#[test]
fn merge_rejects_sums_that_are_too_large() {
    let largest = || {
        let mut file = parse_modified("\"runs\": 1", "\"runs\": 9007199254740992").unwrap();
        file.tests[0].failures.clear();
        file
    };
    let mut other = largest();
    (other.tests[0].seeds, other.tests[0].processes.real_s) = (RangeSet::default(), 1.0);
    let error = format!("{:#}", largest().merge(other).unwrap_err());
    assert_eq!(error, format!("test \"a::x_2A\": {RANGE_ERROR}"));
    let mut other = largest();
    other.tests[0].test = "a::y_2A".to_owned();
    assert_eq!(largest().merge(other).unwrap_err().to_string(), RANGE_ERROR);
}

#[test]
fn a_file_of_another_format_is_rejected() {
    let text = results(Vec::new()).to_json().replace("\"format\": 1", "\"format\": 9");
    assert_eq!(Results::parse(&text).unwrap_err().to_string(), "the file has format 9, not 1");
    assert!(Results::parse("nothing").is_err());
}
