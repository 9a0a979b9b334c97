//! Looks up the points of each test, in `course.toml` or in an instructor's table.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use catalog::course::{Entry, Lab, Part, leaf, split};
use catalog::edition::Edition;
use toolbox::files::error_context;
use toolbox::runner::workspace::Test;

/// The points of each test.
#[derive(Debug)]
pub(super) enum Points {
    /// The points of `course.toml`.
    Course,
    /// The name of an instructor's file, and for each lab its rows: tests or parts.
    Custom(String, Vec<(&'static Lab, BTreeMap<String, f64>)>),
}

impl Points {
    /// Reads the instructor's table, if there is one.
    pub(super) fn read(path: Option<&Path>, edition: &Edition) -> Result<Self> {
        let Some(path) = path else { return Ok(Points::Course) };
        let text = cli::read_to_string(path).with_context(|| error_context("read", path))?;
        Self::parse(&text, &printing::escaped_name(path), edition)
    }

    fn parse(text: &str, name: &str, edition: &Edition) -> Result<Self> {
        let tables: BTreeMap<String, BTreeMap<String, f64>> = toml_edit::de::from_str(text)
            .map_err(|error| {
                let line = error.span().map_or(1, |span| text[..span.start].lines().count().max(1));
                let message = error.message().lines().next().unwrap_or_default();
                anyhow!("{name}, line {line}: {message}")
            })?;
        let mut labs = Vec::new();
        for (lab, mut rows) in tables {
            if let Some((row, points)) =
                rows.iter().find(|(_, points)| !(0.0..1e6).contains(*points))
            {
                bail!("{name}: {lab} {row} = {points} is not a number of points");
            }
            // A table may have the labs of all years, so our packages come before the aliases.
            let known = Lab::of(&lab).or(edition.lab(&lab).ok());
            let known = known.with_context(|| format!("{name}: there is no lab `{lab}`"))?;
            for (old, new) in record::replaced::tests(known.package) {
                let [old, new] = [old, new].map(leaf);
                if let Some(points) = rows.remove(old) {
                    printing::error_line!(
                        "warning: {name}: in {lab}, {new} has replaced {old}, and gets its points"
                    );
                    *rows.entry(new.to_owned()).or_default() += points;
                }
            }
            labs.push((known, rows));
        }
        Ok(Points::Custom(name.to_owned(), labs))
    }

    /// Returns an error if a row of the instructor's table matches no test. Checks only the labs
    /// that occur in `tests`, which must have all their tests.
    pub(super) fn check(&self, edition: &Edition, tests: &[Test]) -> Result<()> {
        let Points::Custom(file, labs) = self else { return Ok(()) };
        for (lab, rows) in labs {
            let lab_tests: Vec<_> =
                tests.iter().filter(|test| test.package == lab.package).collect();
            let is_known = |row: &str| {
                lab.part_words().any(|word| word == row)
                    || lab_tests
                        .iter()
                        .any(|test| lookup_keys(edition, lab, test).iter().any(|is| is == row))
            };
            if let Some(row) = rows.keys().find(|row| !lab_tests.is_empty() && !is_known(row)) {
                let (lab, year) = (lab.package, edition.year);
                bail!("{file}: {lab} has no test or part `{row}` in {year}");
            }
        }
        Ok(())
    }

    /// Returns the points of a test. Tests without a row in the table have none.
    pub(super) fn for_test(&self, edition: &Edition, test: &Test) -> f64 {
        let points = match self {
            Points::Course => {
                let hidden = part_of(edition, test).filter(|_| is_hidden(test));
                let hidden = hidden.map(|part| (part, &Entry { name: "", has_credit: true }));
                let entry = hidden.or_else(|| edition.entry_of(&test.package, &test.path));
                entry.map(|(part, test)| part.points(test))
            }
            Points::Custom(_, labs) => {
                let mut tables = labs.iter().filter(|(lab, _)| lab.package == test.package);
                tables.find_map(|(lab, rows)| {
                    lookup_keys(edition, lab, test).iter().find_map(|row| rows.get(row).copied())
                })
            }
        };
        points.unwrap_or(0.0)
    }
}

/// Returns whether a test is withheld from students.
pub(super) fn is_hidden(test: &Test) -> bool {
    test.path.starts_with(handout::class::HIDDEN_MODULE)
}

/// Returns the part whose tag is the suffix of the test's name.
pub(super) fn part_of<'a>(edition: &'a Edition, test: &Test) -> Option<&'a Part> {
    edition.parts_of(Lab::of(&test.package)?).find(|part| part.filter() == test.name_suffix())
}

/// Returns the rows of a table that are about a test, the most exact first. A row has the
/// test's or the part's name in this repository or in the year of the course.
fn lookup_keys(edition: &Edition, lab: &Lab, test: &Test) -> Vec<String> {
    let (name, last) = (test.name().to_owned(), test.name_suffix().to_owned());
    let Some((part, entry)) = edition.entry_of(lab.package, &test.path) else {
        // If the year has another form of the test, the names of other years mean that form.
        let is_it = |entry: &&Entry| edition.is_called(lab, entry, &test.path);
        let mut year_tests = edition.parts_of(lab).flat_map(|part| &part.tests);
        let ours = lab.tests().find(is_it).map(|entry| split(entry.name));
        let ours = ours.filter(|(first, _)| year_tests.all(|test| split(test.name).0 != *first));
        let names = ours.into_iter().flat_map(|(first, word)| {
            let tags =
                edition.parts_of(lab).filter(move |part| part.word == word).map(Part::filter);
            tags.chain([word]).map(move |last| format!("{first}_{last}"))
        });
        let word = part_of(edition, test).filter(|_| is_hidden(test)).map(|part| part.word.into());
        return names.chain([name, last]).chain(word).collect();
    };
    let (first, variant) = split(entry.name);
    let names = [name, leaf(entry.name).to_owned(), format!("{first}_{}", part.word), last];
    // If a year has divided a part, the tag of one piece stands for the other too.
    let pieces = edition.parts_of(lab).filter(|piece| piece.word == part.word);
    let words = [part.tag, variant, part.word].into_iter().chain(pieces.map(|piece| piece.tag));
    names.into_iter().chain(words.map(str::to_owned)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the points of tests such as `raft a::b_2A` in a year.
    fn points<const N: usize>(table: Option<&str>, year: u16, tests: [&str; N]) -> [f64; N] {
        let edition = Edition::of(year).unwrap();
        let points = table.map(|text| Points::parse(text, "p.toml", edition).unwrap());
        let points = points.unwrap_or(Points::Course);
        tests.map(|test| {
            let (package, path) = test.split_once(' ').unwrap();
            points.for_test(edition, &Test::new(package, path))
        })
    }

    #[test]
    fn names_of_the_repository_apply_to_all_years() {
        let table = Some("[raft]\n2A = 4\nre_election_2A = 7.5\nfigure_8_2C = 9\n");
        let tests = ["raft initial_election_2A", "raft re_election_2A", "raft persist_1_2C"];
        assert_eq!(points(table, 2023, tests), [4.0, 7.5, 0.0]);
        let tests = ["raft initial_election_3A", "raft figure_8_3C", "raft figure_8_OTHER"];
        assert_eq!(points(table, 2026, tests), [4.0, 9.0, 0.0]);
        for table in ["[shardkv]\n4B = 5", "[shardkv]\n5B = 5"] {
            assert_eq!(points(Some(table), 2024, ["shardkv static_shards_5A"]), [5.0]);
        }
        assert_eq!(points(Some("[raft1]\n2025 = 3"), 2026, ["raft figure_8_3C"]), [3.0]);
        let table = Some("[raft]\n2B = 1\nleader_failure_2B = 2");
        let tests = ["raft follower_failure_OTHER", "raft leader_failure_OTHER"];
        assert_eq!(points(table, 2020, tests), [0.0, 2.0]);
    }

    #[test]
    fn only_the_tests_of_the_year_that_had_credit_give_points() {
        let tests = ["raft figure_8_3C", "raft figure_8_OTHER", "mapreduce crash_worker_MR"];
        assert_eq!(points(None, 2026, tests), [5.0, 0.0, 40.0]);
        let tests = ["shardkv concurrent_3_4B", "shardkv challenge_1_delete_4B"];
        assert_eq!(points(None, 2023, tests), [5.0, 0.0]);
        assert_eq!(points(None, 2020, tests), [0.0, 0.0]);
        assert_eq!(points(None, 2020, ["raft snapshot_basic_3B"]), [0.0]);
    }

    #[test]
    fn a_successor_gets_the_points_of_a_replaced_test() {
        let table = "raft.catching_up_X = 5\nshardmaster.deposed_leader_X = 2\n\
                     shardkv.deposed_leader_X = 3";
        let tests = [
            "raft sweep_snapshots_X",
            "shardctrler sweep_new_leader_X",
            "shardkv deposed_leader_X",
        ];
        assert_eq!(points(Some(table), 2020, tests), [5.0, 2.0, 3.0]);
    }

    #[test]
    fn errors_name_the_row() {
        let edition = Edition::of(2023).unwrap();
        let parse = |text: &str| Points::parse(text, "p.toml", edition);
        let error = |text: &str| parse(text).unwrap_err().to_string();
        assert_eq!(error("[rafft]\n2A = 1"), "p.toml: there is no lab `rafft`");
        assert_eq!(error("[raft]\n2A = -1"), "p.toml: raft 2A = -1 is not a number of points");
        assert!(error("[raft]\n2A = 1\n2B = \"x\"").starts_with("p.toml, line 3: "));
        let tests = [Test::new("raft", "election::re_election_2A")];
        let points = parse("[raft]\n2A = 1\nfigure_9_2C = 1\n[kvraft]\n3A = 1").unwrap();
        assert_eq!(
            points.check(edition, &tests).unwrap_err().to_string(),
            "p.toml: raft has no test or part `figure_9_2C` in 2023"
        );
    }
}
