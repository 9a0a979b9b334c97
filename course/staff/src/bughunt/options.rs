//! Defines the command line of `bughunt`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Parser;
use toolbox::files::error_context;
use toolbox::shared_options::parse_seed;

/// Injects the bugs of the catalogue one by one into a copy of the workspace, and reports
/// which tests catch them.
#[derive(Debug, Parser)]
#[command(name = "bughunt", version, after_help = AFTER_HELP)]
pub(crate) struct Options {
    /// Bugs to inject: packages (raft) or names (raft/half-elects, half-elects). Also other
    /// patches: variations, splits, rules, leaks, statics, or their names [default: all bugs].
    #[arg(value_name = "BUGS")]
    pub(crate) bugs: Vec<String>,

    /// Maximum number of seeds per test [default: 300 for the course's tests, 50 for the
    /// torture tests; 3 for a variation, a rule or a harmless split, 1 for any other split,
    /// 30 for a static, 100 for a report, 5 for a step of a plan].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) seeds: Option<u64>,

    /// The first seed for a variation, a split, a static, a report or a plan. Bugs always begin
    /// with 1.
    #[arg(long, value_name = "SEED", default_value = "1", value_parser = parse_seed)]
    pub(crate) first_seed: u64,

    /// Try only this split, or the bug for this rule (paxos:3). You can repeat the option.
    #[arg(long, value_name = "NAME")]
    pub(crate) split: Vec<String>,

    /// Time limit in seconds to find a bug. The course's tests and the torture tests
    /// each get this time. The limit is on CPU time for simulations, and on wall-clock
    /// time for other tests [default: 10 for the course's tests, 150 for the torture tests].
    #[arg(long, value_name = "N")]
    pub(crate) seconds: Option<f64>,

    /// Time limit in seconds for one run, on the wall clock. A run that reaches it has caught
    /// nothing [default: 100 for a bug, 1200 for any other patch].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    timeout: Option<u64>,

    /// List the bugs that the tests catch only with `view` methods, which the grader ignores. This
    /// also searches without views for the bugs whose patches declare `Needs views:`.
    #[arg(long)]
    pub(crate) without_views: bool,

    /// Go on with the next bug as soon as one test has caught this one.
    #[arg(long, conflicts_with_all = ["mode", "output"])]
    pub(crate) first_catch: bool,

    /// Number of bugs to test at the same time, each in its own copy. For other patches,
    /// the number of tests [default: one more than the number of cores].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    jobs: Option<u64>,

    /// Write the table as Markdown into this file, between the lines
    /// `<!-- bughunt: begin -->` and `<!-- bughunt: end -->`. The rows of bugs that this
    /// run does not test stay unchanged.
    #[arg(long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,

    /// The folder for the copies [default: the system's folder for temporary files].
    #[arg(long, value_name = "DIR")]
    pub(crate) folder: Option<PathBuf>,

    /// Adapt the patches that --check rejects to the changed code, and list those that you
    /// must rebase by hand.
    #[arg(long, group = "mode")]
    pub(crate) refresh: bool,

    /// Check only that every patch applies unambiguously, and list the rules of the handbook that
    /// lack a bug.
    #[arg(long, group = "mode")]
    pub(crate) check: bool,

    /// Also check that N of the patches compile. The current commit determines which
    /// patches these are.
    #[arg(long, value_name = "N", requires = "check")]
    pub(crate) compile: Option<usize>,

    /// Test the chosen variations in combination: for each entry of their `Tests:` lines, the
    /// largest set of variations that pass these tests, and whose patches apply together.
    #[arg(long, group = "mode", requires = "bugs", conflicts_with_all = ["split", "output"])]
    pub(crate) combine: bool,

    /// Only make a copy with one patch, in target/variations/tree, and print its path.
    #[arg(long, group = "mode")]
    pub(crate) copy: bool,

    /// Check that the failure reports contain the `Facts:` of their bug's patch, compare them with
    /// those in course/bugs/reports, and save them in target/reports.
    #[arg(long, group = "mode", conflicts_with_all = ["output", "without_views", "seconds"])]
    pub(crate) reports: bool,

    /// With --reports: run each bug only alone, and not with a leak or a second bug.
    #[arg(long, requires = "reports")]
    alone: bool,

    /// With --reports: write the new reports to course/bugs/reports. Implies --alone.
    #[arg(long, requires = "reports")]
    pub(crate) renew: bool,

    /// After the bugs for a lab's rules, do what `--reports --alone` does, in the same build. The
    /// lab must not depend on another one.
    #[arg(long, group = "mode", conflicts_with = "split")]
    pub(crate) with_reports: bool,

    /// Check the plans of the chapters: one of a step's tests must fail without the step, and all
    /// must pass without the later steps.
    #[arg(long, group = "mode", conflicts_with_all = ["split", "output", "without_views", "seconds"])]
    pub(crate) plans: bool,

    /// Make a copy of the workspace with one bug for you to find: bug number N, or a
    /// random bug. DIR is the folder for the copy [default: a new folder next to this
    /// clone].
    #[arg(long, group = "mode", value_names = ["N", "DIR"], num_args = 0..=2)]
    pub(crate) play: Option<Vec<String>>,

    /// Show which bug `--play` put into this folder.
    #[arg(long, group = "mode", value_name = "DIR")]
    pub(crate) reveal: Option<PathBuf>,

    /// The Cargo.toml of another workspace with a catalogue [default: the workspace that
    /// contains scripts/bughunt; for an installed bughunt, the one around the current folder].
    #[arg(long, value_name = "PATH")]
    pub(crate) manifest_path: Option<PathBuf>,
}

const AFTER_HELP: &str = "\
bughunt never changes the sources in the working tree. It copies the files as they are now, with \
uncommitted changes and without ignored files. In the working tree, only \
three options write files: --refresh rewrites patches, --output writes the table, and --renew \
writes reports. \
docs/bugs.md explains the method.

A cell of the table has the test and the seed that caught the bug, and the CPU time until then. \
`names CAUSE` is the cause in the report, and `only with views` means that only a check of the \
servers' views found the bug. The other cells are:
  missed       all runs passed
  not decided  the time ran out, or a test reached --timeout or ran out of resources
  false alarm  the test fails without the bug too, so the test is wrong
  not run      with --first-catch, the other group of tests caught the bug

Exit status: 0 if tests caught every bug; 1 if a bug escaped or newly needs views, if another patch or a step of a plan has an \
unexpected result, or if a failure report \
names another cause than that of the bug, has lost a fact or differs from the stored one; 2 if \
the arguments or a patch are wrong, if bughunt could not run the tests, or on Ctrl-C. Bugs that only cost time do \
not affect the status if they escape.";

impl Options {
    /// Returns the number of jobs that run at the same time.
    pub(crate) fn jobs(&self) -> u64 {
        let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u64);
        // MapReduce's tests mostly wait, so their copy needs no core of its own.
        self.jobs.unwrap_or(cores + 1)
    }

    /// Returns whether the cases of the reports also run with a leak, and with a second bug.
    pub(crate) fn adds_bugs(&self) -> bool {
        !(self.alone || self.renew || self.with_reports)
    }

    pub(crate) fn timeout(&self, default: Duration) -> Duration {
        self.timeout.map_or(default, Duration::from_secs)
    }

    /// Returns the top folder of the workspace.
    pub(crate) fn root(&self) -> Result<PathBuf> {
        let Some(manifest) = &self.manifest_path else { return Ok(toolbox::root::find()?.folder) };
        let found = manifest.canonicalize();
        let found = found.with_context(|| error_context("read", manifest))?;
        Ok(found.parent().expect("a file has a parent").to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn clap_accepts_the_definition() {
        Options::command().debug_assert();
    }
}
