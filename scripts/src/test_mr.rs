//! `test-mr` runs the seven tests of the MapReduce lab and prints the same lines as the
//! course's script of that name. `test-mr-many N` runs all tests N times.
//!
//! ```console
//! $ scripts/test-mr
//! *** Starting wc test.
//! --- wc test: PASS
//! ...
//! *** PASSED ALL TESTS
//! ```
//!
//! The tests are in `mapreduce/tests/mapreduce/course.rs`. test-mr builds that test
//! binary and the programs that the tests start, and runs the tests one after the other.
//! For each test it prints a line with the result. After a failure it also prints the
//! output of the test, unless the first argument is `quiet`. The output names the test's
//! bundle. If the coordinator records its job, the page `timeline.html` shows it.

use std::io;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use catalog::course::{Lab, split};
use catalog::edition::OTHER;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::{Test, Workspace};
use toolbox::runner::{Clock, RunMode, Runner, Seeds};
use toolbox::stdout;

const PACKAGE: &str = "mapreduce";

/// The time limit for all tests together, as in the course.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(900);

/// Runs the program `test-mr [quiet]`. Its exit status is 0 if all tests passed.
pub fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let quiet = match arguments.as_slice() {
        [] => false,
        [word] if word == "quiet" => true,
        _ => return usage("test-mr [quiet]"),
    };
    exit_code("test-mr", BuiltTests::build(quiet).and_then(|mut lab| lab.run_trial()))
}

/// Runs the program `test-mr-many N`. It stops after the first trial with a failed test.
pub fn main_many() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let count = match arguments.as_slice() {
        [count] => count.parse().ok().filter(|&count: &u32| count > 0),
        _ => None,
    };
    let Some(count) = count else { return usage("test-mr-many NUMBER-OF-TRIALS") };
    exit_code("test-mr-many", BuiltTests::build(false).and_then(|mut lab| lab.run_trials(count)))
}

fn usage(usage: &str) -> ExitCode {
    printing::error_line!("Usage: {usage}");
    ExitCode::FAILURE
}

/// Returns the exit status. Prints the error if the tests could not run.
fn exit_code(program: &str, passed: Result<bool>) -> ExitCode {
    match passed {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            printing::error_line!("{program}: {error:#}");
            ExitCode::FAILURE
        }
    }
}

struct BuiltTests {
    /// The tests to run, with their titles.
    tests: Vec<(&'static str, Test)>,
    /// The folder for the bundles of failed tests, if the user chooses no other.
    bundles: PathBuf,
    quiet: bool,
    runner: Runner,
}

impl BuiltTests {
    fn build(quiet: bool) -> Result<Self> {
        toolbox::platform::require_unix("this test")?;
        let root = toolbox::root::find()?.folder;
        let workspace = Workspace::at(&root);
        let mut labs = workspace.labs()?;
        labs.retain(|lab| lab.package == PACKAGE);
        if labs.is_empty() {
            bail!("{} has no lab {PACKAGE}", printing::escaped_name(&root));
        }
        let tests = tests_for_year(&workspace.copied_tests(&labs, Default::default)?)?;
        let stop = StopFlag::on_signals()?;
        let runner =
            Runner::new(Clock::Real, None, stop).context("cannot create a temporary folder")?;
        let bundles = workspace.target_folder()?.join("test-mr");
        Ok(BuiltTests { tests, bundles, quiet, runner })
    }

    /// Runs all tests `count` times. Stops after the first trial with a failed test.
    fn run_trials(&mut self, count: u32) -> Result<bool> {
        for trial in 1..=count {
            if !self.run_trial()? {
                print_line(&format!("*** FAILED TESTS IN TRIAL {trial}"))?;
                return Ok(false);
            }
        }
        print_line(&format!("*** PASSED ALL {count} TESTING TRIALS"))?;
        Ok(true)
    }

    /// Runs all tests once, even if one fails. Returns whether all tests passed.
    fn run_trial(&mut self) -> Result<bool> {
        let deadline = Instant::now() + TOTAL_TIMEOUT;
        let mut passed_all = true;
        for (title, test) in self.tests.clone() {
            print_line(&format!("*** Starting {title} test."))?;
            let passed = self.run(&test, deadline).with_context(|| test.name().to_owned())?;
            print_line(&format!("--- {title} test: {}", if passed { "PASS" } else { "FAIL" }))?;
            passed_all &= passed;
            if self.runner.stop.interrupted() {
                bail!("interrupted");
            }
        }
        print_line(&format!(
            "*** {}",
            if passed_all { "PASSED ALL TESTS" } else { "FAILED SOME TESTS" }
        ))?;
        Ok(passed_all)
    }

    /// Runs one test until it ends, the time is up, or the user interrupts it.
    fn run(&mut self, test: &Test, deadline: Instant) -> io::Result<bool> {
        self.runner.timeout = Some(deadline.saturating_duration_since(Instant::now()));
        let once = Seeds { start: 0, count: 1 };
        let outcome = self.runner.run(test, once, RunMode::CargoTest(&self.bundles))?;
        let passed = outcome.runs.first().is_some_and(|run| run.failure.is_none());
        if !passed && !self.quiet {
            printing::to_stderr(std::fs::read(&outcome.output)?);
        }
        outcome.remove_output();
        Ok(passed)
    }
}

/// Returns the tests with their titles, without those that the workspace's year did not have.
fn tests_for_year(tests: &[Test]) -> Result<Vec<(&'static str, Test)>> {
    let find = |name: &str| tests.iter().find(|test| test.name() == name);
    let is_of_year = |name| find(&format!("{}_{OTHER}", split(name).0)).is_none();
    let lab = Lab::of(PACKAGE).expect("the course has this lab");
    let rows = lab.script.iter().filter(|(name, _)| is_of_year(name));
    rows.map(|&(name, title)| {
        let test =
            find(name).with_context(|| format!("the package {PACKAGE} has no test {name}"))?;
        Ok((title, test.clone()))
    })
    .collect()
}

/// Prints a line of the course's script.
fn print_line(line: &str) -> Result<()> {
    stdout::print(format!("{line}\n"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use catalog::edition::Edition;

    #[test]
    fn the_script_of_2020_had_five_tests() {
        let edition = Edition::of(2020).unwrap();
        let lab = edition.lab(PACKAGE).unwrap();
        let names = lab.list("MR").unwrap().iter().map(|test| edition.test_name(lab, test.name));
        let tests: Vec<_> = names.map(|name| Test::new(PACKAGE, &name)).collect();
        let titles: Vec<_> =
            tests_for_year(&tests).unwrap().iter().map(|(title, _)| *title).collect();
        assert_eq!(titles, ["wc", "indexer", "map parallelism", "reduce parallelism", "crash"]);
        assert_eq!(
            tests_for_year(&tests[1..]).unwrap_err().to_string(),
            "the package mapreduce has no test wc_MR"
        );
    }
}
