//! Defines the command line of the grader. Users reach it through `lab`, so it has that name.

use std::path::PathBuf;

use clap::{Parser, Subcommand};

/// Grades code.
#[derive(Debug, Parser)]
#[command(name = "lab", bin_name = "lab", version)]
pub(super) struct Cli {
    #[command(subcommand)]
    pub(super) command: Subcommands,
}

/// What to do.
#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "a program has only one")]
pub(super) enum Subcommands {
    /// Grade the code of students with the tests of this repository.
    Grade(Options),
    /// Check that the grader works on this machine, with the solutions of this repository.
    Check {
        #[command(flatten)]
        rules: Rubric,
        #[command(flatten)]
        host: SandboxArgs,
    },
    /// Join the JSON files of `lab grade --shard`, or write one in other formats.
    Merge {
        /// The files that --json has written.
        #[arg(value_name = "FILES", required = true)]
        parts: Vec<PathBuf>,
        #[command(flatten)]
        files: Outputs,
    },
    /// Write the archive of an autograder for Gradescope.
    Gradescope(Gradescope),
}

/// How to grade.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct Options {
    /// The submission: a folder or a zip or tar archive, with the code of each lab in LAB/src.
    /// Other files do not count.
    #[arg(value_name = "DIR")]
    pub(super) folder: PathBuf,

    /// DIR contains many submissions, each in a folder or an archive of its own. It may be the
    /// download of Blackboard, Canvas, Moodle or Gradescope, also as one archive.
    #[arg(long)]
    pub(super) all: bool,

    #[command(flatten)]
    pub(super) rules: Rubric,

    #[command(flatten)]
    pub(super) host: SandboxArgs,

    #[command(flatten)]
    pub(super) files: Outputs,

    /// Keep the grades in the --json file, including those of students who are not in DIR.
    /// Grade only new and changed code, and results that the load or the time limit has put in doubt.
    #[arg(long, requires = "json")]
    pub(super) resume: bool,

    /// Grade only every Nth submission, from the Ith on. `lab merge` joins the results, and takes
    /// the roster.
    #[arg(long, value_name = "I/N", requires = "all", conflicts_with = "roster")]
    pub(super) shard: Option<String>,

    /// End all runs after this time, and give points for the runs so far. The result is then in doubt.
    #[arg(long, value_name = "SECONDS", conflicts_with = "all")]
    pub(super) time_limit: Option<u64>,

    /// Write the result as Gradescope's results.json.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["all", "resume"])]
    pub(super) gradescope: Option<PathBuf>,
}

/// Which tests count, and how.
#[derive(Debug, Default, clap::Args)]
pub(super) struct Rubric {
    /// Grade only these tests, parts or labs, with the names that dstest accepts [default:
    /// all labs in the submission].
    #[arg(value_name = "TESTS")]
    pub(super) tests: Vec<String>,

    /// Number of runs of each test in virtual time, each with a different seed [default: 10, or 50
    /// with --fair].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..1 << 32))]
    pub(super) seeds: Option<u64>,

    /// Number of runs of each test in real time [default: one run of the first test of
    /// each part, and of Raft's tests `persist_*`]. With 0, no static is checked.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(0..1 << 32))]
    pub(super) real: Option<u64>,

    /// In real-time runs, start each server as a process, in all labs that support it [default:
    /// only in Raft]. See docs/processes.md.
    #[arg(long)]
    pub(super) processes: bool,

    /// Year of the course, from 2013 on. It sets the labs, their parts and their tests [default:
    /// the year of most submissions, or else 2023].
    #[arg(long, value_name = "YEAR")]
    pub(super) year: Option<u16>,

    /// Use the solutions of this repository for these labs, and not the student's code. So
    /// a later lab can be graded on its own.
    #[arg(long, value_name = "LABS", value_delimiter = ',')]
    pub(super) with_solution: Vec<String>,

    /// A table of points like scripts/points.toml [default: those of course/course.toml].
    #[arg(long, value_name = "FILE")]
    pub(super) points: Option<PathBuf>,

    /// Derive the seeds from the text in this file and the test's name [default: 1, 2, 3, ...].
    #[arg(long, value_name = "FILE")]
    pub(super) secret: Option<PathBuf>,

    /// A test loses 2 % of its points for each 1 % of its runs that fail [default: it loses all
    /// for one failure].
    #[arg(long)]
    pub(super) by_rate: bool,

    /// The recommended scheme: --by-rate, 50 seeds, and for a whole lab also its torture tests (X),
    /// of which the worst counts.
    #[arg(long, requires = "secret")]
    pub(super) fair: bool,
}

impl Rubric {
    /// Returns the command line that has these rules, except for their files.
    pub(super) fn to_args(&self, year: u16) -> Vec<String> {
        let Rubric {
            tests,
            seeds,
            real,
            processes,
            with_solution,
            by_rate,
            fair,
            year: _,
            points: _,
            secret: _,
        } = self;
        let mut words = tests.clone();
        words.push(format!("--year={year}"));
        words.extend(seeds.map(|seeds| format!("--seeds={seeds}")));
        words.extend(real.map(|real| format!("--real={real}")));
        words.extend(with_solution.iter().map(|lab| format!("--with-solution={lab}")));
        let flags = [(by_rate, "--by-rate"), (fair, "--fair"), (processes, "--processes")];
        words.extend(
            flags.iter().filter(|(is_set, _)| **is_set).map(|(_, flag)| (*flag).to_owned()),
        );
        words
    }
}

/// How the machine is protected.
#[derive(Debug, clap::Args)]
pub(super) struct SandboxArgs {
    /// Stop if bubblewrap does not work, even with --user-id or in `lab check`.
    #[arg(long)]
    pub(super) require_isolation: bool,

    /// Use no sandbox. The code can then read and change your files, so you must trust it.
    #[arg(long, conflicts_with_all = ["require_isolation", "user_id"])]
    pub(super) no_isolation: bool,

    /// The memory that a run may use [default: 1024, or 4096 if its servers are processes].
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u64).range(1..1 << 30))]
    pub(super) memory: Option<u64>,

    /// For root in a container: compile as the user ID, and run the tests as the user ID + 1.
    /// Nobody else may have these numbers. These users get no network, and must not be able to read
    /// this repository.
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(u32).range(1..1 << 31))]
    pub(super) user_id: Option<u32>,
}

/// Where the results go, and which ones.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct Outputs {
    /// Write the results as JSON.
    #[arg(long, value_name = "FILE")]
    pub(super) json: Option<PathBuf>,

    /// Write the results as JUnit XML.
    #[arg(long, value_name = "FILE")]
    pub(super) junit: Option<PathBuf>,

    /// Write the results as an HTML page.
    #[arg(long, value_name = "FILE")]
    pub(super) page: Option<PathBuf>,

    /// Write the points as CSV, with a column for each part.
    #[arg(long, value_name = "FILE")]
    pub(super) csv: Option<PathBuf>,

    /// Write a report for each student into this folder.
    #[arg(long, value_name = "FOLDER")]
    pub(super) reports: Option<PathBuf>,

    /// The students: the gradebook export of Blackboard, Canvas or Gradescope, Moodle's grading
    /// worksheet, Classroom 50's roster, or a CSV file with a column ID, Email or File. It
    /// decides who owns each upload.
    #[arg(long, value_name = "FILE")]
    pub(super) roster: Option<PathBuf>,

    /// The roster's column for the grades. Points scale to its maximum [default: Grade, Points,
    /// Score or Total Score].
    #[arg(long, value_name = "NAME", requires = "roster")]
    pub(super) column: Option<String>,

    /// Write the copy of the roster with the grades here [default: NAME-graded.csv for the roster
    /// NAME.csv].
    #[arg(long, value_name = "FILE", requires = "roster")]
    pub(super) gradebook: Option<PathBuf>,

    /// Keep all grades that the roster has, and the edits of its copy. A difference then gives no exit status 1, but a
    /// result in doubt still does [default: replace only the grader's own grade for an earlier upload].
    #[arg(long, requires = "roster")]
    pub(super) keep_grades: bool,

    /// Replace all numbers in the roster and its copy, also those that somebody has entered.
    #[arg(long, requires = "roster", conflicts_with = "keep_grades")]
    pub(super) replace_grades: bool,

    /// These two submissions belong to one student. The second one counts, unless their platform
    /// records which is later, which Canvas does only for equal file names. The JSON file remembers
    /// this.
    #[arg(long, num_args = 2, value_names = ["EARLIER", "LATER"])]
    pub(super) same: Vec<String>,

    /// Discard the grades of other submissions in the output files, and keep no backup.
    #[arg(long)]
    pub(super) overwrite: bool,
}

impl Outputs {
    pub(super) fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        [&self.json, &self.junit, &self.page, &self.csv, &self.gradebook, &self.reports]
            .into_iter()
            .flatten()
    }
}

/// What an autograder does.
#[derive(Debug, clap::Args)]
pub(super) struct Gradescope {
    /// The zip archive to write.
    pub(super) file: PathBuf,

    #[command(flatten)]
    pub(super) rules: Rubric,

    /// The timeout in the settings of the assignment.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=40))]
    pub(super) minutes: u64,

    /// The memory in the settings of the assignment.
    #[arg(long, value_name = "MB", default_value_t = 768, value_parser = clap::value_parser!(u64).range(384..1 << 30))]
    pub(super) memory: u64,
}

const AFTER_HELP: &str = "\
Examples:
  scripts/lab grade ../alice
  scripts/lab grade ../alice 2A 2B --seeds 100
  scripts/lab grade --all ../submissions raft --fair --secret ../secret --csv grades.csv

The submissions run in a sandbox: see docs/sandbox.md.

Exit status: 0 if all submissions were graded, whatever their points; 1 if some were not,
or a grade is in doubt or has not reached its student; 2 after an error.";

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn clap_accepts_the_definition() {
        Cli::command().debug_assert();
    }
}
