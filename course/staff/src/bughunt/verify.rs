//! Verifies the catalogue's patches other than single bugs: runs the tests that a patch's header
//! names, and compares the result with its `Expect:` line.
//!
//! A *split* is a named change within a patch that can be switched on at run time.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use toolbox::files::error_context;
use toolbox::plural::pluralize;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::{PLAIN_SOLUTION_PREFIX, Test, Workspace};
use toolbox::runner::{Clock, Runner, Seeds};
use toolbox::stdout;

use super::options::Options;
use super::runners::{self, Runners};
use super::search::{self, FailedRun, Search, SearchResult, StopAt};
use super::temp_copy::TempCopy;
use super::{report_score, unless_interrupted};
use crate::catalogue::{Effect, Expectation, Patch, Switch, TestFilter};

/// The wall-clock limit for a run. It is generous, because correct code may be slow.
pub(super) const TIMEOUT: Duration = Duration::from_secs(20 * 60);

/// The default number of seeds with which correct code must pass.
const SEEDS_FOR_CORRECT_CODE: u64 = 3;

/// The default number of runs with processes, of which one must fail.
const RUNS_WITH_PROCESSES: u64 = 30;

/// The default number of seeds with which a split that breaks a promise must fail.
const SEEDS_FOR_BREAKING_SPLIT: u64 = 1;

/// The default number of seeds with which the bug for a rule must fail.
const SEEDS_FOR_RULE_BUG: u64 = 3;

/// The file in the folder of the tests from which a patch reads the name of its active split.
pub(super) const ACTIVE_SPLIT_FILE: &str = "SPLIT";

const NO_SPLIT: &str = "none";

/// Runs tests in a copy. Each check prints its result, and returns whether that was expected.
struct Verifier<'a> {
    options: &'a Options,
    workspace: Workspace,
    sim_runners: Runners,
    process_runner: Runner,
    search: Search,
}

/// Tries the patches one after the other. Returns whether all results were expected.
pub(super) fn run(
    root: &Path,
    options: &Options,
    patches: &[&Patch],
    stop: &StopFlag,
) -> Result<bool> {
    let tree = TempCopy::copy(root, options.folder.as_deref())?;
    tree.reuse_build(&Workspace::at(root))?;
    let sim_runners = Runners::new(options, TIMEOUT, None, stop)?;
    let process_runner = Runner::new(Clock::Real, Some(options.timeout(TIMEOUT)), stop.clone());
    let mut process_runner = process_runner.context("cannot create a temporary folder")?;
    process_runner.servers_as_processes = true;
    let verifier = Verifier {
        options,
        workspace: tree.workspace(),
        sim_runners,
        process_runner,
        search: Search::new(options.jobs(), None),
    };
    let mut unexpected = Vec::new();
    for patch in patches {
        stdout::print(format!("== {}\n", patch.name))?;
        let applied = tree.apply(&patch.text)?;
        let is_expected = unless_interrupted(stop, verifier.verify(&patch.expect));
        let mut is_expected = is_expected.with_context(|| patch.name.clone())?;
        if options.with_reports {
            is_expected &= report_score::score(root, options, [*patch], &verifier.workspace, stop)?;
        }
        if !is_expected {
            unexpected.push(&*patch.name);
        }
        applied.revert()?;
    }
    stdout::print(match unexpected.is_empty() {
        true => "== every result is as expected\n".to_owned(),
        false => format!("== not as expected: {}\n", unexpected.join(", ")),
    })?;
    Ok(unexpected.is_empty())
}

/// Checks that `--split` names only splits of these patches.
pub(super) fn check_splits(patches: &[Patch], names: &[String]) -> Result<()> {
    let has = |patch: &Patch, name: &str| match &patch.expect {
        Expectation::AsLabelled { splits, .. } => splits.iter().any(|split| split.name == name),
        _ => false,
    };
    match names.iter().find(|name| !patches.iter().any(|patch| has(patch, name))) {
        Some(name) => bail!("the chosen patches have no split `{}`", printing::escaped(name)),
        None => Ok(()),
    }
}

impl Verifier<'_> {
    fn verify(&self, expect: &Expectation) -> Result<bool> {
        match expect {
            Expectation::Caught(_) => unreachable!("bugs are hunted"),
            Expectation::Passes(tests) => self.all_tests_pass(
                &build_tests(&self.workspace, tests)?,
                self.seeds(SEEDS_FOR_CORRECT_CODE),
            ),
            Expectation::FailsWithProcesses { tests, reports } => {
                let tests = build_tests(&self.workspace, tests)?;
                let once = Seeds { start: self.options.first_seed, count: 1 };
                Ok(self.all_tests_pass(&tests, once)?
                    && self.fails_with_processes(&tests, reports)?)
            }
            Expectation::AsLabelled { tests, splits, .. } => {
                self.splits_match_labels(&build_tests(&self.workspace, tests)?, splits)
            }
        }
    }

    fn all_tests_pass(&self, tests: &[Test], seeds: Seeds) -> Result<bool> {
        let runner = &self.sim_runners.with_views;
        let mut waiting = Vec::from_iter(tests);
        let runs = self.search.run_all(runner, &mut waiting, seeds, StopAt::End, f64::INFINITY)?;
        let failures = Vec::from_iter(runs.into_iter().filter_map(|result| result.failed));
        for FailedRun { test, seed, output, .. } in &failures {
            printing::to_stderr(output);
            stdout::print(format!("FAILED {} {}, seed {seed}\n", test.package, test.path))?;
        }
        let passed = tests.len() - failures.len();
        let seeds = pluralize(seeds.count, "seed");
        stdout::print(format!("{passed} of {} tests pass with {seeds}\n", tests.len()))?;
        Ok(failures.is_empty())
    }

    fn fails_with_processes(&self, tests: &[Test], reports: &[String]) -> Result<bool> {
        let seeds = self.seeds(RUNS_WITH_PROCESSES);
        // A run with processes cannot be repeated, so the text of the report is the evidence.
        let found =
            self.search.find(&self.process_runner, Vec::from_iter(tests), seeds, |_| Ok(None))?;
        let failed = found.failed.or(found.unfinished.into_iter().next());
        let Some(FailedRun { test, seed, message, output, .. }) = failed else {
            stdout::print(format!(
                "with processes: not caught in {}\n",
                pluralize(seeds.count, "run")
            ))?;
            return Ok(false);
        };
        // The output may wrap the message inside the expected words.
        let mut lines = message.lines().chain(output.lines());
        let line = lines.find(|line| reports.iter().any(|text| line.contains(text)));
        if line.is_none() {
            printing::to_stderr(&output);
        }
        let reason = printing::escaped(line.map_or("fails for another reason", str::trim));
        stdout::print(format!("with processes: {}, seed {seed}: {reason}\n", test.name()))?;
        Ok(line.is_some())
    }

    fn splits_match_labels(&self, tests: &[Test], splits: &[Switch]) -> Result<bool> {
        let chosen = &self.options.split;
        let mut switch =
            SplitSwitch { file: tests[0].folder.join(ACTIVE_SPLIT_FILE), passed: BTreeSet::new() };
        let mut is_expected = true;
        // Without harmless splits, nothing else shows that the rest of the patch is correct.
        if splits.iter().all(|split| split.label != Effect::Harmless) {
            switch.activate(NO_SPLIT)?;
            let seed = self.options.first_seed;
            is_expected = self.all_tests_pass(tests, Seeds { start: seed, count: 1 })?;
            if is_expected {
                switch.passed.extend(tests.iter().map(|test| (search::test_id(test), seed)));
            }
        }
        stdout::print("| split | label | result |\n|---|---|---|\n")?;
        let mut caught = 0;
        let mut only_with_views = Vec::new();
        for split in splits.iter().filter(|it| chosen.is_empty() || chosen.contains(&it.name)) {
            let (found, missed_without_views) = self.search_split(split, tests, &mut switch)?;
            is_expected &= match split.label {
                _ if found.is_false_alarm => false,
                Effect::Harmless => found.failed.is_none() && found.unfinished.is_empty(),
                Effect::Harmful | Effect::BreaksRule => found.is_caught() || split.is_known_miss,
            };
            caught += usize::from(found.is_caught());
            let mut result = format_result(&found);
            if let Some(missed) = missed_without_views.filter(|_| found.is_caught()) {
                result += &format!("; without views: {}", format_result(&missed));
                only_with_views.push(&*split.name);
                if split.must_fail_without_views() {
                    runners::report_undeclared_views(&split.name);
                    is_expected = false;
                }
            }
            let label = if split.label == Effect::Harmless { "harmless" } else { "breaks" };
            let name = match split.test.as_ref().and_then(|test| test.split_once(':')) {
                Some((binary, _)) => format!("{} in {binary}", split.name),
                None => split.name.clone(),
            };
            stdout::print(format!("| {name} | {label} | {result} |\n"))?;
        }
        if self.options.without_views {
            stdout::print(runners::summary(caught, &only_with_views))?;
        }
        // The file would override the variable with which the reports choose their bugs.
        if self.options.with_reports {
            fs::remove_file(&switch.file).with_context(|| error_context("remove", &switch.file))?;
        }
        Ok(is_expected)
    }

    /// Returns the last search for a split, and the one without views if that has found nothing.
    fn search_split(
        &self,
        split: &Switch,
        tests: &[Test],
        switch: &mut SplitSwitch,
    ) -> Result<(SearchResult, Option<SearchResult>)> {
        let tests = tests_for_split(split, tests)?;
        let seeds = self.seeds(match split.label {
            Effect::Harmless => SEEDS_FOR_CORRECT_CODE,
            Effect::Harmful => SEEDS_FOR_BREAKING_SPLIT,
            Effect::BreaksRule => SEEDS_FOR_RULE_BUG,
        });
        let mut search = |runner| {
            switch.activate(&split.name)?;
            self.search.find(runner, Vec::from_iter(tests), seeds, |failed| {
                switch.rerun_without_split(&split.name, runner, failed)
            })
        };
        let mut missed = None;
        let is_asked = self.options.without_views && split.label != Effect::Harmless;
        if split.must_fail_without_views() || is_asked {
            let found = search(&self.sim_runners.without_views)?;
            if found.failed.is_some() {
                return Ok((found, None));
            }
            missed = Some(found);
        }
        Ok((search(&self.sim_runners.with_views)?, missed))
    }

    fn seeds(&self, default: u64) -> Seeds {
        Seeds { start: self.options.first_seed, count: self.options.seeds.unwrap_or(default) }
    }
}

/// Chooses the active split of a patch.
struct SplitSwitch {
    file: PathBuf,
    /// The tests and the seeds that have passed without a split.
    passed: BTreeSet<((String, String), u64)>,
}

impl SplitSwitch {
    fn activate(&self, name: &str) -> Result<()> {
        fs::write(&self.file, name).with_context(|| error_context("write", &self.file))
    }

    /// Repeats a failed run without the active split, and returns its failure.
    fn rerun_without_split(
        &mut self,
        active: &str,
        runner: &Runner,
        failed: &FailedRun,
    ) -> Result<Option<FailedRun>> {
        let run = (search::test_id(&failed.test), failed.seed);
        if self.passed.contains(&run) {
            return Ok(None);
        }
        self.activate(NO_SPLIT)?;
        let again = search::run_seed(runner, &failed.test, failed.seed)?;
        self.activate(active)?;
        if again.is_none() {
            self.passed.insert(run);
        }
        Ok(again)
    }
}

/// Builds the tests. Each filter must select at least one.
pub(super) fn build_tests(workspace: &Workspace, filters: &[TestFilter]) -> Result<Vec<Test>> {
    let metadata = workspace.metadata()?;
    let mut chosen = Vec::new();
    for TestFilter { binary, text } in filters {
        let lab = metadata.find_lab(&format!("{PLAIN_SOLUTION_PREFIX}{binary}"));
        let lab = lab.with_context(|| format!("plain-tests has no test binary {binary}"))?;
        let mut tests = workspace.patched_tests(lab)?;
        tests.retain(|test| test.path.contains(text));
        if tests.is_empty() {
            bail!("`{binary}:{text}` selects no test");
        }
        chosen.extend(tests);
    }
    Ok(chosen)
}

/// Returns the tests that may catch a split.
fn tests_for_split<'t>(split: &Switch, tests: &'t [Test]) -> Result<&'t [Test]> {
    let Some(name) = &split.test else { return Ok(tests) };
    let is_named = |test: &&Test| match name.split_once(':') {
        Some((binary, name)) => test.package == binary && test.name() == name,
        None => test.name() == name,
    };
    let test = tests.iter().find(is_named);
    test.map(std::slice::from_ref).with_context(|| format!("`Tests:` selects no test {name}"))
}

fn format_result(found: &SearchResult) -> String {
    match (&found.failed, found.unfinished.first()) {
        (Some(FailedRun { test, seed, .. }), _) if found.is_false_alarm => {
            format!("false alarm: {} fails without the bug too, seed {seed}", test.name())
        }
        (Some(FailedRun { test, seed, .. }), _) => format!("{}, seed {seed}", test.name()),
        (None, Some(FailedRun { test, seed, .. })) => {
            format!("not caught: no verdict from {}, seed {seed}", test.name())
        }
        (None, None) => "not caught".to_owned(),
    }
}
