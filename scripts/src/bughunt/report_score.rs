//! `bughunt --reports` scores failure reports: each must mention the details that its seeded bug
//! lists under `Facts:`.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::facts::{self, FunctionIndex};
use super::options::Options;
use super::runners::counts_as_caught;
use super::temp_copy::TempCopy;
use super::verify::{self, TIMEOUT};
use super::{search, unless_interrupted};
use crate::catalogue::{Patch, ReportCase, ReportCases, TestFilter};
use crate::files::{self, error_context};
use crate::runner::stop::StopFlag;
use crate::runner::workspace::{Test, Workspace};
use crate::runner::{Clock, Runner, Seeds};
use crate::{copies, stdout};

/// The default number of seeds within which the test of a case must fail.
const MAX_SEEDS: u64 = 100;

const TABLE_HEADER: &str =
    "| case | alone | with a leak | with a second bug |\n|---|---|---|---|\n";

/// Runs cases, and counts their reports.
struct Scorer<'a> {
    options: &'a Options,
    runner: Runner,
    report_dir: PathBuf,
    cases: usize,
    /// For each column of the table, the number of reports that have all their facts.
    complete_by_column: [usize; 3],
    /// The reports that lack a fact, and are not declared as incomplete.
    regressed: Vec<String>,
    /// The reports that are declared as incomplete, but now have all their facts.
    improved: Vec<String>,
}

/// Prints the score of the chosen patches. Returns whether no report has lost a fact.
pub(super) fn run(
    root: &Path,
    options: &Options,
    all: &[Patch],
    chosen: &[Patch],
    stop: &StopFlag,
) -> Result<bool> {
    validate_bug_names(all, chosen, &options.split)?;
    let report_dir = Workspace::at(root).target_folder()?.join("reports");
    let copy = report_dir.join("tree");
    let workspace = patch_all(root, options, all, &copy)?;
    let runner = Runner::new(Clock::Virtual, Some(options.timeout(TIMEOUT)), stop.clone());
    let mut scorer = Scorer {
        options,
        runner: runner.context("cannot create a temporary folder")?,
        report_dir,
        cases: 0,
        complete_by_column: [0; 3],
        regressed: Vec::new(),
        improved: Vec::new(),
    };
    stdout::print(TABLE_HEADER)?;
    for patch in chosen {
        let scored = unless_interrupted(stop, scorer.score_patch(patch, &copy, &workspace));
        scored.with_context(|| patch.name.clone())?;
    }
    stdout::print(scorer.summary())?;
    Ok(scorer.regressed.is_empty())
}

/// Checks the names of bugs in the headers and in `--split`. A service's bug may be in its Raft.
fn validate_bug_names(all: &[Patch], chosen: &[Patch], wanted: &[String]) -> Result<()> {
    let mut scored = Vec::new();
    for patch in chosen {
        let Some((_, cases)) = patch.report_cases() else { continue };
        let switches = cases.list.iter().map(|case| &case.switch);
        scored.extend(switches.clone());
        for switch in switches.chain([&cases.leak_bug, &cases.second_bug]) {
            let call = format!("(\"{switch}\")");
            let exists =
                all.iter().any(|it| it.report_cases().is_some() && it.text.contains(&call));
            ensure!(exists, "{}: no patch has the switch `{switch}`", patch.name);
        }
    }
    ensure!(!scored.is_empty(), "the chosen patches have no line `Facts:`; try rules/raft");
    for name in wanted {
        ensure!(scored.contains(&name), "the chosen patches have no facts for `{name}`");
    }
    Ok(())
}

/// Makes a persistent copy with all patches that have cases, so that the user can look up the
/// source locations in the reports, and the next run builds only what has changed.
fn patch_all(root: &Path, options: &Options, all: &[Patch], copy: &Path) -> Result<Workspace> {
    let tree = TempCopy::copy(root, options.folder.as_deref())?;
    for patch in all.iter().filter(|patch| patch.report_cases().is_some()) {
        tree.apply(&patch.text).with_context(|| patch.name.clone())?;
    }
    let workspace = Workspace { target: Some(copy.join("target")), ..Workspace::at(copy) };
    if !copy.exists() {
        // The copies keep their modification times, so Cargo reuses the cached libraries.
        copies::copy_files(root, copy)?;
        copies::copy_build_cache(&Workspace::at(root), &workspace)?;
    }
    tree.sync_to(copy)?;
    Ok(workspace)
}

impl Scorer<'_> {
    fn score_patch(&mut self, patch: &Patch, copy: &Path, workspace: &Workspace) -> Result<()> {
        let Some((binary, cases)) = patch.report_cases() else { return Ok(()) };
        let wanted = &self.options.split;
        let mut list = cases.list.clone();
        list.retain(|case| wanted.is_empty() || wanted.contains(&case.switch));
        if list.is_empty() {
            return Ok(());
        }
        let mut functions = FunctionIndex::default();
        for file in patch.text.lines().filter_map(|line| line.strip_prefix("+++ b/")) {
            let path = copy.join(file);
            let source = fs::read_to_string(&path).with_context(|| error_context("read", &path))?;
            functions.add_file(&path, &source)?;
        }
        for fact in list.iter().flat_map(|case| &case.facts) {
            functions.ensure_functions_exist(fact)?;
        }
        let whole = TestFilter { binary: binary.to_owned(), text: String::new() };
        let tests = verify::build_tests(workspace, &[whole])?;
        for case in &list {
            let test = tests.iter().find(|test| test.name() == case.test);
            let test = test.with_context(|| format!("{binary} has no test {}", case.test))?;
            self.score_case(case, cases, test, &functions)?;
        }
        Ok(())
    }

    /// Scores the three reports of a case, and prints its row.
    fn score_case(
        &mut self,
        case: &ReportCase,
        cases: &ReportCases,
        test: &Test,
        functions: &FunctionIndex,
    ) -> Result<()> {
        let columns = [
            (case.name(), case.switch.clone()),
            (case.name() + "+leak", format!("{},{}", case.switch, cases.leak_bug)),
            (case.name() + "+second", format!("{},{}", case.switch, cases.second_bug)),
        ];
        self.runner.checks_state = case.checks_state;
        self.cases += 1;
        let mut row = format!("| {} |", case.name());
        let mut likely_seeds = case.seeds.clone();
        for (column, (name, switches)) in columns.into_iter().enumerate() {
            let mut lacking = Vec::new();
            if let Some((seed, report)) = self.save_report(&name, test, &switches, &likely_seeds)? {
                likely_seeds.insert(0, seed);
                for fact in case.facts.iter().filter(|it| !facts::has_fact(&report, it, functions))
                {
                    lacking.push(fact.text.replace('|', "or"));
                }
            } else {
                lacking.push("a failure".to_owned());
            }
            let is_declared = cases.known_incomplete.contains(&name);
            if lacking.is_empty() {
                row += " complete |";
                self.complete_by_column[column] += 1;
                if is_declared {
                    self.improved.push(name);
                }
            } else {
                row += &format!(" lacks {} |", lacking.join("; "));
                if !is_declared && !cases.known_incomplete.contains(&case.name()) {
                    self.regressed.push(name);
                }
            }
        }
        stdout::print(format!("{}\n", printing::escaped(&row)))
    }

    /// Saves the output of the first seed that fails. Returns both, if the test has given a verdict.
    fn save_report(
        &self,
        name: &str,
        test: &Test,
        switches: &str,
        likely_seeds: &[u64],
    ) -> Result<Option<(u64, String)>> {
        // The width of the user's terminal must not split the words of a fact.
        let variables = [("SPLIT".into(), switches.into()), ("COLUMNS".into(), "100000".into())];
        let test = Test { env_vars: variables.into(), ..test.clone() };
        let path = self.report_dir.join(name.replace([':', '/'], "-") + ".txt");
        let seeds = Seeds {
            start: self.options.first_seed,
            count: self.options.seeds.unwrap_or(MAX_SEEDS),
        };
        let others = (0..seeds.count).map(|offset| seeds.nth(offset));
        for seed in likely_seeds.iter().copied().chain(others) {
            // One run per process, because a batch prints a different report.
            if let Some(failed) = search::run_seed(&self.runner, &test, seed)? {
                files::write(Some(&path), || format!("SPLIT={switches}\n{}", failed.output))?;
                return Ok(counts_as_caught(failed.kind).then_some((failed.seed, failed.output)));
            }
        }
        files::write(Some(&path), || format!("SPLIT={switches}\nall runs have passed\n"))?;
        Ok(None)
    }

    fn summary(&self) -> String {
        let [alone, leak, second] = self.complete_by_column;
        let mut text = format!(
            "| complete, of {} | {alone} | {leak} | {second} |\n\nthe reports are in {}\n",
            self.cases,
            printing::escaped_name(&self.report_dir)
        );
        for (heading, names) in
            [("complete, but in `Incomplete:`", &self.improved), ("lost facts", &self.regressed)]
        {
            if !names.is_empty() {
                text += &format!("{heading}: {}\n", printing::escaped(&names.join(" ")));
            }
        }
        text
    }
}
