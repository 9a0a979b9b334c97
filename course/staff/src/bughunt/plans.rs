//! `bughunt --plans` checks that each step of a chapter's plan names a test that needs the step,
//! and no test that needs a later one.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use record::chapter;
use toolbox::files::error_context;
use toolbox::runner::Seeds;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::{Test, Workspace};
use toolbox::stdout;

use super::options::Options;
use super::runners::{Runners, counts_as_caught};
use super::search::{self, FailedRun, Search, StopAt};
use super::temp_copy::TempCopy;
use super::unless_interrupted;
use super::verify::{self, ACTIVE_SPLIT_FILE, TIMEOUT};
use crate::catalogue::{Patch, Plan, Step, TestFilter};

/// The default number of seeds with which a test must fail before a step, and pass after it.
const SEEDS: u64 = 5;

/// Runs the tests of steps on a half-finished solution.
struct Checker {
    runners: Runners,
    search: Search,
    seeds: Seeds,
}

/// Prints a row for each step of the chosen patches' plans. Returns whether all rows are right.
pub(super) fn run(
    root: &Path,
    options: &Options,
    chosen: &[Patch],
    stop: &StopFlag,
) -> Result<bool> {
    let patches = Vec::from_iter(chosen.iter().filter_map(|it| Some((it, it.plans()?))));
    ensure!(!patches.is_empty(), "the chosen patches have no line `Plan:`; try rules/raft");
    for (patch, (lab, plans)) in &patches {
        for plan in *plans {
            compare_with_chapter(root, lab, plan).with_context(|| patch.name.clone())?;
        }
    }
    let tree = TempCopy::copy(root, options.folder.as_deref())?;
    tree.reuse_build(&Workspace::at(root))?;
    let checker = Checker {
        runners: Runners::new(options, TIMEOUT, None, stop)?,
        search: Search::new(options.jobs(), None),
        seeds: Seeds { start: options.first_seed, count: options.seeds.unwrap_or(SEEDS) },
    };
    stdout::print("| step | without it | with it |\n|---|---|---|\n")?;
    let mut wrong = Vec::new();
    for (patch, (lab, plans)) in patches {
        let applied = tree.apply(&patch.text)?;
        let whole_lab = TestFilter { binary: lab.to_owned(), text: String::new() };
        let tests = unless_interrupted(stop, verify::build_tests(&tree.workspace(), &[whole_lab]))?;
        for plan in plans {
            wrong.extend(checker.check_plan(plan, &tests).with_context(|| patch.name.clone())?);
        }
        applied.revert()?;
    }
    stdout::print(match wrong.is_empty() {
        true => "== every step is as expected\n".to_owned(),
        false => format!("== not as expected: {}\n", wrong.join(", ")),
    })?;
    Ok(wrong.is_empty())
}

/// Checks that the header has the same steps as the chapter, and the same tests for them.
fn compare_with_chapter(root: &Path, lab: &str, plan: &Plan) -> Result<()> {
    let name = plan.name();
    let path = root.join(chapter::FOLDER).join(format!("{}.md", plan.chapter));
    let text = fs::read_to_string(&path).with_context(|| error_context("read", &path))?;
    let mut text = text.as_str();
    if let Some(part) = &plan.part {
        let heading = format!("A plan for part {part}");
        let section = text.split("\n## ").find(|section| section.starts_with(&heading));
        text = section.with_context(|| format!("{} has no section `{heading}`", plan.chapter))?;
    }
    let written = filters_by_step(text, lab);
    ensure!(
        written.keys().eq(plan.steps.keys()),
        "{name} has the steps {:?}, but the header has {:?}",
        written.keys(),
        plan.steps.keys()
    );
    for (number, step) in &plan.steps {
        let Step::Passes(filters) = step else { continue };
        for filter in filters {
            ensure!(
                written[number].contains(&filter.as_str()),
                "step {number} of {name} has no command `cargo test -p {lab} {filter}`"
            );
        }
        for word in written[number].iter().filter(|word| !word.starts_with('-')) {
            ensure!(
                filters.iter().any(|filter| filter == word),
                "step {number} of {name} runs {word}, but its line `Step:` lacks this filter"
            );
        }
    }
    Ok(())
}

/// Returns the arguments of the commands `cargo test -p LAB` in each step of a chapter.
fn filters_by_step<'a>(chapter: &'a str, lab: &str) -> BTreeMap<u32, Vec<&'a str>> {
    let mut steps = BTreeMap::new();
    for rest in chapter.split("\n**Step ").skip(1) {
        let text = rest.split_once("\n## ").map_or(rest, |(text, _)| text);
        let Some(Ok(number)) = text.split(':').next().map(str::parse) else { continue };
        let mut filters = Vec::new();
        for rest in text.split(&format!("cargo test -p {lab} ")).skip(1) {
            filters.extend(rest.split(['\n', '`']).next().unwrap_or(rest).split_whitespace());
        }
        steps.insert(number, filters);
    }
    steps
}

impl Checker {
    /// Prints the rows of a plan. Returns the names of the steps that break their promise.
    fn check_plan(&self, plan: &Plan, all: &[Test]) -> Result<Vec<String>> {
        let file = all[0].folder.join(ACTIVE_SPLIT_FILE);
        let remove_steps_from = |number| {
            let written = fs::write(&file, plan.switch_before(number));
            written.with_context(|| error_context("write", &file))
        };
        let mut wrong = Vec::new();
        for (&number, step) in &plan.steps {
            let name = format!("{} step {number}", plan.name());
            let tests = match step {
                Step::Passes(filters) => select(all, filters)?,
                Step::Exempt(reason) => {
                    stdout::print(format!("| {name} | exempt: {reason} | |\n"))?;
                    continue;
                }
            };
            remove_steps_from(number)?;
            let needs_step = self.find_test_that_always_fails(&tests)?;
            remove_steps_from(number + 1)?;
            let failures = self.find_failures(&tests)?;

            let without = match needs_step {
                Some(test) => format!("{} fails", test.name()),
                None => "NO TEST fails with each seed".to_owned(),
            };
            let mut with = format!("{} of {} pass", tests.len() - failures.len(), tests.len());
            for FailedRun { test, seed, output, .. } in &failures {
                printing::to_stderr(output);
                with += &format!("; FAILED {}, seed {seed}", test.name());
            }
            stdout::print(format!("| {name} | {without} | {with} |\n"))?;
            if needs_step.is_none() || !failures.is_empty() {
                wrong.push(name);
            }
        }
        Ok(wrong)
    }

    /// Runs without views, because a student need not write them.
    fn find_test_that_always_fails<'t>(&self, tests: &[&'t Test]) -> Result<Option<&'t Test>> {
        'tests: for &test in tests {
            for index in 0..self.seeds.count {
                let seed = self.seeds.nth(index);
                let failed = search::run_seed(&self.runners.without_views, test, seed)?;
                if !failed.is_some_and(|failed| counts_as_caught(failed.kind)) {
                    continue 'tests;
                }
            }
            return Ok(Some(test));
        }
        Ok(None)
    }

    fn find_failures(&self, tests: &[&Test]) -> Result<Vec<FailedRun>> {
        let runner = &self.runners.with_views;
        let mut tests = tests.to_vec();
        let runs =
            self.search.run_all(runner, &mut tests, self.seeds, StopAt::End, f64::INFINITY)?;
        Ok(runs.into_iter().filter_map(|result| result.failed).collect())
    }
}

/// Returns the tests that `cargo test` would select, in the order of the filters.
fn select<'t>(all: &'t [Test], filters: &[String]) -> Result<Vec<&'t Test>> {
    let mut selected = Vec::new();
    for filter in filters {
        let tests = Vec::from_iter(all.iter().filter(|test| test.path.contains(filter)));
        ensure!(!tests.is_empty(), "`{filter}` selects no test");
        selected.retain(|test| !tests.contains(test));
        selected.extend(tests);
    }
    Ok(selected)
}
