//! `lab next`: runs the tests that decide the next step, once or after each save.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::path::Path;
use std::thread;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Error, Result, anyhow};
use indicatif::ProgressBar;
use printing::{error_line, escaped_lines, escaped_name};
use record::FailureKind;
use record::code::sources;

use super::Ending;
use super::progress::{Progress, Suspect};
use crate::cargo::{self, Folders};
use crate::past_runs::{Total, latest};
use crate::runner::results::Results;
use crate::runner::stop::Stop;
use crate::runner::workspace::{Test, Workspace};
use crate::runner::{Clock, Purpose, Runner, Seeds, replay};
use crate::wording::counted;
use crate::{root, stdout};

/// The time limit of a test. The tester itself ends most tests that hang much sooner.
const TIMEOUT: Duration = Duration::from_secs(180);

/// The pause between two looks at the files.
const POLL: Duration = Duration::from_millis(200);

/// How much of a failed test's output `--watch` shows.
const FIRST_LINES: usize = 60;
const LAST_LINES: usize = 15;

/// Prints what the student should do next.
pub(super) fn run(watches: bool, skips: bool) -> Result<Ending> {
    let root = root::find()?.folder;
    let folders = cargo::folders(&root)?;
    let progress = Progress::read(&root, &folders)?;
    let stop = Stop::on_signals()?;
    if skips {
        let torture = progress.open_torture().context("there is no torture test to skip")?;
        if torture.failing().next().is_none() {
            Round::new(&root, &folders, stop.clone(), false)?.run(&[])?;
        }
        Progress::read(&root, &folders)?.skip_failures()?;
    }
    if watches {
        return watch(&root, &folders, &progress.packages(), &stop).map(|()| Ending::Done);
    }
    stdout::print(Round::new(&root, &folders, stop.clone(), false)?.run(&[])?)?;
    Ok(if stop.interrupted() { Ending::Incomplete } else { Ending::Done })
}

/// Makes a round after each save, until Ctrl-C or until nobody reads the output.
fn watch(root: &Path, folders: &Folders, packages: &[String], signals: &Stop) -> Result<()> {
    let mut labs = BTreeSet::from_iter(packages.iter().map(|package| root.join(package)));
    for lab in Workspace::at(root).labs()? {
        if packages.contains(&lab.package) {
            labs.extend(lab.code);
        }
    }
    let look = || BTreeSet::from_iter(labs.iter().flat_map(|lab| sources(lab)));
    let mut files = look();
    let mut saved = None;
    let mut in_work = None;
    while !signals.interrupted() {
        // The round reports an error.
        if let Ok(progress) = Progress::read(root, folders) {
            in_work = progress.package_in_work(in_work.as_deref(), saved);
        }
        let first = Vec::from_iter(saved.into_iter().chain(in_work.as_deref()));
        let stop = signals.for_next_batch();
        let round = Round::new(root, folders, stop.clone(), true)?;
        let written = thread::scope(|scope| {
            scope.spawn(|| {
                while !stop.requested() && look() == files {
                    thread::sleep(POLL);
                }
                stop.end_batch();
            });
            let text = round.run(&first).unwrap_or_else(|error| format!("error: {error:#}\n"));
            if stop.requested() {
                return Ok(());
            }
            let written = writeln!(io::stdout(), "{text}waiting for a save; Ctrl-C ends");
            written.inspect_err(|_| stop.end_batch())
        });
        if written.is_err() {
            return printing::data_written(written).map_err(Error::msg);
        }
        // An editor may save a file in several steps.
        thread::sleep(POLL);
        let now = look();
        if let Some((file, _)) = now.symmetric_difference(&files).next() {
            let file = file.strip_prefix(root).unwrap_or(file);
            printing::to_stderr(format!("\n===== {} has changed\n", escaped_name(file)));
            saved = packages.iter().find(|it| file.starts_with(it)).map(String::as_str);
        }
        files = now;
    }
    Ok(())
}

/// The runs of one test, which are saved as one batch.
struct Trial<'a> {
    total: &'a Total,
    test: Test,
    is_missing: bool,
    began: SystemTime,
    next_seed: u64,
    /// Whether the last process has shown that it can run several seeds.
    is_regular: bool,
    results: Results,
}

/// The runs with one version of the code.
struct Round<'a> {
    root: &'a Path,
    folders: &'a Folders,
    watches: bool,
    stop: Stop,
    runner: Runner,
    /// The tests of each package that is built.
    built: BTreeMap<String, Vec<Test>>,
    /// The packages and names of the tests that have run, and their numbers of seeds.
    tried: BTreeSet<(String, String, u64)>,
}

impl<'a> Round<'a> {
    fn new(root: &'a Path, folders: &'a Folders, stop: Stop, watches: bool) -> Result<Self> {
        let mut runner = Runner::new(Clock::Virtual, Some(TIMEOUT), stop.clone())
            .context("cannot create a temporary folder")?;
        runner.has_stories = watches;
        Ok(Round { root, folders, watches, stop, runner, built: [].into(), tried: [].into() })
    }

    /// Runs tests until some fail, and returns the next step. The packages `first` come before
    /// that of the next part.
    fn run(mut self, first: &[&str]) -> Result<String> {
        loop {
            let progress = Progress::read(self.root, self.folders)?;
            match self.advance(&progress, first) {
                Ok(true) => {}
                Ok(false) => break,
                // The compiler's message is the next step.
                Err(error) if self.watches => return Err(error),
                Err(error) => {
                    error_line!("warning: {error:#}");
                    break;
                }
            }
        }
        Ok(Progress::read(self.root, self.folders)?.next_step())
    }

    /// Runs the tests that come next. Returns whether there were some, and all have passed.
    fn advance(&mut self, progress: &Progress, first: &[&str]) -> Result<bool> {
        if let Some(torture) = progress.open_torture() {
            let package = &torture.package;
            let mut tests = self.untried(package, torture.tests.iter().filter(|it| it.is_due()));
            // Those that have passed come last: the new part or a fix may have broken them.
            tests.sort_by_key(|test| test.has_passed());
            let is_due = tests.first().is_some_and(|test| !test.has_passed());
            return Ok(is_due && self.run_tests(package, &tests, "torture test")?);
        }
        let mut suspects = progress.suspects();
        suspects.retain(|it| {
            self.tried.insert((it.package.to_owned(), it.test.name.clone(), it.seeds))
        });
        if !suspects.is_empty() {
            return self.check_fixes(&suspects);
        }
        if self.watches {
            for package in first.iter().copied().chain(progress.next_package()) {
                let mut tests = self.untried(package, progress.tests_so_far(package).into_iter());
                tests.sort_by_key(|test| test.failed == 0);
                if !tests.is_empty() {
                    return self.run_tests(package, &tests, "test");
                }
            }
        }
        Ok(false)
    }

    fn untried<'t>(&self, package: &str, tests: impl Iterator<Item = &'t Total>) -> Vec<&'t Total> {
        tests.filter(|it| !self.tried.contains(&(package.to_owned(), it.name.clone(), 1))).collect()
    }

    /// Runs each test with one seed, and keeps the results. Returns whether all have passed.
    fn run_tests(&mut self, package: &str, tests: &[&Total], kind: &str) -> Result<bool> {
        let mut have_passed = true;
        for total in tests {
            if !have_passed && (total.has_passed() || self.watches || self.stop.requested()) {
                break;
            }
            self.tried.insert((package.to_owned(), total.name.clone(), 1));
            let mut trial = self.prepare(package, total)?;
            have_passed &= self.run_seeds(&mut trial, 1)?;
            self.save(&trial, false);
        }
        if have_passed {
            error_line!("{package}: {} passed", counted(tests.len() as u64, kind));
        }
        Ok(have_passed)
    }

    /// Runs all seeds that failed, and then the new ones. Returns whether all have passed.
    fn check_fixes(&mut self, suspects: &[Suspect<'_>]) -> Result<bool> {
        let mut done = suspects.len() as u64;
        let all: u64 = suspects.iter().map(|it| it.seeds).sum();
        error_line!("{} failed before; trying {all} seeds", counted(done, "test"));
        let mut trials = Vec::new();
        for suspect in suspects {
            let mut trial = self.prepare(suspect.package, suspect.test)?;
            if !self.run_seeds(&mut trial, 1)? {
                self.save(&trial, false);
                return Ok(false);
            }
            trials.push(trial);
        }
        for (Suspect { package, test, suspicion, seeds }, mut trial) in suspects.iter().zip(trials)
        {
            let has_passed = self.run_seeds(&mut trial, seeds - 1)?;
            self.save(&trial, has_passed && *seeds < suspicion.seeds);
            if !has_passed {
                return Ok(false);
            }
            done += seeds - 1;
            error_line!("{package}: {} passed; {done} of {all} seeds done", test.name);
        }
        Ok(true)
    }

    /// Finds a test, and builds its package if necessary.
    fn prepare<'t>(&mut self, package: &str, total: &'t Total) -> Result<Trial<'t>> {
        let workspace = Workspace::at(self.root);
        if !self.built.contains_key(package) {
            let mut labs = workspace.labs()?;
            labs.retain(|lab| lab.package == package);
            let built = workspace.tests(&labs).map_err(|_| anyhow!("cannot build {package}"))?;
            self.built.insert(package.to_owned(), built);
        }
        let built = &self.built[package];
        let any = built.first().with_context(|| format!("{package} has no tests"))?;
        let found =
            built.iter().find(|it| it.name() == total.name && !it.path.starts_with("mine::"));
        // A test that the build has left out fails, because it does not run.
        let test = found.cloned().unwrap_or(Test { path: total.name.clone(), ..any.clone() });
        let results = Results::new(Clock::Virtual, std::slice::from_ref(&test));
        let began = SystemTime::now();
        Ok(Trial {
            total,
            test,
            is_missing: found.is_none(),
            began,
            next_seed: seed(total),
            is_regular: false,
            results,
        })
    }

    /// Runs the next seeds of a test. Returns false after a failure or an interruption.
    fn run_seeds(&mut self, trial: &mut Trial<'_>, count: u64) -> Result<bool> {
        let Trial { test, is_missing, next_seed, is_regular, results, .. } = trial;
        let workspace = Workspace::at(self.root);
        let variable = |name: &str| std::env::var(name).ok();
        let replay = replay::Command::new(Clock::Virtual, &workspace, None, variable);
        let spinner = ProgressBar::new_spinner();
        spinner.enable_steady_tick(POLL);
        spinner.set_message(format!("{}: {}", test.package, test.name()));
        let mut seeds = Seeds { start: *next_seed, count };
        *next_seed = seeds.at(count);
        let mut failed = None;
        while seeds.count > 0 && failed.is_none() {
            let at_once = if *is_regular { count } else { 1 };
            let outcome = self.runner.run(test, seeds.split(at_once).0, Purpose::Batch)?;
            if outcome.runs.is_empty() {
                return Ok(false);
            }
            seeds = seeds.split(outcome.runs.len() as u64).1;
            *is_regular = outcome.is_regular;
            for mut run in outcome.runs {
                results.tests[0].run(&run);
                let Some(failure) = &mut run.failure else { continue };
                if *is_missing {
                    failure.message = "it is not in the test binary".to_owned();
                }
                failed = Some((failure.finding.kind, outcome.output.clone()));
                results.tests[0].failure(replay.failed(test, run));
            }
        }
        spinner.finish_and_clear();
        let Some((kind, output)) = failed else { return Ok(true) };
        if self.watches && kind != FailureKind::Todo {
            show(&std::fs::read(output)?);
        }
        Ok(false)
    }

    fn save(&self, Trial { total, test, began, results, .. }: &Trial<'_>, has_passed_share: bool) {
        let target = &self.folders.target_directory;
        let timeout = total.failure.as_ref().filter(|_| total.fails_with(FailureKind::TimedOut));
        let only = std::slice::from_ref(test);
        latest::save(self.root, target, *began, only, results, timeout, has_passed_share);
    }
}

/// Returns the seed with which a test has failed, because a new one could hide the bug.
fn seed(test: &Total) -> u64 {
    let failure = test.failure.as_ref().or(test.suspicion.as_ref().map(|it| &it.failure));
    let digits = failure.and_then(|failure| failure.seed.strip_prefix("0x"));
    let failed = digits.and_then(|digits| u64::from_str_radix(digits, 16).ok());
    failed.unwrap_or_else(|| RandomState::new().hash_one(()))
}

/// Shows the output of a failed test: its report, and the last lines that the servers have printed.
fn show(output: &[u8]) {
    let text = escaped_lines(output);
    let mut lines = Vec::from_iter(text.lines());
    if lines.len() > FIRST_LINES + LAST_LINES {
        lines.splice(FIRST_LINES..lines.len() - LAST_LINES, ["..."]);
    }
    printing::raw_to_stderr(&(lines.join("\n") + "\n"));
}
