//! The grading scheme: selects the tests and seeds, and converts the runs into points.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context, Error, Result, bail};
use catalog::course::Lab;
use catalog::edition::Edition;
use catalog::sources;
use handout::class::HIDDEN;
use handout::contents::Handout;
use sha2::{Digest, Sha256};
use toolbox::files::error_context;
use toolbox::runner::names::{self, Years};
use toolbox::runner::results::Tally;
use toolbox::runner::workspace::Test;

use super::points::{self, Points};
use super::results::TestGrade;
use crate::grader::options::Rubric;

/// The number of seeds without `--seeds`, and the number with `--fair`.
const DEFAULT_SEED_COUNTS: [u64; 2] = [10, 50];

/// A test is abandoned if this many runs fail before any passes, because hangs are slow.
const MAX_INITIAL_FAILURES: u64 = 5;

/// The grading options, with the files that they name.
#[derive(Debug)]
pub(super) struct Scheme<'a> {
    rules: &'a Rubric,
    pub(super) edition: &'static Edition,
    points: Points,
    secret: Option<String>,
    pub(super) seeds: u64,
    pub(super) by_rate: bool,
}

/// A test that gives points.
#[derive(Clone, Debug)]
pub(super) struct PlannedTest {
    pub(super) test: Test,
    pub(super) points: f64,
    /// The number of runs in virtual time.
    pub(super) seeds: u64,
    pub(super) real_runs: u64,
    /// Whether `--fair` has added it. Such a test is too long for real time.
    pub(super) is_added: bool,
}

impl<'a> Scheme<'a> {
    /// Returns whether the real-time runs of a test start each server as a process. Raft's public
    /// tests always do, because threads would let its state survive a crash in a static. A hidden
    /// test may need threads. In the other labs, a static that numbers the clerks is harmless.
    pub(super) fn has_processes(&self, test: &Test) -> bool {
        Lab::of(&test.package).is_some_and(|lab| lab.has_processes)
            && (self.rules.processes || test.package == "raft" && !points::is_hidden(test))
    }

    /// Returns whether a test may get further runs with processes, because the code has a static.
    pub(super) fn checks_statics(&self, PlannedTest { test, is_added, .. }: &PlannedTest) -> bool {
        Lab::of(&test.package).is_some_and(|lab| lab.has_processes)
            && self.rules.real != Some(0)
            && !points::is_hidden(test)
            && !is_added
    }

    /// Returns whether the instructor has chosen the year.
    pub(super) fn has_explicit_year(&self) -> bool {
        self.rules.year.is_some()
    }

    /// Reads the instructor's files.
    pub(super) fn new(rules: &'a Rubric, year: u16) -> Result<Self> {
        let edition = Edition::of(year).map_err(Error::msg)?;
        Ok(Scheme {
            rules,
            edition,
            points: Points::read(rules.points.as_deref(), edition)?,
            secret: rules.secret.as_deref().map(read_secret).transpose()?,
            seeds: rules.seeds.unwrap_or(DEFAULT_SEED_COUNTS[usize::from(rules.fair)]),
            by_rate: rules.by_rate || rules.fair,
        })
    }

    /// Returns the workspace for grading, and the labs with tests that count. Without names of
    /// tests, these are the labs that pass `is_submitted`. Checks all names, but builds nothing.
    pub(super) fn handout(
        &self,
        kit: &Path,
        is_submitted: impl Fn(&Lab) -> bool,
    ) -> Result<(Handout, Vec<&'static Lab>)> {
        let edition = self.edition;
        let solved = edition.choose_solved(&self.rules.with_solution).map_err(Error::msg)?;
        let whole =
            Handout { edition, labs: edition.labs_and_extras().collect(), solved: Vec::new() };
        let mut tests = Vec::new();
        for item in whole.items_with_hidden_tests(kit).map_err(Error::msg)? {
            let is_test = item.path.iter().nth(1).is_some_and(|folder| folder == "tests");
            if let Some(lab) = whole.lab_at(&item.path).filter(|_| is_test) {
                let paths = sources::tests_of(&item.path, &String::from_utf8_lossy(&item.contents));
                tests.extend(paths.iter().map(|path| Test::new(lab.package, path)));
            }
        }
        let named = self.selected_tests(&tests)?;
        let mut graded = whole.labs;
        graded.retain(|lab| named.iter().any(|test| test.package == lab.package));
        graded.retain(|lab| !self.rules.tests.is_empty() || is_submitted(lab));
        let labs = edition
            .choose(&Vec::from_iter(graded.iter().map(|lab| lab.package.to_owned())))
            .map_err(Error::msg)?;
        tests.retain(|test| labs.iter().any(|lab| lab.package == test.package));
        self.points.check(edition, &tests)?;
        let lacks_part = |test: &&Test| {
            points::is_hidden(test)
                && !names::is_torture(test)
                && points::part_of(edition, test).is_none()
        };
        if let Some(test) = tests.iter().find(lacks_part) {
            let (name, year) = (test.name(), edition.year);
            bail!("{HIDDEN}: the name {name} must end in a part of {year}, or in X");
        }
        // A lab with our solution must not give points.
        graded.retain(|lab| !solved.contains(&lab.package));
        Ok((Handout { edition, labs, solved }, graded))
    }

    fn selected_tests(&self, tests: &[Test]) -> Result<Vec<Test>> {
        if self.rules.tests.is_empty() {
            return Ok(tests.to_vec());
        }
        names::select(&self.rules.tests, Years::new(Some(self.edition.year), None), tests)
    }

    /// Returns the tests that give points, in the order of the course. `tests` are those of the
    /// graded labs.
    pub(super) fn plan(&self, tests: &[Test]) -> Result<Vec<PlannedTest>> {
        let years = Years::new(Some(self.edition.year), None);
        // `handout` has checked the names. One that selects nothing here refers to a solved lab.
        let select = |name| names::select(std::slice::from_ref(name), years, tests);
        let named: Vec<Test> = self.rules.tests.iter().flat_map(select).flatten().collect();
        let is_named = |test: &Test| self.rules.tests.is_empty() || named.contains(test);
        let mut plan = Vec::new();
        for lab in self.edition.labs_and_extras() {
            let own = || tests.iter().filter(|test| test.package == lab.package);
            let worth = |test: &Test| self.points.for_test(self.edition, test);
            let course = || own().filter(|test| !names::is_torture(test) && worth(test) > 0.0);
            // The torture tests need all parts, also those that the year has put into a later lab.
            let is_whole =
                course().all(is_named) && self.edition.helpers.iter().all(|part| part.lab != lab);
            let is_added = |test: &Test| {
                let counts = names::is_required_torture(test) || worth(test) > 0.0;
                self.rules.fair && is_whole && names::is_torture(test) && counts
            };
            let count = own().filter(|test| is_added(test)).count().max(1) as f64;
            let each = (course().map(worth).sum::<f64>() / 2.0 / count).round().max(1.0);
            let mut chosen: Vec<_> =
                own().filter(|test| is_named(test) || is_added(test)).collect();
            chosen.sort_by_key(|test| test.name_suffix());
            let mut seen = BTreeSet::new();
            for test in chosen {
                let points = if worth(test) == 0.0 && is_added(test) { each } else { worth(test) };
                if points > 0.0 {
                    // Real time is slow, so by default only the first test of each part uses it.
                    // A hidden test does not take that run from the first public one.
                    let part = test.name_suffix();
                    let is_hidden = points::is_hidden(test);
                    let is_first = !seen.contains(&(part, false)) && seen.insert((part, is_hidden));
                    // The first one may restart no server, and then its processes prove nothing.
                    let restarts =
                        lab.package == "raft" && !is_hidden && test.name().starts_with("persist_");
                    let real_runs = self.rules.real.unwrap_or((is_first || restarts).into());
                    let real_runs = if is_added(test) { 0 } else { real_runs };
                    plan.push(PlannedTest {
                        test: test.clone(),
                        points,
                        seeds: self.seeds,
                        real_runs,
                        is_added: is_added(test),
                    });
                }
            }
        }
        if plan.is_empty() {
            bail!("the table of points gives no points for these tests");
        }
        Ok(plan)
    }

    /// Returns the seed of a test's run. The runs are numbered from 1. One seed that comes from
    /// the secret, as in a student's report, says nothing about the others.
    pub(super) fn seed(&self, test: &Test, run: u64) -> u64 {
        let Some(secret) = &self.secret else { return run };
        let hash = Sha256::digest(format!("{secret}\n{}\n{}\n{run}", test.package, test.name()));
        u64::from_be_bytes(hash[..8].try_into().expect("the hash is longer"))
    }

    /// Returns whether no further run can give a test points.
    pub(super) fn has_lost_all_points(&self, planned: &PlannedTest, tally: &Tally) -> bool {
        let Tally { runs, failed, .. } = *tally;
        let is_hopeless = failed == runs && runs >= MAX_INITIAL_FAILURES;
        failed > 0
            && (!self.by_rate || is_hopeless || 2 * failed >= planned.seeds + planned.real_runs)
    }

    /// Gives each test its points. A bug shows in few of the torture tests, so with `--fair` the
    /// worst of them counts for all.
    pub(super) fn score(&self, tests: &mut [TestGrade]) {
        let share = |test: &TestGrade| match test.tally.failed {
            _ if test.tally.runs == 0 => 0.0,
            0 => 1.0,
            // The runs with threads prove nothing then.
            _ if test.suspect_static.is_some() && test.process_runs.0 == 0 => 0.0,
            _ if self.by_rate => (1.0 - 2.0 * test.tally.failure_rate()).max(0.0),
            _ => 0.0,
        };
        for index in 0..tests.len() {
            let test = &tests[index];
            let is_grouped = self.rules.fair && test.is_torture();
            let group = tests.iter().filter(|other| is_grouped && other.part == test.part);
            let worst = group.min_by(|a, b| share(a).total_cmp(&share(b)));
            let worst = worst.filter(|worst| share(worst) < share(test));
            let name = worst.map(|is| if is.hidden { "a hidden test" } else { is.tally.name() });
            let note = name.map(|name| format!("counts as {name}"));
            let share = share(worst.unwrap_or(test));
            let test = &mut tests[index];
            // Round down, so that every failure costs something.
            test.points = if share < 1.0 {
                (test.of * share * 100.0 + 1e-6).floor() / 100.0
            } else {
                test.of
            };
            test.notes.extend(note);
        }
    }

    /// Serializes the settings that affect how runs are scored.
    pub(super) fn scoring_fingerprint(&self) -> String {
        let Rubric { fair, processes, .. } = self.rules;
        format!("{:?}", (self.edition.year, &self.secret, self.by_rate, fair, processes))
    }
}

/// Reads the secret. Editors differ in what they put around a line. It is not decoded, because a
/// secret may be random bytes.
fn read_secret(path: &Path) -> Result<String> {
    let bytes = fs::read(path).with_context(|| error_context("read", path))?;
    let text = bytes.trim_prefix("\u{feff}".as_bytes()).trim_ascii();
    if text.is_empty() {
        bail!("{} is empty: write a secret text into it", printing::escaped_name(path));
    }
    Ok(text.escape_ascii().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_scheme(rules: Rubric, check: impl FnOnce(Scheme<'_>)) {
        check(Scheme::new(&rules, 2023).unwrap());
    }

    /// The seed is the start of `printf 'abc\nraft\nx_2A\n1' | sha256sum`.
    #[test]
    fn seeds_derive_from_the_secret_and_the_name() {
        let test = Test::new("raft", "a::x_2A");
        with_scheme(Rubric::default(), |scheme| assert_eq!(scheme.seed(&test, 7), 7));
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, "\u{feff}abc\r\n").unwrap();
        with_scheme(Rubric { secret: Some(file.path().into()), ..Rubric::default() }, |scheme| {
            assert_eq!(scheme.seed(&test, 1), 0x1bbc_16a6_8190_3c49);
        });
    }

    #[test]
    fn fair_grading_adds_torture_tests_only_for_a_whole_lab() {
        let names =
            ["a::re_election_2A", "a::figure_8_2C", "hidden_a::mine_2B", "t::walk_X", "t::b_X"];
        let tests = names.map(|name| Test::new("raft", name));
        for (fair, named, expected) in [
            (false, "raft", &[4.0, 2.0, 5.0][..]),
            (true, "raft", &[4.0, 2.0, 5.0, 3.0, 3.0]),
            (true, "2B", &[2.0]),
        ] {
            with_scheme(
                Rubric { fair, tests: vec![named.into()], ..Rubric::default() },
                |scheme| {
                    let plan = scheme.plan(&tests).unwrap();
                    assert_eq!(Vec::from_iter(plan.iter().map(|test| test.points)), expected);
                },
            );
        }
    }

    #[test]
    fn a_static_gives_an_added_torture_test_no_runs_with_processes() {
        let tests = ["a::figure_8_2C", "t::walk_X"].map(|name| Test::new("raft", name));
        with_scheme(Rubric { fair: true, ..Rubric::default() }, |scheme| {
            let plan = scheme.plan(&tests).unwrap();
            let checks = plan.iter().map(|it| scheme.checks_statics(it));
            assert_eq!(Vec::from_iter(checks), [true, false]);
        });
    }

    #[test]
    fn a_test_that_restarts_raft_runs_in_real_time() {
        let names = ["a::figure_8_unreliable_2C", "a::unreliable_agree_2C", "b::persist_1_2C"];
        with_scheme(Rubric::default(), |scheme| {
            let plan = scheme.plan(&names.map(|name| Test::new("raft", name))).unwrap();
            assert_eq!(Vec::from_iter(plan.iter().map(|test| test.real_runs)), [1, 0, 1]);
        });
    }

    #[test]
    fn a_hidden_test_keeps_its_threads_and_leaves_the_processes_to_a_public_one() {
        let names = ["hidden_a::b_2D", "hidden_a::persist_2D", "snapshot::snapshot_basic_2D"];
        with_scheme(Rubric::default(), |scheme| {
            let plan = scheme.plan(&names.map(|name| Test::new("raft", name))).unwrap();
            let runs = plan.iter().map(|it| (it.real_runs, scheme.has_processes(&it.test)));
            assert_eq!(Vec::from_iter(runs), [(1, false), (0, false), (1, true)]);
        });
    }

    #[test]
    fn fair_grading_counts_a_challenge_only_if_it_has_points() {
        let names = ["a::join_leave_4B", "t::walk_X", "challenges::deletion_with_crashes_X"];
        let tests = names.map(|name| Test::new("shardkv", name));
        let file = tempfile::NamedTempFile::new().unwrap();
        for (rows, expected) in [
            (None, &tests[..2]),
            (Some("X = 1"), &tests[..]),
            (Some("X = 1\ndeletion_with_crashes_X = 0"), &tests[..2]),
        ] {
            let mut rules =
                Rubric { fair: true, tests: vec!["shardkv".into()], ..Rubric::default() };
            if let Some(rows) = rows {
                fs::write(&file, format!("[shardkv]\n4B = 5\n{rows}")).unwrap();
                rules.points = Some(file.path().into());
            }
            with_scheme(rules, |scheme| {
                let plan = scheme.plan(&tests).unwrap();
                assert_eq!(Vec::from_iter(plan.into_iter().map(|it| it.test)), expected);
            });
        }
    }

    #[test]
    fn points_follow_the_rate_and_the_worst_torture_test() {
        let points = |rules| {
            let mut tests =
                [("2A", 0), ("2A", 5), ("2A", 60), ("X", 0), ("X", 20)].map(|(word, failed)| {
                    let tally =
                        Tally { test: format!("a_{word}"), runs: 100, failed, ..Tally::default() };
                    TestGrade { of: 4.0, part: word.to_owned(), tally, ..TestGrade::default() }
                });
            with_scheme(rules, |scheme| scheme.score(&mut tests));
            tests.map(|test| test.points)
        };
        assert_eq!(points(Rubric::default()), [4.0, 0.0, 0.0, 4.0, 0.0]);
        assert_eq!(
            points(Rubric { by_rate: true, ..Rubric::default() }),
            [4.0, 3.6, 0.0, 4.0, 2.4]
        );
        assert_eq!(points(Rubric { fair: true, ..Rubric::default() }), [4.0, 3.6, 0.0, 2.4, 2.4]);
    }

    #[test]
    fn notes_do_not_reveal_the_name_of_a_hidden_test() {
        let mut tests = [(false, 0), (true, 1)].map(|(hidden, failed)| {
            let tally = Tally { test: "a_X".into(), runs: 9, failed, ..Tally::default() };
            TestGrade { hidden, tally, ..TestGrade::default() }
        });
        with_scheme(Rubric { fair: true, ..Rubric::default() }, |scheme| scheme.score(&mut tests));
        assert_eq!(tests[0].notes, ["counts as a hidden test"]);
    }
}
