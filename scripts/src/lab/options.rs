//! Defines the command line of `lab`.

use clap::{Parser, Subcommand};

use super::staff;
use crate::explain::Explain;
use crate::play::options::{Play, Search};

/// Shows the next step in the labs, explains failures, and grades code.
#[derive(Debug, Parser)]
#[command(name = "lab", version, subcommands = staff::subcommands(), after_help = staff::help_note())]
pub(super) struct Cli {
    #[command(subcommand)]
    pub(super) command: Subcommands,
}

/// What to do.
#[derive(Debug, Subcommand)]
pub(super) enum Subcommands {
    /// Show which tests of each part have passed, and in how many runs.
    ///
    /// The figures come from `cargo test` and from scripts/dstest.
    Status,
    /// Show the next step: what to read, and which command to run.
    ///
    /// After a finished part, first run the torture tests that need no other part.
    ///
    /// A known failure of the present code comes first. A fix must pass 100 to 1,000 seeds. Tests
    /// that failed in every run of the same code probably had one bug, so they share 100 new seeds.
    Next {
        /// Run the tests of the next step too, and again after each save.
        #[arg(long)]
        watch: bool,
        /// Go on without the torture tests, or the simulated versions (twins) of tests, that fail now.
        #[arg(long)]
        skip: bool,
    },
    /// Run a key/value lab as processes, with their data on the disk.
    Cluster(super::cluster::Options),
    /// Replay the last failure, and print the steps with some words.
    Grep(super::grep::Options),
    /// Find a short run with the same failure, and print its report.
    Explain(Explain),
    /// Play a scenario: you run each clock and deliver each message.
    Play(Play),
    /// Search for a short scenario that breaks your Raft or Paxos.
    Search(Search),
    /// Show the points for the tests that your present code has passed.
    Points,
    /// Build as the grader will, and write the archive to hand in.
    Submit {
        /// A part, as `lab status` lists it, or a lab's package.
        part: String,
    },
    /// Take your class's new tests, tools and labs, and keep your code.
    Update(super::update::Options),
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn clap_accepts_the_definition() {
        Cli::command().debug_assert();
    }
}
