//! The command line.

use std::path::PathBuf;

use clap::{Parser, Subcommand};

use handout::course::USUAL_YEAR;

/// Shows the next step in the labs, explains failures, and grades the code of students.
#[derive(Debug, Parser)]
#[command(name = "lab", version)]
pub(super) struct Cli {
    #[command(subcommand)]
    pub(super) command: Subcommands,
}

/// What to do.
#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "a program has only one")]
pub(super) enum Subcommands {
    /// Show the state of each part of the labs: which tests have passed, and in how many
    /// runs. The figures come from `cargo test` and from scripts/dstest.
    Status,
    /// Show the next step: what to read, and which command to run.
    Next,
    /// Run the servers of a key/value lab as processes, with their data on the disk.
    Cluster(super::cluster::Options),
    /// Search for a short run with the same failure, and tell it step by step.
    Explain(Explain),
    /// Grade the code of students with the tests of this repository.
    Grade(Options),
}

/// What to explain.
#[derive(Debug, clap::Args)]
pub(crate) struct Explain {
    /// A test, or several of them, with any name that dstest accepts: figure_8_2C, raft:X.
    pub(crate) test: String,

    /// The seed that fails, decimal or with 0x [default: search for one].
    #[arg(long, value_parser = parse_seed)]
    pub(crate) seed: Option<u64>,

    /// How long to search. Without --seed, the search for a failure may take as long again.
    /// Ctrl-C gives the best result so far.
    #[arg(long, value_name = "N", default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..1_000_000))]
    pub(crate) seconds: u64,

    /// Write the figures and the commands as JSON.
    #[arg(long, value_name = "FILE")]
    pub(crate) json: Option<PathBuf>,

    /// Folder for the bundle of the shortest run.
    #[arg(short, long, value_name = "DIR", default_value = "bundles/short")]
    pub(crate) output: PathBuf,

    /// Use the optimised build, which makes more tries but takes minutes to compile.
    #[arg(long)]
    pub(crate) release: bool,
}

/// Parses a seed: in hexadecimal with 0x, as the tests print it, or in decimal.
pub(crate) fn parse_seed(text: &str) -> Result<u64, String> {
    let seed = match text.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16),
        None => text.parse(),
    };
    seed.map_err(|error| format!("{error}; a seed is a 64-bit number (decimal or 0x...)"))
}

/// How to grade.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER)]
pub(super) struct Options {
    /// The submission: a folder such as a student's workspace, with the code of each lab in
    /// LAB/src. Other files in the folder do not count.
    #[arg(value_name = "DIR")]
    pub(super) folder: PathBuf,

    /// Grade only these tests, parts or labs, with the names that dstest accepts [default:
    /// all labs in the submission].
    #[arg(value_name = "TESTS")]
    pub(super) tests: Vec<String>,

    /// DIR contains many submissions, each in a folder of its own.
    #[arg(long)]
    pub(super) all: bool,

    /// Number of runs of each test in virtual time, each with another seed.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) seeds: u64,

    /// Number of runs of each test in real time [default: one run of the first test of
    /// each part].
    #[arg(long, value_name = "N")]
    pub(super) real: Option<u64>,

    /// Year of the course, from 2013 on. It sets the labs, their parts and their tests.
    #[arg(long, value_name = "YEAR", default_value_t = USUAL_YEAR)]
    pub(super) year: u16,

    /// Use the solutions of this repository for these labs, and not the student's code. So
    /// a later lab can be graded on its own.
    #[arg(long, value_name = "LABS", value_delimiter = ',')]
    pub(super) with_solution: Vec<String>,

    /// A table of points like scripts/points.toml [default: those of course/course.toml].
    #[arg(long, value_name = "FILE")]
    pub(super) points: Option<PathBuf>,

    /// Write the results as JSON.
    #[arg(long, value_name = "FILE")]
    pub(super) json: Option<PathBuf>,

    /// Write the results as JUnit XML.
    #[arg(long, value_name = "FILE")]
    pub(super) junit: Option<PathBuf>,

    /// Write the results as an HTML page.
    #[arg(long, value_name = "FILE")]
    pub(super) page: Option<PathBuf>,
}

const AFTER: &str = "\
Examples:
  scripts/lab grade ../alice                     all labs in the folder
  scripts/lab grade ../alice 2A 2B --seeds 100   two parts of Raft
  scripts/lab grade --all ../submissions raft --year 2026 --page grades.html

Exit status: 0 if all submissions were graded, whatever their points; 2 after an error.";

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn clap_accepts_the_definition() {
        Cli::command().debug_assert();
    }
}
