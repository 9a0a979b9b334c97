//! Tests one seeded bug: applies its patch, builds the package's tests, and runs the course's tests
//! and the torture tests, each up to the first failure.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result};
use record::FailureKind;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::Test;
use toolbox::runner::{Runner, Seeds, names};

use super::options::Options;
use super::runners::Runners;
use super::search::{self, Search};
use super::temp_copy::TempCopy;
use super::unless_interrupted;
use crate::catalogue::Bug;

/// The wall-clock time limit for a run, because a seeded bug may make a test hang.
const TIMEOUT: Duration = Duration::from_secs(100);

/// The virtual time limit for a run. With correct code, every test ends before it.
const MAX_VIRTUAL_SECS: u64 = 300;

#[derive(Clone, Copy)]
struct Suite {
    contains: fn(&Test) -> bool,
    /// The number of seeds per test.
    seeds: u64,
    /// The time after which the search ends early.
    max_secs: f64,
}

/// The course's tests. If 300 seeds do not reveal a bug, we assume that a student could
/// pass the course with this bug. Many bugs pass them, so their limit decides how long the
/// whole hunt takes.
const COURSE_SUITE: Suite = Suite { contains: names::is_course_test, seeds: 300, max_secs: 10.0 };

/// Our torture tests. They must find a bug with fewer seeds than the course's tests.
const TORTURE_SUITE: Suite = Suite { contains: names::is_torture, seeds: 50, max_secs: 150.0 };

/// The number of seeds that each suite must pass before a bug counts as missed.
pub(crate) const MIN_SEEDS: [u64; 2] = [COURSE_SUITE.seeds, TORTURE_SUITE.seeds];

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Outcome {
    /// What the course's tests and the torture tests found.
    Tested(Box<[Verdict; 2]>),
    /// The compiler's first error.
    DoesNotCompile(String),
}

/// What a suite found.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Verdict {
    /// With `--first-catch`, a suite does not run if the other one has caught the bug.
    pub(crate) has_run: bool,
    pub(crate) caught: Option<TestFailure>,
    /// The seed of the failed run, or else the number of seeds with which every test ran.
    pub(crate) seeds: u64,
    pub(crate) cpu_secs: f64,
    /// The tests that were dropped from the search because a run ended without a verdict.
    pub(crate) unfinished: Vec<String>,
    /// Whether the failure relies on the servers' views.
    pub(crate) needs_views: bool,
}

/// A failed test. Seeds start at 1, so its seed is also the number of seeds that it needed.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TestFailure {
    pub(crate) test: String,
    /// The first line of the message.
    pub(crate) message: String,
    /// The causes that the failure report names.
    pub(crate) causes: Vec<String>,
    /// Whether the test also fails without the bug.
    pub(crate) is_false_alarm: bool,
}

impl Outcome {
    pub(crate) fn is_caught(&self) -> bool {
        matches!(self, Outcome::Tested(verdicts) if verdicts.iter().any(Verdict::is_caught))
    }

    /// Returns whether the tests catch the bug only with views.
    pub(crate) fn needs_views(&self) -> bool {
        let Outcome::Tested(verdicts) = self else { return false };
        self.is_caught() && verdicts.iter().all(|it| it.needs_views || !it.is_caught())
    }

    /// Returns a failure whose report blames the wrong cause, and that cause.
    pub(crate) fn misdiagnosis(&self, bug: &Bug) -> Option<(&TestFailure, &str)> {
        let (Outcome::Tested(verdicts), Some(right)) = (self, &bug.cause) else { return None };
        let mut failures = verdicts.iter().filter_map(|verdict| verdict.caught.as_ref());
        failures.find_map(|caught| {
            let wrong = caught.causes.iter().find(|&cause| cause != right)?;
            (!caught.is_false_alarm).then_some((caught, wrong.as_str()))
        })
    }
}

impl Verdict {
    pub(crate) fn is_caught(&self) -> bool {
        self.caught.as_ref().is_some_and(|caught| !caught.is_false_alarm)
    }
}

/// Runs the tests against seeded bugs.
#[derive(Debug)]
pub(crate) struct Hunter {
    pub(super) runners: Runners,
    /// The tests of each package, built without a bug. They show whether a failure is a false alarm.
    pub(crate) clean_tests: BTreeMap<String, Vec<Test>>,
    /// The number of seeds per test, if the user has set it.
    seeds: Option<u64>,
    /// The time limit for each suite, in seconds, if the user has set it.
    max_secs: Option<f64>,
    /// Whether one catch suffices, instead of one by each suite.
    stops_at_catch: bool,
    /// Whether the user has asked what each suite catches only with views.
    compares_views: bool,
}

impl Hunter {
    /// Creates a hunter that has no tests without a bug yet.
    pub(super) fn new(options: &Options, stop: &StopFlag) -> Result<Self> {
        Ok(Hunter {
            runners: Runners::new(options, TIMEOUT, Some(MAX_VIRTUAL_SECS), stop)?,
            clean_tests: BTreeMap::new(),
            seeds: options.seeds,
            max_secs: options.seconds,
            stops_at_catch: options.first_catch,
            compares_views: options.without_views,
        })
    }

    /// Applies a bug's patch, searches for a failure, and reverts the patch.
    pub(crate) fn hunt(&self, tree: &TempCopy, bug: &Bug) -> Result<Outcome> {
        let applied = tree.apply(&bug.text)?;
        let workspace = tree.workspace();
        let lab = workspace.metadata()?.find_lab(&bug.package).context("the lab is gone")?;
        let stop = &self.runners.with_views.stop;
        let finding = match unless_interrupted(stop, Ok(workspace.patched_tests(lab)))? {
            Ok(tests) => Outcome::Tested(Box::new(self.search_suites(&tests, bug)?)),
            Err(error) => Outcome::DoesNotCompile(format!("{error:#}")),
        };
        applied.revert()?;
        Ok(finding)
    }

    /// Returns what the course's tests and the torture tests find. They get views only if both have
    /// missed the bug without them, or if the user has asked for the difference.
    fn search_suites(&self, tests: &[Test], bug: &Bug) -> Result<[Verdict; 2]> {
        let clean = &self.clean_tests[&bug.package];
        let mut verdicts = <[Verdict; 2]>::default();
        let mut runners = vec![&self.runners.with_views];
        if bug.must_fail_without_views() || self.compares_views {
            runners.insert(0, &self.runners.without_views);
        }
        for runner in runners {
            for (column, suite) in self.order() {
                let verdict = &mut verdicts[column];
                if verdict.caught.is_none() {
                    // A test that has hung would take the whole timeout again.
                    let hung = std::mem::take(&mut verdict.unfinished);
                    let mut tests = tests.to_vec();
                    tests.retain(|test| !hung.iter().any(|name| name == test.name()));
                    *verdict = self.search(runner, &tests, clean, &suite)?;
                    verdict.unfinished.extend(hung);
                }
                if self.stops_at_catch && verdict.is_caught() {
                    return Ok(verdicts);
                }
            }
            if verdicts.iter().any(Verdict::is_caught) && !self.compares_views {
                break;
            }
        }
        Ok(verdicts)
    }

    /// Returns the searches for a bug, each with the index of its verdict.
    fn order(&self) -> Vec<(usize, Suite)> {
        let course = Suite { seeds: self.seeds.unwrap_or(COURSE_SUITE.seeds), ..COURSE_SUITE };
        let torture = Suite { seeds: self.seeds.unwrap_or(TORTURE_SUITE.seeds), ..TORTURE_SUITE };
        if !self.stops_at_catch {
            return vec![(0, course), (1, torture)];
        }
        // Most bugs fail one of the suites with the first seed.
        let [first_course, first_torture] = [course, torture].map(|it| Suite { seeds: 1, ..it });
        vec![(1, first_torture), (0, first_course), (1, torture), (0, course)]
    }

    /// Runs the tests of a suite up to the first failure.
    fn search(
        &self,
        runner: &Runner,
        tests: &[Test],
        clean: &[Test],
        suite: &Suite,
    ) -> Result<Verdict> {
        let seeds = Seeds { start: 1, count: suite.seeds };
        let tests = tests.iter().filter(|test| (suite.contains)(test)).collect();
        let search = Search::new(1, self.max_secs.or(Some(suite.max_secs)));
        let found = search.find(runner, tests, seeds, |failed| {
            match clean.iter().find(|clean| clean.path == failed.test.path) {
                Some(clean) => search::run_seed(runner, clean, failed.seed),
                None => Ok(None),
            }
        })?;
        Ok(Verdict {
            has_run: true,
            // Views do not change a run, so any other failure happens without them too.
            needs_views: found.failed.as_ref().is_some_and(|it| it.kind == FailureKind::BrokenRule),
            seeds: found.failed.as_ref().map_or(found.seeds, |failed| failed.seed),
            caught: found.failed.map(|failed| TestFailure {
                test: failed.test.name().to_owned(),
                message: failed.message.lines().next().unwrap_or_default().to_owned(),
                causes: failed.causes,
                is_false_alarm: found.is_false_alarm,
            }),
            cpu_secs: found.cpu_secs,
            unfinished: found.unfinished.iter().map(|it| it.test.name().to_owned()).collect(),
        })
    }
}
