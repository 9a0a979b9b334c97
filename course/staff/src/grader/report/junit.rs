//! Formats the grades as JUnit XML.

use toolbox::runner::junit;
use toolbox::runner::results::Tally;

use super::score_reason;
use crate::grader::results::{Results, Row, TestGrade};

/// Returns the results as JUnit XML, with a suite for each submission.
pub(super) fn to_junit(results: &Results) -> String {
    let suite = |(name, row): (&str, Row<'_>)| {
        let mut suite = match row {
            Ok(grade) => {
                let case = |test: &TestGrade| match test.tally.runs {
                    0 => junit::not_run_case(&test.tally, &score_reason(grade, test)),
                    _ => junit::test_case(&test.tally),
                };
                junit::suite(name, grade.wall_s, grade.tests.iter().map(case))
            }
            Err(fault) => {
                let tally = Tally { test: "not graded".to_owned(), ..Tally::default() };
                junit::suite(
                    name,
                    0.0,
                    [junit::not_run_case(&tally, &fault.to_string())].into_iter(),
                )
            }
        };
        suite.add_property(("kit", &*results.kit));
        suite
    };
    junit::suites_to_xml("lab grade", results.rows().into_iter().map(suite).collect())
}
