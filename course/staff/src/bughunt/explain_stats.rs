//! `bughunt --explain` measures how far `lab explain` shrinks the failing runs of seeded bugs.

use std::path::Path;

use anyhow::{Context, Result};
use scripts::explain::Explain;
use scripts::explain::{Explanation, explain};
use toolbox::files;
use toolbox::runner::names::Years;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::{PLAIN_SOLUTION_PREFIX, Workspace};
use toolbox::runner::{Clock, replay};
use toolbox::stdout;

use super::hunt::Hunter;
use super::options::Options;
use super::temp_copy::TempCopy;
use super::unless_interrupted;
use crate::catalogue::{self, Bug, BugKind};

const TABLE_HEADER: &str = "| bug | RPCs | faults | virtual s | tries |\n|---|---|---|---|---|\n";

/// Explains `count` bugs, one after the other, because each search uses all cores.
pub(super) fn run(
    root: &Path,
    options: &Options,
    bugs: Vec<Bug>,
    count: usize,
    stop: StopFlag,
) -> Result<()> {
    let tree = TempCopy::copy(root, options.folder.as_deref())?;
    tree.reuse_build(&Workspace::at(root))?;
    let mut hunter = Hunter::new(options, &stop)?;
    // Here, `--seconds` is the time of `lab explain`.
    hunter.max_secs = None;
    let seconds = options.seconds.map_or(30, |seconds| seconds.ceil() as u64);
    stdout::print(TABLE_HEADER)?;
    for bug in sample_bugs(bugs, count) {
        let applied = tree.apply(&bug.text)?;
        let cells = explain_bug(&hunter, &tree.workspace(), &bug, seconds);
        let cells = unless_interrupted(&stop, Ok(cells))?;
        let cells = cells.unwrap_or_else(|error| format!("{error:#} | | |"));
        stdout::print(format!("| {} | {cells} |\n", bug.name))?;
        applied.revert()?;
    }
    Ok(())
}

/// Samples safety bugs deterministically, half of them from the plain solutions.
fn sample_bugs(mut bugs: Vec<Bug>, count: usize) -> Vec<Bug> {
    bugs.retain(|bug| bug.kind == BugKind::Safety);
    catalogue::shuffle(&mut bugs, "explain");
    let (mut plain, mut others): (Vec<_>, Vec<_>) =
        bugs.into_iter().partition(|bug| bug.package.starts_with(PLAIN_SOLUTION_PREFIX));
    plain.truncate(count.div_ceil(2).max(count.saturating_sub(others.len())));
    others.truncate(count - plain.len());
    plain.extend(others);
    plain.sort_by(|one, other| one.name.cmp(&other.name));
    plain
}

/// Explains a seeded bug, and returns its cells of the table.
fn explain_bug(hunter: &Hunter, workspace: &Workspace, bug: &Bug, seconds: u64) -> Result<String> {
    let all = workspace.tests(&Vec::from_iter(workspace.metadata()?.find_lab(&bug.package)))?;
    let (test, seed) = hunter.find_failure(&all)?.context("no test fails")?;
    let named = Vec::from_iter(all.iter().filter(|one| one.name() == test).cloned());
    let output = Path::new("bundles/stories").join(&bug.name);
    let options = Explain {
        test,
        seed: Some(seed),
        seconds,
        json: None,
        output,
        release: false,
        features: Default::default(),
    };
    let replay = replay::CommandBuilder::new(Clock::Virtual, workspace, None, |_| None);
    let Explanation { text, json: figures } =
        explain(&options, &named, &all, Years::new(None, None), &replay)?;
    files::write(Some(&options.output.join("output.txt")), || {
        printing::escaped_lines(&text).into()
    })?;
    let cell = |field, digits| {
        let [old, new] = ["original", "shortest"].map(|run| figures[run][field].as_f64());
        format!("{:.digits$} → {:.digits$}", old.unwrap_or_default(), new.unwrap_or_default())
    };
    let cells = [cell("rpcs", 0), cell("faults", 0), cell("virtual_s", 1)].join(" | ");
    Ok(format!("{cells} | {}", figures["tries"]))
}
