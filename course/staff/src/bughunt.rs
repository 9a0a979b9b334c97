//! `bughunt` shows that the tests catch bugs. It injects each seeded bug of the catalogue
//! (`course/bugs/`) into a copy of the workspace, and reports which tests catch it.
//!
//! ```console
//! $ scripts/bughunt raft
//! ```
//!
//! `docs/bugs.md` explains the catalogue and the table. For each bug, bughunt builds the
//! tests of the bug's package. Then it runs the course's tests until one fails, and the
//! torture tests (`_X`) until one fails. A failure counts only if the same test passes
//! with the same seed without the bug.
//!
//! The catalogue also has patches with other verdicts, such as correct variations. bughunt tries
//! them if the user names them: see `course/bugs/README.md`.
//!
//! # Source files
//!
//! | file | contents |
//! |---|---|
//! | `options` | the command line |
//! | `temp_copy` | a copy of the workspace |
//! | `queue` | which copy gets which bug |
//! | `runners` | how simulations run, and which failures count |
//! | `search` | the search for a failure that is due to the bug |
//! | `hunt` | the hunt for one bug |
//! | `verify` | the patches that are not bugs |
//! | `combinations` | `--combine`, which applies several variations together |
//! | `table` | the table, for a terminal and in Markdown |
//! | `check`, `refresh` | `--check` and `--refresh`, which maintain the patches |
//! | `hunks` | where the hunks of a patch match |
//! | `rule_coverage` | which rules of the handbook have a bug |
//! | `plans` | `--plans`, which checks the steps of the chapters |
//! | `report_score`, `facts` | `--reports`, which measures the failure reports |
//! | `stored_reports` | the reports in `course/bugs/reports`, with which `--reports` compares |
//! | `exercise` | `--play` and `--reveal` |

mod check;
mod combinations;
mod exercise;
mod facts;
mod hunks;
mod hunt;
mod options;
mod plans;
mod queue;
mod refresh;
mod report_score;
mod rule_coverage;
mod runners;
mod search;
mod stored_reports;
mod table;
mod temp_copy;
mod verify;

use std::collections::BTreeMap;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::Duration;

use anyhow::{Error, Result, anyhow, bail};
use handout::git;
use indicatif::{ProgressBar, ProgressStyle};
use toolbox::plural::pluralize;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::Workspace;
use toolbox::stdout;

use crate::catalogue::{self, Bug, BugKind, Patch};
use hunt::{Hunter, Outcome};
use options::Options;
use queue::BugQueue;
use temp_copy::TempCopy;

/// The exit status if the tests did not catch a bug or newly need views for it, if a report names a
/// wrong cause, or if another patch has an unexpected result.
const EXIT_UNEXPECTED: u8 = 1;

/// The exit status if the arguments or a patch are wrong, or the tests could not run.
const EXIT_ERROR: u8 = 2;

/// Runs the program. The exit status is 0 if the tests caught every bug, 1 if they
/// did not or if a report names a wrong cause, and 2 if bughunt could not do its work.
pub fn main() -> ExitCode {
    let options: Options = cli::parse(std::env::args_os(), EXIT_ERROR.into());
    run(&options).unwrap_or_else(|error| {
        printing::error_line!("error: {error:#}");
        ExitCode::from(EXIT_ERROR)
    })
}

fn run(options: &Options) -> Result<ExitCode> {
    toolbox::platform::require_unix("bughunt")?;
    if let Some(folder) = &options.reveal {
        return exercise::reveal(folder).map(|()| ExitCode::SUCCESS);
    }
    let stop = StopFlag::on_signals()?;
    let root = options.root()?;
    let all = catalogue::read(&root)?;
    let mut chosen = catalogue::select(&all, &options.bugs)?;
    if options.refresh {
        return refresh::run(&root, options.folder.as_deref(), &chosen, &stop);
    }
    if options.reports {
        let is_expected = report_score::run(&root, options, &all, &chosen, &stop)?;
        return Ok(if is_expected { ExitCode::SUCCESS } else { ExitCode::from(EXIT_UNEXPECTED) });
    }
    if options.bugs.is_empty() && !options.check && !options.plans {
        chosen.retain(|patch| patch.bug().is_some());
    }
    verify::check_splits(&chosen, &options.split)?;
    if options.with_reports {
        report_score::check_independent(&root, &chosen)?;
    }
    check::ensure_patches_apply(&root, &chosen)?;
    if options.plans {
        if !plans::run(&root, options, &chosen, &stop)? {
            return Ok(ExitCode::from(EXIT_UNEXPECTED));
        }
    } else if let Some(values) = &options.play {
        exercise::play(&root, catalogue::bugs(&chosen), values)?;
    } else if options.check {
        check::ensure_hunks_unambiguous(&root, &chosen)?;
        check::compile_sample(&root, options, &chosen, &stop)?;
        if options.bugs.is_empty() {
            stdout::print(rule_coverage::summary(&root, &all)?)?;
        }
    } else if options.combine {
        let combined = combinations::combine(&root, &chosen)?;
        return test_patches(&root, options, &all, &combined, stop);
    } else if options.copy {
        create_patched_copy(&root, options, &chosen)?;
    } else {
        return test_patches(&root, options, &all, &chosen, stop);
    }
    Ok(ExitCode::SUCCESS)
}

/// Makes a persistent copy of the workspace with one patch, and prints its path.
fn create_patched_copy(root: &Path, options: &Options, chosen: &[Patch]) -> Result<()> {
    let [patch] = chosen else { bail!("--copy needs the name of one patch") };
    let tree = TempCopy::copy(root, options.folder.as_deref())?;
    tree.apply(&patch.text)?;
    let folder = Workspace::at(root).target_folder()?.join("variations/tree");
    tree.sync_to(&folder)?;
    stdout::print([folder.as_os_str().as_encoded_bytes(), b"\n"].concat())
}

/// Hunts for the chosen bugs, and verifies the other chosen patches.
fn test_patches(
    root: &Path,
    options: &Options,
    all: &[Patch],
    chosen: &[Patch],
    stop: StopFlag,
) -> Result<ExitCode> {
    let bugs = catalogue::bugs(chosen);
    let others: Vec<&Patch> = chosen.iter().filter(|patch| patch.bug().is_none()).collect();
    let mut status = ExitCode::SUCCESS;
    if !bugs.is_empty() {
        status = hunt_all(root, options, &catalogue::bugs(all), &bugs, stop.clone())?;
    } else if others.is_empty() || options.output.is_some() {
        bail!("no bug is chosen, and the table has only bugs");
    }
    if !others.is_empty() && !verify::run(root, options, &others, &stop)? {
        status = ExitCode::from(EXIT_UNEXPECTED);
    }
    Ok(status)
}

fn hunt_all(
    root: &Path,
    options: &Options,
    all: &[Bug],
    chosen: &[Bug],
    stop: StopFlag,
) -> Result<ExitCode> {
    let output = options.output.as_deref().map(table::Document::open).transpose()?;
    let changes = git::changes(root).map_err(Error::msg)?;
    if changes > 0 {
        let files = pluralize(changes as u64, "file");
        printing::error_line!("note: the copies contain uncommitted changes ({files})");
    }
    let folder = options.folder.as_deref();
    let clean = TempCopy::copy(root, folder)?;
    let hunter = build_hunter(root, options, chosen, &clean, stop)?;
    let jobs = options.jobs().min(chosen.len() as u64);
    let copies = (0..jobs).map(|_| {
        let copy = TempCopy::copy(root, folder)?;
        copy.reuse_build(&clean.workspace())?;
        Ok(copy)
    });
    let copies = copies.collect::<Result<Vec<TempCopy>>>()?;
    let (findings, error) = hunt_in_parallel(&hunter, chosen, &copies);
    stdout::print(format!("{}\n", table::format_terminal(&findings)))?;
    if let Some(error) = error {
        bail!("{error:#} after {} of {} bugs", findings.len(), chosen.len());
    }
    if options.without_views {
        stdout::print(table::views_summary(&findings))?;
    }
    if let Some(document) = output {
        document.write(all, &findings)?;
    }
    exit_code(&findings)
}

/// Builds the unpatched tests, against which the hunter checks for false alarms.
fn build_hunter(
    root: &Path,
    options: &Options,
    chosen: &[Bug],
    clean: &TempCopy,
    stop: StopFlag,
) -> Result<Hunter> {
    clean.reuse_build(&Workspace::at(root))?;
    let workspace = clean.workspace();
    let metadata = workspace.metadata()?;
    let lab_of = |Bug { package, .. }: &Bug| match metadata.find_lab(package) {
        Some(lab) => Ok((package.clone(), lab)),
        None => bail!("the package {package} has no tests/{package}"),
    };
    let labs = chosen.iter().map(lab_of).collect::<Result<BTreeMap<_, _>, _>>()?;
    printing::error_line!("building the tests without a bug");
    let mut hunter = Hunter::new(options, &stop)?;
    for (package, lab) in labs {
        // Build one package at a time, as the hunt will do. If Cargo builds several
        // packages together, it may choose other features for their dependencies. The
        // hunt would then build these dependencies again.
        let tests = unless_interrupted(&stop, workspace.patched_tests(lab))?;
        hunter.clean_tests.insert(package, tests);
    }
    Ok(hunter)
}

/// Hunts for the bugs, one at a time in each copy. Returns the findings in the order of
/// the bugs. If an error ended the hunt early, also returns this error.
fn hunt_in_parallel<'a>(
    hunter: &Hunter,
    bugs: &'a [Bug],
    copies: &[TempCopy],
) -> (Vec<(&'a Bug, Outcome)>, Option<Error>) {
    let style = ProgressStyle::with_template("{bar:30} {pos}/{len} bugs, {elapsed}, {eta} left");
    let bar = ProgressBar::new(bugs.len() as u64).with_style(style.expect("the template is valid"));
    bar.enable_steady_tick(Duration::from_secs(1));
    let queue = Mutex::new(BugQueue::new(bugs));
    let next = |previous| queue.lock().expect("no worker panics here").take(previous);
    let work = |copy: &TempCopy| {
        let mut findings = Vec::new();
        while let Some(bug) = next(findings.last().map(|&(bug, _)| bug)) {
            match hunter.hunt(copy, bug) {
                Ok(finding) => findings.push((bug, finding)),
                Err(error) => {
                    // Empty the queue, so that the other workers end too.
                    *queue.lock().expect("no worker panics here") = BugQueue::default();
                    return (findings, Some(error));
                }
            }
            let (_, finding) = findings.last().expect("a finding was just added");
            bar.suspend(|| printing::error_line!("{}: {}", bug.name, table::summary(finding)));
            bar.inc(1);
        }
        (findings, None)
    };
    let results: Vec<_> = std::thread::scope(|scope| {
        let workers: Vec<_> = copies.iter().map(|copy| scope.spawn(|| work(copy))).collect();
        workers.into_iter().map(|worker| worker.join().expect("no worker panics")).collect()
    });
    bar.finish_and_clear();
    let (findings, errors): (Vec<_>, Vec<_>) = results.into_iter().unzip();
    let mut findings: Vec<_> = findings.into_iter().flatten().collect();
    findings.sort_by_key(|(bug, _)| &bug.name);
    (findings, errors.into_iter().flatten().next())
}

fn exit_code(findings: &[(&Bug, Outcome)]) -> Result<ExitCode> {
    let broken = findings.iter().find(|(_, finding)| matches!(finding, Outcome::DoesNotCompile(_)));
    if let Some((bug, _)) = broken {
        bail!("{} does not compile", bug.name);
    }
    let mut is_bad = false;
    for (bug, finding) in findings {
        is_bad |= bug.kind != BugKind::Cost && !finding.is_caught();
        if finding.needs_views() && bug.must_fail_without_views() {
            runners::report_undeclared_views(&bug.name);
            is_bad = true;
        }
        if let Some(((caught, wrong), right)) = finding.misdiagnosis(bug).zip(bug.cause.as_ref()) {
            let (name, test) = (&bug.name, &caught.test);
            printing::error_line!(
                "{name}: the report of {test} names the cause {wrong}, not {right}"
            );
            is_bad = true;
        }
    }
    Ok(if is_bad { ExitCode::from(EXIT_UNEXPECTED) } else { ExitCode::SUCCESS })
}

/// Returns `result`, or an error after Ctrl-C, which also kills the processes that compute it.
fn unless_interrupted<T>(stop: &StopFlag, result: Result<T>) -> Result<T> {
    if stop.interrupted() { Err(anyhow!("interrupted")) } else { result }
}
