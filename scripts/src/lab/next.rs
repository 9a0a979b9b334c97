//! `lab next`: runs the tests that decide the next step, once or after each save.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::path::Path;
use std::thread;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Error, Result, bail};
use indicatif::ProgressBar;
use printing::{error_line, escaped_lines, escaped_name};
use record::FailureKind;
use record::code::sources;
use toolbox::cargo::{self, BuildDirs};
use toolbox::past_runs::{TestHistory, store};
use toolbox::plural::pluralize;
use toolbox::runner::results::Results;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::{Test, Workspace};
use toolbox::runner::{Clock, RunMode, Runner, Seeds, replay};
use toolbox::{files, root, stdout};

use super::Exit;
use super::progress::{Progress, Step, UnprovenFix};
use super::torture::{Suite, SuiteKind};

/// The time limit of a test. The tester itself ends most tests that hang much sooner.
const TIMEOUT: Duration = Duration::from_mins(3);

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How much of a failed test's output `--watch` shows.
const HEAD_LINES: usize = 60;
const TAIL_LINES: usize = 15;

/// Prints what the student should do next.
pub(super) fn run(watching: bool, skips: bool) -> Result<Exit> {
    let root = root::find()?.folder;
    let folders = cargo::build_dirs(&root)?;
    let progress = Progress::read(&root, &folders)?;
    let stop = StopFlag::on_signals()?;
    if skips {
        if progress.skippable_failures().is_empty() {
            let suite =
                progress.pending_suite().context("there is no torture test or twin to skip")?;
            let mut round = TestRound::new(&root, &folders, stop.clone(), false)?;
            // A round does not reach the suite while a test of the course fails.
            match round.run_suite(suite) {
                Ok(true) => {
                    round.run(&[])?;
                }
                Ok(false) => {}
                Err(error) if is_fault_of_machine(&error) => return Err(error),
                Err(error) => {
                    error_line!("warning: {error:#}");
                }
            }
        }
        Progress::read(&root, &folders)?.skip_failures()?;
    }
    if watching {
        return watch(&root, &folders, &progress.packages(), &stop).map(|()| Exit::Done);
    }
    stdout::print(TestRound::new(&root, &folders, stop.clone(), false)?.run(&[])?)?;
    Ok(if stop.interrupted() { Exit::Incomplete } else { Exit::Done })
}

/// Returns whether the system has refused something, such as a write. No edit would help then.
fn is_fault_of_machine(error: &Error) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|it| it.kind() != io::ErrorKind::Other)
}

/// Reruns the tests after each save, until Ctrl-C or until stdout is closed.
fn watch(root: &Path, folders: &BuildDirs, packages: &[String], signals: &StopFlag) -> Result<()> {
    let mut labs = BTreeSet::from_iter(packages.iter().map(|package| root.join(package)));
    for lab in Workspace::at(root).labs()? {
        if packages.contains(&lab.package) {
            labs.extend(lab.code_folders);
        }
    }
    let scan = || BTreeSet::from_iter(labs.iter().flat_map(|lab| sources(lab)));
    let mut files = scan();
    let mut saved = None;
    let mut active = None;
    while !signals.interrupted() {
        // Ignore an error here, because the round below reports it.
        if let Ok(progress) = Progress::read(root, folders) {
            active = progress.active_package(active.as_deref(), saved);
        }
        let first = Vec::from_iter(saved.into_iter().chain(active.as_deref()));
        let stop = signals.for_next_batch();
        let round = TestRound::new(root, folders, stop.clone(), true)?;
        let written = thread::scope(|scope| {
            scope.spawn(|| {
                while !stop.is_requested() && scan() == files {
                    thread::sleep(POLL_INTERVAL);
                }
                stop.end_batch();
            });
            let text = match round.run(&first) {
                Err(error) if is_fault_of_machine(&error) => {
                    stop.end_batch();
                    return Err(error);
                }
                result => result.unwrap_or_else(|error| format!("error: {error:#}\n")),
            };
            if stop.is_requested() {
                return Ok(Ok(()));
            }
            let written = writeln!(io::stdout(), "{text}waiting for a save; Ctrl-C ends");
            Ok(written.inspect_err(|_| stop.end_batch()))
        })?;
        if written.is_err() {
            return printing::data_written(written).map_err(Error::msg);
        }
        // An editor may save a file in several steps.
        thread::sleep(POLL_INTERVAL);
        let now = scan();
        if let Some((file, _)) = now.symmetric_difference(&files).next() {
            let file = file.trim_prefix(root);
            printing::to_stderr(format!("\n===== {} has changed\n", escaped_name(file)));
            saved = packages.iter().find(|it| file.starts_with(it)).map(String::as_str);
        }
        files = now;
    }
    Ok(())
}

/// The runs of one test, which are saved as one batch.
struct TestBatch<'a> {
    history: &'a TestHistory,
    test: Test,
    is_missing: bool,
    began: SystemTime,
    next_seed: u64,
    /// Whether the last process has shown that it can run several seeds.
    can_batch_seeds: bool,
    results: Results,
}

/// The runs with one version of the code.
struct TestRound<'a> {
    root: &'a Path,
    folders: &'a BuildDirs,
    watching: bool,
    stop: StopFlag,
    runner: Runner,
    built_tests: BTreeMap<String, Vec<Test>>,
    /// The packages and names of the tests that have run, and their numbers of seeds.
    tried: BTreeSet<(String, String, u64)>,
}

impl<'a> TestRound<'a> {
    fn new(root: &'a Path, folders: &'a BuildDirs, stop: StopFlag, watching: bool) -> Result<Self> {
        let runner = Runner::new(Clock::Virtual, Some(TIMEOUT), stop.clone())
            .context("cannot create a temporary folder")?;
        Ok(Self { root, folders, watching, stop, runner, built_tests: [].into(), tried: [].into() })
    }

    /// Runs tests until some fail, and returns the next step. The packages `first` come before
    /// that of the next part.
    fn run(mut self, first: &[&str]) -> Result<String> {
        loop {
            let progress = Progress::read(self.root, self.folders)?;
            match self.run_next_tests(&progress, first) {
                Ok(true) => {}
                Ok(false) => break,
                // The compiler's message is the next step.
                Err(error) if self.watching || is_fault_of_machine(&error) => return Err(error),
                Err(error) => {
                    error_line!("warning: {error:#}");
                    break;
                }
            }
        }
        Ok(Progress::read(self.root, self.folders)?.advice())
    }

    /// Runs the tests that come next. Returns whether there were some, and all have passed.
    fn run_next_tests(&mut self, progress: &Progress, first: &[&str]) -> Result<bool> {
        let mut step = progress.next_step();
        // A `todo!` in a new part needs no debugging, so the finished parts are still tested.
        if step.failures().iter().all(|(test, _)| test.fails_with(FailureKind::Todo))
            && matches!(step, Step::Part(_))
        {
            step = progress.open_work();
        }
        match step {
            Step::Suite(suite) => return self.run_suite(suite),
            Step::CheckFixes(mut fixes) => {
                fixes.retain(|it| {
                    self.tried.insert((it.package.to_owned(), it.test.name.clone(), it.seeds))
                });
                if !fixes.is_empty() {
                    return self.check_fixes(&fixes);
                }
            }
            Step::Part(_) | Step::AllDone => {}
        }
        if self.watching {
            for package in first.iter().copied().chain(progress.next_package()) {
                let mut tests =
                    self.untried_tests(package, progress.unlocked_tests(package).into_iter());
                tests.sort_by_key(|test| test.failed == 0);
                if !tests.is_empty() {
                    return self.run_tests(package, &tests, "test");
                }
            }
        }
        Ok(false)
    }

    fn run_suite(&mut self, suite: &Suite) -> Result<bool> {
        let package = &suite.package;
        let mut tests =
            self.untried_tests(package, suite.tests.iter().filter(|it| it.needs_rerun()));
        // Those that have passed come last: the new part or a fix may have broken them.
        tests.sort_by_key(|test| test.has_passed());
        let is_due = tests.first().is_some_and(|test| !test.has_passed());
        let kind = match suite.kind {
            SuiteKind::Twins => "twin",
            SuiteKind::Torture => "torture test",
        };
        Ok(is_due && self.run_tests(package, &tests, kind)?)
    }

    fn untried_tests<'t>(
        &self,
        package: &str,
        tests: impl Iterator<Item = &'t TestHistory>,
    ) -> Vec<&'t TestHistory> {
        tests.filter(|it| !self.tried.contains(&(package.to_owned(), it.name.clone(), 1))).collect()
    }

    /// Runs each test with one seed, and keeps the results. Returns whether all have passed.
    fn run_tests(&mut self, package: &str, tests: &[&TestHistory], kind: &str) -> Result<bool> {
        let mut have_passed = true;
        for history in tests {
            if !have_passed && (history.has_passed() || self.watching || self.stop.is_requested()) {
                break;
            }
            self.tried.insert((package.to_owned(), history.name.clone(), 1));
            let mut batch = self.new_batch(package, history)?;
            have_passed &= self.run_seeds(&mut batch, 1)?;
            self.save(&batch, false)?;
        }
        if have_passed {
            error_line!("{package}: {} passed", pluralize(tests.len() as u64, kind));
        }
        Ok(have_passed)
    }

    /// Runs all seeds that failed, and then the new ones. Returns whether all have passed.
    fn check_fixes(&mut self, fixes: &[UnprovenFix<'_>]) -> Result<bool> {
        let mut done = fixes.len() as u64;
        let all: u64 = fixes.iter().map(|it| it.seeds).sum();
        error_line!("{} failed before; trying {all} seeds", pluralize(done, "test"));
        let mut batches = Vec::new();
        for fix in fixes {
            let mut batch = self.new_batch(fix.package, fix.test)?;
            if !self.run_seeds(&mut batch, 1)? {
                self.save(&batch, false)?;
                return Ok(false);
            }
            batches.push(batch);
        }
        for (UnprovenFix { package, test, open_failure, seeds }, mut batch) in
            fixes.iter().zip(batches)
        {
            let has_passed = self.run_seeds(&mut batch, seeds - 1)?;
            self.save(&batch, has_passed && *seeds < open_failure.seeds)?;
            if !has_passed {
                return Ok(false);
            }
            done += seeds - 1;
            error_line!("{package}: {} passed; {done} of {all} seeds done", test.name);
        }
        Ok(true)
    }

    /// Finds a test, and builds its package if necessary.
    fn new_batch<'t>(&mut self, package: &str, history: &'t TestHistory) -> Result<TestBatch<'t>> {
        let workspace = Workspace::at(self.root);
        if !self.built_tests.contains_key(package) {
            let mut labs = workspace.labs()?;
            labs.retain(|lab| lab.package == package);
            let Ok(built_tests) = workspace.copied_tests(&labs, Default::default) else {
                // A build or a copy also fails in a full folder.
                files::check_space(&self.folders.target_directory)?;
                bail!("cannot build {package}");
            };
            self.built_tests.insert(package.to_owned(), built_tests);
        }
        let built_tests = &self.built_tests[package];
        let any = built_tests.first().with_context(|| format!("{package} has no tests"))?;
        let found = built_tests
            .iter()
            .find(|it| it.name() == history.name && !it.path.starts_with("mine::"));
        // A test that the build has left out fails, because it does not run.
        let test = found.cloned().unwrap_or(Test { path: history.name.clone(), ..any.clone() });
        let results = Results::new(Clock::Virtual, std::slice::from_ref(&test));
        let began = SystemTime::now();
        Ok(TestBatch {
            history,
            test,
            is_missing: found.is_none(),
            began,
            next_seed: first_seed(history),
            can_batch_seeds: false,
            results,
        })
    }

    /// Runs the next seeds of a test. Returns false after a failure or an interruption.
    fn run_seeds(&mut self, batch: &mut TestBatch<'_>, count: u64) -> Result<bool> {
        let TestBatch { test, is_missing, next_seed, can_batch_seeds, results, .. } = batch;
        let workspace = Workspace::at(self.root);
        let variable = |name: &str| std::env::var(name).ok();
        let replay = replay::CommandBuilder::new(Clock::Virtual, &workspace, None, variable);
        let spinner = ProgressBar::new_spinner();
        spinner.enable_steady_tick(POLL_INTERVAL);
        spinner.set_message(format!("{}: {}", test.package, test.name()));
        let mut seeds = Seeds { start: *next_seed, count };
        *next_seed = seeds.nth(count);
        let mut failed = None;
        while seeds.count > 0 && failed.is_none() {
            let at_once = if *can_batch_seeds { count } else { 1 };
            let outcome = self.runner.run(test, seeds.split(at_once).0, RunMode::Batch)?;
            if outcome.runs.is_empty() {
                return Ok(false);
            }
            seeds = seeds.split(outcome.runs.len() as u64).1;
            *can_batch_seeds = outcome.is_batchable;
            for mut run in outcome.runs {
                results.tests[0].add_run(&run);
                results.tests[0].add_warning(test, &run, &replay);
                let Some(failure) = &mut run.failure else { continue };
                if *is_missing {
                    failure.message = "it is not in the test binary".to_owned();
                }
                failed = Some((failure.finding.kind, outcome.output.clone()));
                results.tests[0].add_failure(replay.failure_record(test, run));
            }
        }
        spinner.finish_and_clear();
        let Some((kind, output)) = failed else { return Ok(true) };
        if self.watching && kind != FailureKind::Todo {
            print_excerpt(&std::fs::read(output)?);
        }
        Ok(false)
    }

    fn save(&self, batch: &TestBatch<'_>, has_passed_share: bool) -> io::Result<()> {
        let TestBatch { history, test, began, results, .. } = batch;
        let target = &self.folders.target_directory;
        let timeout =
            history.failure.as_ref().filter(|_| history.fails_with(FailureKind::TimedOut));
        let only = std::slice::from_ref(test);
        store::save(self.root, target, *began, only, results, timeout, has_passed_share)
    }
}

/// Returns the seed with which a test has failed, because a new one could hide the bug.
fn first_seed(test: &TestHistory) -> u64 {
    let failure = test.failure.as_ref().or(test.open_failure.as_ref().map(|it| &it.failure));
    let digits = failure.and_then(|failure| failure.seed.strip_prefix("0x"));
    let failed = digits.and_then(|digits| u64::from_str_radix(digits, 16).ok());
    failed.unwrap_or_else(|| RandomState::new().hash_one(()))
}

/// Shows the output of a failed test: its report, and the last lines that the servers have printed.
fn print_excerpt(output: &[u8]) {
    let text = escaped_lines(output);
    let mut lines = Vec::from_iter(text.lines());
    if lines.len() > HEAD_LINES + TAIL_LINES {
        lines.splice(HEAD_LINES..lines.len() - TAIL_LINES, ["..."]);
    }
    printing::raw_to_stderr(&(lines.join("\n") + "\n"));
}
