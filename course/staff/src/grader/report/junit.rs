//! Formats the grades as JUnit XML.

use toolbox::runner::junit::{self, Suite};
use toolbox::runner::results::Tally;

use super::score_reason;
use crate::grader::results::Results;

/// Returns the results as JUnit XML, with a suite for each submission.
pub(crate) fn to_junit(results: &Results) -> String {
    let not_graded = Tally { test: "not graded".to_owned(), ..Tally::default() };
    let mut suites = Vec::new();
    for (name, row) in results.rows() {
        let mut cases = Vec::new();
        match row {
            Ok(grade) => {
                for test in &grade.tests {
                    let reason = (test.tally.runs == 0).then(|| score_reason(grade, test));
                    cases.push((&test.tally, reason));
                }
            }
            Err(fault) => cases.push((&not_graded, Some(fault.to_string()))),
        }
        let seconds = row.map_or(0.0, |grade| grade.wall_s);
        suites.push(Suite { name, seconds, properties: vec![("kit", results.kit.clone())], cases });
    }
    junit::suites_to_xml("lab grade", &suites)
}
