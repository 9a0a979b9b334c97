//! `lab update`: takes the update of a class. The package `handout` does the work, so that it can
//! also update a workspace in which `lab` is too old or does not compile.

use anyhow::{Error, Result};
use handout::update::from_class::{self, Request};
use toolbox::{root, stdout};

/// What to take.
#[derive(Debug, clap::Args)]
#[command(after_help = "The folder .lab-update keeps each file that is replaced or removed.")]
pub(super) struct Options {
    /// The address of the class's Git repository [default: that of the last update].
    #[arg(allow_hyphen_values = true)]
    address: Option<String>,

    /// Replace your code of this lab with the solution that the class has released.
    #[arg(long, value_name = "LAB", value_delimiter = ',')]
    take: Vec<String>,

    /// Accept a repository that never had your version, and let --take replace your code with a
    /// skeleton.
    #[arg(long)]
    force: bool,
}

pub(super) fn run(Options { address, take, force }: Options) -> Result<()> {
    let request = Request { address, take, force };
    stdout::print(from_class::run(&root::find()?.folder, &request).map_err(Error::msg)?)
}
