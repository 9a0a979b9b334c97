//! Defines the options of `lab play` and `lab search`.

use std::path::PathBuf;

use toolbox::shared_options::parse_seed;

/// What to play.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct Play {
    /// The package of a lab that has the folder `scenarios`.
    pub(crate) lab: String,

    /// A file, or the name of one of the lab's scenarios [default: read commands at a prompt, or from the standard input].
    pub(crate) file: Option<PathBuf>,

    /// After the file, go on at the prompt.
    #[arg(short, long)]
    pub(crate) interactive: bool,

    /// Play in a browser: watch the servers, and steer them with clicks.
    #[arg(long, conflicts_with_all = ["interactive", "output", "record"])]
    pub(crate) web: bool,

    /// The port of --web, on 127.0.0.1 [default: a free one].
    #[arg(long, value_name = "N", requires = "web", conflicts_with_all = ["interactive", "output", "record"])]
    pub(crate) port: Option<u16>,

    /// Write an HTML page that replays the file offline, without your code, fields and prints.
    #[arg(long, value_name = "PAGE", requires = "file", conflicts_with_all = ["interactive", "output"])]
    pub(crate) record: Option<PathBuf>,

    /// Write the timeline of the run, an HTML page.
    #[arg(short, long, value_name = "PAGE")]
    pub(crate) output: Option<PathBuf>,

    /// The seed, decimal or with 0x [default: the scenario's own, LAB_SEED, or 1].
    #[arg(long, value_parser = parse_seed)]
    pub(crate) seed: Option<u64>,
}

/// What to search.
#[derive(Debug, clap::Args)]
pub(crate) struct Search {
    /// The package of your Raft or Paxos.
    pub(crate) lab: String,

    /// Give up after this time. Shrinking a failure can take about ten seconds more.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) seconds: u32,

    /// Give up after this many scripts instead. With --seed, the result is then always the same.
    #[arg(long, value_name = "N", conflicts_with = "seconds", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) tries: Option<u64>,

    /// The seed of the random scripts, decimal or with 0x [default: a new one].
    #[arg(long, value_parser = parse_seed)]
    pub(crate) seed: Option<u64>,

    /// Write the script to a new file. A bare name keeps it as a test, in LAB/scenarios/mine.
    #[arg(long, value_name = "FILE")]
    pub(crate) save: Option<PathBuf>,

    /// Open the script in a browser, at its failure.
    #[arg(long)]
    pub(crate) web: bool,
}
