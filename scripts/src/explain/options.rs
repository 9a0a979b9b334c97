//! Defines the options of `lab explain`.

use std::path::PathBuf;

use toolbox::shared_options::{Features, parse_seed};

/// What to explain.
#[derive(Debug, clap::Args)]
pub(crate) struct Explain {
    /// A test, or several of them, with any name that dstest accepts, such as LAB:X.
    pub(super) test: String,

    /// The seed that fails, decimal or with 0x [default: search for one].
    #[arg(long, value_parser = parse_seed)]
    pub(super) seed: Option<u64>,

    /// How long the command may take after the build.
    /// Ctrl-C gives the best result so far.
    #[arg(long, value_name = "N", default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..1_000_000))]
    pub(super) seconds: u64,

    /// Write the figures and the commands as JSON.
    #[arg(long, value_name = "FILE")]
    pub(super) json: Option<PathBuf>,

    /// Folder for the bundle of the shortest run.
    #[arg(short, long, value_name = "DIR", default_value = "bundles/short")]
    pub(super) output: PathBuf,

    /// Use the optimised build, which makes more tries but takes minutes to compile.
    #[arg(long)]
    pub(super) release: bool,

    /// The features of the build.
    #[command(flatten)]
    pub(super) features: Features,
}
