//! Redacts a grading result, so that its student learns nothing about the hidden tests.
//!
//! Student code can copy what a hidden test does into any message, so only numbers are kept.

use std::collections::BTreeMap;

use toolbox::runner::results::Tally;

use super::results::{Fault, Grade, Row, TestGrade};

/// Returns a result without any text that comes from a hidden test.
pub(super) fn redact(row: Row<'_>) -> Result<Grade, Fault> {
    let grade = row.map_err(|fault| match fault {
        // Its reason may be a message of a hidden test.
        Fault::Machine(_) => Fault::Machine("the grader has failed: ask your instructor".into()),
        Fault::Pending | Fault::Packing(_) => fault.clone(),
    })?;
    let mut tests = grade.tests.clone();
    let hidden = tests.iter_mut().filter(|test| test.hidden);
    hidden.zip(1..).for_each(|(test, number)| *test = redact_test(test, number));
    let are_mixed = grade.hidden_problems.is_none() && tests.iter().any(|test| test.hidden);
    Ok(Grade {
        name: grade.name.clone(),
        digest: grade.digest.clone(),
        notes: grade.notes.clone(),
        doubts: grade.doubts.clone(),
        problems: if are_mixed { headlines(&grade.problems) } else { grade.problems.clone() },
        hidden_problems: grade.hidden_problems.as_ref().map(headlines),
        tests,
        ..*grade
    })
}

fn redact_test(test: &TestGrade, number: usize) -> TestGrade {
    let tally = Tally {
        package: test.tally.package.clone(),
        test: format!("hidden test {number}"),
        runs: test.tally.runs,
        failed: test.tally.failed,
        ..Tally::default()
    };
    let part = test.part.clone();
    TestGrade { part, notes: Vec::new(), diagnosis: None, suspect_static: None, tally, ..*test }
}

/// Keeps the first line of each problem, which the grader has written.
fn headlines(problems: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    problems.iter().map(|(lab, text)| (lab.clone(), first_line(text).to_owned())).collect()
}

pub(super) fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default().trim_end_matches(':')
}
