//! The table of points.

use std::collections::BTreeMap;
use std::path::Path;

use crate::dstest::workspace::Test;
use handout::course;
use handout::edition::{Edition, is_lab};
use handout::failed;

/// The table that applies if the instructor has no other.
const DEFAULT: &str = include_str!("../../points.toml");

/// The points of each test: for each lab, the names of tests or parts.
#[derive(Debug)]
pub(super) struct Points {
    labs: BTreeMap<String, BTreeMap<String, f64>>,
    /// The name of the instructor's file, for error messages.
    file: Option<String>,
}

impl Points {
    /// Reads the instructor's table, or the default.
    pub(super) fn read(path: Option<&Path>) -> Result<Self, String> {
        let Some(path) = path else { return Self::parse(DEFAULT, None) };
        let text = std::fs::read_to_string(path).map_err(|error| failed("read", path, &error))?;
        Self::parse(&text, Some(printing::escaped_name(path).into_owned()))
    }

    fn parse(text: &str, file: Option<String>) -> Result<Self, String> {
        let name = file.as_deref().unwrap_or("scripts/points.toml");
        let labs: BTreeMap<String, BTreeMap<String, f64>> =
            toml::from_str(text).map_err(|error| {
                let line = error.span().map_or(1, |span| text[..span.start].lines().count().max(1));
                let message = error.message().lines().next().unwrap_or_default();
                format!("{name}, line {line}: {message}")
            })?;
        for (lab, rows) in &labs {
            if !is_lab(lab) {
                return Err(format!("{name}: there is no lab `{lab}`"));
            }
            if let Some((row, points)) =
                rows.iter().find(|(_, points)| !(0.0..1e6).contains(*points))
            {
                return Err(format!("{name}: {lab} {row} = {points} is not a number of points"));
            }
        }
        Ok(Points { labs, file })
    }

    /// Returns an error if the instructor's table has a name that selects no test. `tests`
    /// are all tests of some labs. Ignores the other labs.
    pub(super) fn check(&self, edition: Edition, tests: &[Test]) -> Result<(), String> {
        let Some(file) = &self.file else { return Ok(()) };
        for (lab, rows) in &self.labs {
            let of_lab: Vec<&Test> = tests.iter().filter(|test| test.package == *lab).collect();
            let is_known = |row: &str| of_lab.iter().any(|test| selects(row, edition, test));
            if let Some(row) = rows.keys().find(|row| !of_lab.is_empty() && !is_known(row)) {
                let year = edition.year;
                return Err(format!("{file}: {lab} has no test or part `{row}` in {year}"));
            }
        }
        Ok(())
    }

    /// Returns the points of a test. Tests without a row in the table have none.
    pub(super) fn of(&self, edition: Edition, test: &Test) -> f64 {
        let rows = self.labs.get(&test.package).into_iter().flatten();
        let of_test = rows.filter(|(row, _)| selects(row, edition, test));
        // The longest name is that of the test.
        of_test.max_by_key(|(row, _)| row.len()).map_or(0.0, |(_, points)| *points)
    }
}

/// Returns whether a row of the table is about a test. The row has the test's or the
/// part's name in this repository or in the year of the course.
fn selects(row: &str, edition: Edition, test: &Test) -> bool {
    let renamed = edition.rename(&test.package, row);
    let is_of_part = |part: &course::Part| {
        let is_named = part.word == row || part.tag(edition.year) == Some(row);
        is_named && part.has_test(test.last_word(), edition.year)
    };
    [row, &renamed].iter().any(|name| [test.name(), test.last_word()].contains(name))
        || course::parts(&test.package).any(is_of_part)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edition(year: u16) -> Edition {
        Edition::of(year).unwrap()
    }

    #[test]
    fn names_of_the_repository_apply_to_all_years() {
        let points = Points::parse("[raft]\n2A = 4\nre_election_2A = 7.5\n", None).unwrap();
        for (year, tag) in [(2023, "2A"), (2024, "3A")] {
            let of = |name: &str| points.of(edition(year), &Test::new("raft", name));
            assert_eq!(of(&format!("election::initial_election_{tag}")), 4.0);
            assert_eq!(of(&format!("election::re_election_{tag}")), 7.5);
            assert_eq!(of("persistence::figure_8_9C"), 0.0);
        }
        let points = Points::parse("[shardkv]\n4B = 5\n", None).unwrap();
        let moved = Test::new("shardkv", "course::static_shards_5A");
        assert_eq!(points.of(edition(2024), &moved), 5.0, "this test was in another part");
    }

    #[test]
    fn every_lab_has_points() {
        let points = Points::read(None).unwrap();
        for part in &course::PARTS {
            let test = Test::new(part.package, &format!("a::b_{}", part.word));
            let year = (2013..=2026).find(|year| part.tag(*year) == Some(part.word));
            let points = points.of(edition(year.unwrap_or(course::USUAL_YEAR)), &test);
            assert!(points > 0.0, "{part:?}");
        }
    }

    #[test]
    fn errors_name_the_row() {
        let parse = |text: &str| Points::parse(text, Some("p.toml".to_owned()));
        let error = |text: &str| parse(text).unwrap_err();
        assert_eq!(error("[rafft]\n2A = 1"), "p.toml: there is no lab `rafft`");
        assert_eq!(error("[raft]\n2A = -1"), "p.toml: raft 2A = -1 is not a number of points");
        assert!(error("[raft]\n2A = 1\n2B = \"x\"").starts_with("p.toml, line 3: "));
        let tests = [Test::new("raft", "election::re_election_2A")];
        let points = parse("[raft]\n2A = 1\nfigure_9_2C = 1\n[kvraft]\n3A = 1").unwrap();
        assert_eq!(
            points.check(edition(2023), &tests).unwrap_err(),
            "p.toml: raft has no test or part `figure_9_2C` in 2023"
        );
    }
}
