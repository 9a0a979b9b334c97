//! `bughunt --reports` scores failure reports: each must mention the details that its seeded bug
//! lists under `Facts:`, and the report of the bug alone must equal the stored one.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use toolbox::files::{self, error_context};
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::{PLAIN_SOLUTION_PREFIX, Test, Workspace};
use toolbox::runner::{Clock, Runner, Seeds};
use toolbox::stdout;

use super::facts::{self, FunctionIndex};
use super::options::Options;
use super::runners::counts_as_caught;
use super::stored_reports::{self, StoredReports};
use super::temp_copy::TempCopy;
use super::verify::{self, TIMEOUT};
use super::{search, unless_interrupted};
use crate::catalogue::{Patch, ReportCase, ReportCases, TestFilter};
use crate::copies;

/// The default number of seeds within which the test of a case must fail.
const MAX_SEEDS: u64 = 500;

const COLUMNS: [&str; 3] = ["alone", "with a leak", "with a second bug"];

/// Runs cases, and counts their reports.
struct Scorer<'a> {
    root: &'a Path,
    options: &'a Options,
    runner: Runner,
    report_dir: PathBuf,
    cases: usize,
    /// For each column of the table, the number of reports that have all their facts.
    complete_by_column: Vec<usize>,
    /// The reports that lack a fact, and are not declared as incomplete.
    regressed: Vec<String>,
    /// The reports that accuse a server, but do not cite the function with the bug; and needless exemptions.
    accusing: Vec<String>,
    /// The reports that are declared as incomplete, but now have all their facts.
    improved: Vec<String>,
    /// The patches whose reports differ from the stored ones.
    changed: Vec<String>,
}

/// Prints the score of the chosen patches. Returns whether all reports are as expected.
pub(super) fn run(
    root: &Path,
    options: &Options,
    all: &[Patch],
    chosen: &[Patch],
    stop: &StopFlag,
) -> Result<bool> {
    validate_bug_names(all, chosen, &options.split)?;
    let workspace = patch_all(root, options, all, &report_dir(root)?.join("tree"))?;
    score(root, options, chosen, &workspace, stop)
}

/// Does what [`run`] does, in a copy that already has the patches.
pub(super) fn score<'a>(
    root: &Path,
    options: &Options,
    chosen: impl IntoIterator<Item = &'a Patch>,
    workspace: &Workspace,
    stop: &StopFlag,
) -> Result<bool> {
    let columns = if options.adds_bugs() { &COLUMNS[..] } else { &COLUMNS[..1] };
    // A report replays its run, so a limit that suits the hunt may be too short on a busy machine.
    let timeout = if options.with_reports { TIMEOUT } else { options.timeout(TIMEOUT) };
    let runner = Runner::new(Clock::Virtual, Some(timeout), stop.clone());
    let mut scorer = Scorer {
        root,
        options,
        runner: runner.context("cannot create a temporary folder")?,
        report_dir: report_dir(root)?,
        cases: 0,
        complete_by_column: vec![0; columns.len()],
        regressed: Vec::new(),
        accusing: Vec::new(),
        improved: Vec::new(),
        changed: Vec::new(),
    };
    let rule = "---|".repeat(columns.len());
    stdout::print(format!("| case | {} |\n|---|{rule}\n", columns.join(" | ")))?;
    for patch in chosen {
        let scored = unless_interrupted(stop, scorer.score_patch(patch, workspace));
        scored.with_context(|| patch.name.clone())?;
    }
    stdout::print(scorer.summary())?;
    Ok(scorer.regressed.is_empty() && scorer.accusing.is_empty() && scorer.changed.is_empty())
}

/// Creates the folder for the whole output of each case.
fn report_dir(root: &Path) -> Result<PathBuf> {
    let folder = Workspace::at(root).target_folder()?.join("reports");
    fs::create_dir_all(&folder).with_context(|| error_context("create", &folder))?;
    Ok(folder)
}

/// Checks that each patch gives its stored reports without the other patches. The reports of
/// kvraft, for example, show the state of the patched Raft.
pub(super) fn check_independent(root: &Path, chosen: &[Patch]) -> Result<()> {
    let metadata = Workspace::at(root).metadata()?;
    for patch @ Patch { name, .. } in chosen {
        let (lab, _) = patch.report_cases().with_context(|| format!("{name} has no `Facts:`"))?;
        let is_layered = metadata.uses_plain_solution(&format!("{PLAIN_SOLUTION_PREFIX}{lab}"));
        ensure!(!is_layered, "{lab} depends on another lab: use --reports --alone for {name}");
    }
    Ok(())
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
    fn score_patch(&mut self, patch: &Patch, workspace: &Workspace) -> Result<()> {
        let Some((binary, cases)) = patch.report_cases() else { return Ok(()) };
        let wanted = &self.options.split;
        let mut list = cases.list.clone();
        list.retain(|case| wanted.is_empty() || wanted.contains(&case.switch));
        if list.is_empty() {
            return Ok(());
        }
        let mut functions = FunctionIndex::default();
        for file in patch.text.lines().filter_map(|line| line.strip_prefix("+++ b/")) {
            let path = workspace.manifest.with_file_name(file);
            let source = fs::read_to_string(&path).with_context(|| error_context("read", &path))?;
            functions.add_file(&path, &source)?;
        }
        for fact in list.iter().flat_map(|case| &case.facts) {
            functions.ensure_functions_exist(fact)?;
        }
        let whole = TestFilter { binary: binary.to_owned(), text: String::new() };
        let tests = verify::build_tests(workspace, &[whole])?;
        let mut stored = StoredReports::read(self.root, patch)?;
        for case in &list {
            let test = tests.iter().find(|test| test.name() == case.test);
            let test = test.with_context(|| format!("{binary} has no test {}", case.test))?;
            // The report's commands name the package that has the test in a student's workspace.
            let test = Test { package: binary.to_owned(), ..test.clone() };
            self.score_case(case, cases, &test, &functions, &mut stored)?;
        }
        if self.options.renew {
            stored.write(&cases.list)?;
        } else if !self.options.with_reports && !self.root.join(stored_reports::FOLDER).exists() {
            printing::error_line!("note: the catalogue stores no reports; --renew writes them");
        } else if stored.print_diff(&cases.list)? {
            self.changed.push(patch.name.clone());
        }
        Ok(())
    }

    /// Scores the reports of a case, and prints its row.
    fn score_case(
        &mut self,
        case: &ReportCase,
        cases: &ReportCases,
        test: &Test,
        functions: &FunctionIndex,
        stored: &mut StoredReports,
    ) -> Result<()> {
        let columns = [
            (case.name(), case.switch.clone()),
            (case.name() + "+leak", format!("{},{}", case.switch, cases.leak_bug)),
            (case.name() + "+second", format!("{},{}", case.switch, cases.second_bug)),
        ];
        self.runner.checks_state = case.checks_state;
        self.cases += 1;
        let mut row = format!("| {} |", case.name());
        for (column, (name, switches)) in (0..self.complete_by_column.len()).zip(columns) {
            let failure = self.save_report(&name, test, &switches)?;
            if column == 0 {
                stored.set(case, failure.as_ref());
            }
            let mut lacking = Vec::new();
            if let Some((_, report)) = failure {
                for fact in case.facts.iter().filter(|it| !facts::has_fact(&report, it, functions))
                {
                    lacking.push(fact.text.replace('|', "or"));
                }
                // With further bugs, the accusation may be about one of those.
                // The exempt cases must trigger the check, which shows that it still reads reports.
                let is_exempt = cases.cites_caller.contains(&case.name());
                if column == 0
                    && facts::accuses_other_code(&report, &case.switch, functions) != is_exempt
                {
                    self.accusing.push(name.clone());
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
    ) -> Result<Option<(u64, String)>> {
        // The width and the paths are those that a student sees. A backtrace is slow, and would
        // name functions that the report lacks.
        let variables = [
            ("SPLIT", switches),
            ("COLUMNS", "80"),
            ("TESTER_HIDDEN_FOLDER", "course/plain/"),
            ("RUST_BACKTRACE", "0"),
        ];
        let variables = variables.map(|(name, value)| (name.into(), value.into()));
        let test = Test { env_vars: variables.into(), ..test.clone() };
        let path = self.report_dir.join(name.replace([':', '/'], "-") + ".txt");
        let seeds = Seeds {
            start: self.options.first_seed,
            count: self.options.seeds.unwrap_or(MAX_SEEDS),
        };
        for seed in (0..seeds.count).map(|offset| seeds.nth(offset)) {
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
        let counts = Vec::from_iter(self.complete_by_column.iter().map(usize::to_string));
        let mut text = format!(
            "| complete, of {} | {} |\n\nthe reports are in {}\n",
            self.cases,
            counts.join(" | "),
            printing::escaped_name(&self.report_dir)
        );
        for (heading, names) in [
            ("changed (read the diff, then run --reports --renew)", &self.changed),
            ("complete, but in `Incomplete:`", &self.improved),
            ("lost facts", &self.regressed),
            ("accuse other code than the bug's, or need no `Cites a caller:`", &self.accusing),
        ] {
            if !names.is_empty() {
                text += &format!("{heading}: {}\n", printing::escaped(&names.join(" ")));
            }
        }
        text
    }
}
