//! Defines the command-line options and the commands of `lab cluster`.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, value_parser};
use labrt::time::Duration;
use serde::{Deserialize, Serialize};

use crate::host::Host;
use crate::protocol::MAX_KV_BYTES;

/// The environment variable that holds the cluster's shared secret.
pub(crate) const TOKEN_VAR: &str = "CLUSTER_TOKEN";

/// Runs the servers of a lab as processes, with their data on the disk. Without a command, reads
/// commands at a prompt or from the standard input.
#[derive(Debug, Parser)]
#[command(name = "cluster", bin_name = "lab cluster LAB", args_override_self = true)]
#[command(after_help = AFTER_HELP)]
pub(crate) struct Options {
    /// The folder with the data [default: cluster-data/LAB].
    #[arg(long, value_name = "DIR", global = true)]
    pub(crate) data: Option<PathBuf>,

    /// Number of servers per group; fixed once the folder has data [default: 3].
    #[arg(long, value_name = "N", global = true, value_parser = value_parser!(u8).range(1..=9))]
    pub(crate) servers: Option<u8>,

    /// Number of groups in a sharded lab; fixed once the folder has data [default: 3].
    #[arg(long, value_name = "N", global = true, value_parser = value_parser!(u8).range(1..=10))]
    pub(crate) groups: Option<u8>,

    /// Servers take a snapshot above this size of Raft's state; 0: never [default: 1000000].
    #[arg(long, value_name = "BYTES", global = true)]
    pub(crate) max_raft_state: Option<u32>,

    /// Use nodes at these addresses, and start none. With shards, the controller's come first.
    #[arg(long, value_name = "HOST:PORT,...", global = true, value_delimiter = ',')]
    #[arg(value_parser = Host::parse, conflicts_with = "groups")]
    pub(crate) peers: Vec<Host>,

    /// How long a command waits for the servers.
    #[arg(long, value_name = "SECONDS", global = true, default_value = "10")]
    #[arg(value_parser = parse_seconds)]
    pub(crate) timeout: Duration,

    #[command(subcommand)]
    pub(crate) task: Option<Task>,
}

const AFTER_HELP: &str = "\
A command uses the cluster that runs in the folder. If none runs, it starts one for itself.
NODES are names that `status` shows, `leader` or `all`; with shards also `g1` or `g1-leader`.
A key and a value may have 1.5 MiB together. They may begin with `-`; write `--` before one that
is a long option of this program.
Addresses other than loopback need the same secret in CLUSTER_TOKEN on all machines.

Exit status: 0 after success, 1 if a command has failed, 2 if the command line is wrong.";

/// What the program does.
#[derive(Debug, Subcommand)]
pub(crate) enum Task {
    #[command(flatten)]
    Run(Command),
    /// Start the cluster in the background, until `stop`.
    Start,
    /// Run one node of --peers, until it is killed.
    Node {
        /// Its name, such as s0 for the first address.
        name: String,
        /// End when the standard input does.
        #[arg(long, hide = true)]
        supervised: bool,
        /// Leave the advice about a wrong disk to the supervisor.
        #[arg(long, hide = true)]
        no_advice: bool,
        /// The nodes on one side of a partition.
        #[arg(long, hide = true, value_delimiter = ',')]
        side: Vec<usize>,
    },
    /// Write a new cluster into --data, from one intact disk. Writes that the disk lacks are lost.
    Recover {
        /// The folder of a node that does not run; with shards, one for each group and ctrl.
        #[arg(required = true)]
        folders: Vec<PathBuf>,
    },
    /// Be the supervisor that `start` leaves behind.
    #[command(hide = true)]
    Supervise,
}

/// A line at the prompt.
#[derive(Debug, Parser)]
#[command(multicall = true, about = None, help_template = "{all-args}")]
pub(crate) enum PromptLine {
    #[command(flatten)]
    Run(Command),
    /// Wait.
    Sleep {
        #[arg(value_parser = parse_seconds)]
        seconds: Duration,
    },
    /// Leave the prompt. If it has started the cluster, the cluster stops.
    #[command(alias = "exit")]
    Quit,
}

/// A command for a running cluster.
#[derive(Clone, Debug, Subcommand, Serialize, Deserialize)]
pub(crate) enum Command {
    /// Print the value of a key.
    Get { key: String },
    /// Replace the value of a key.
    Put {
        key: String,
        value: String,
        /// In a lab with versions, the version that the key must have [default: its current one].
        #[arg(value_parser = parse_version)]
        version: Option<u64>,
    },
    /// Append to the value of a key.
    Append { key: String, value: String },
    /// Show the nodes.
    Status,
    /// Kill nodes, as `kill -9` does.
    Kill {
        #[arg(required = true)]
        nodes: Vec<String>,
    },
    /// Kill nodes if they run, and start them again [default: the nodes that are down].
    Restart { nodes: Vec<String> },
    /// Cut nodes off from the others. Clerks still reach all nodes.
    Partition {
        #[arg(required = true)]
        nodes: Vec<String>,
    },
    /// End the partition.
    Heal,
    /// Give shards to groups, such as g2.
    Join {
        #[arg(required = true, value_name = "GROUPS")]
        names: Vec<String>,
    },
    /// Take all shards from groups.
    Leave {
        #[arg(required = true, value_name = "GROUPS")]
        names: Vec<String>,
    },
    /// Measure the store, and check the history. Overwrites the keys 0-bench, 1-bench, ...
    Bench(BenchOptions),
    /// Stop the cluster. Its data stays.
    Stop,
    /// Restore a node that has lost its data, with a copy from its leader.
    Replace { node: String },
}

impl Command {
    /// Fails if the command exceeds a node's request size limit.
    pub(crate) fn check_size(&self) -> anyhow::Result<()> {
        let size = match self {
            Command::Get { key } => key.len(),
            Command::Put { key, value, .. } | Command::Append { key, value } => {
                key.len() + value.len()
            }
            Command::Bench(load) => load.value_size.unwrap_or(0) as usize,
            _ => 0,
        };
        anyhow::ensure!(
            size <= MAX_KV_BYTES,
            "a key and its value may have {MAX_KV_BYTES} bytes together, not {size}: \
             nothing was sent"
        );
        Ok(())
    }
}

/// The load of a benchmark.
#[derive(Clone, Debug, Args, Serialize, Deserialize)]
pub(crate) struct BenchOptions {
    /// The clerks that run at the same time.
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = value_parser!(u16).range(1..=256))]
    pub(crate) clients: u16,

    /// How long they run.
    #[arg(long, value_name = "N", default_value = "3", value_parser = parse_seconds)]
    pub(crate) seconds: Duration,

    /// Kill and restart a node, a leader or all nodes N times. The run ends after the last kill.
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub(crate) kills: u32,

    /// The number of keys.
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = value_parser!(u32).range(1..=1_000_000))]
    pub(crate) keys: u32,

    /// The size of a value [default: 256, with --append 16].
    #[arg(long, value_name = "BYTES", value_parser = value_parser!(u32).range(16..=1 << 26))]
    pub(crate) value_size: Option<u32>,

    /// The share of gets among the operations.
    #[arg(long, value_name = "PERCENT", default_value_t = 30, value_parser = value_parser!(u8).range(..=100))]
    pub(crate) reads: u8,

    /// Write with append, and not with put. Then no later write can hide a lost one.
    #[arg(long)]
    pub(crate) append: bool,
}

fn parse_seconds(text: &str) -> Result<Duration, String> {
    let seconds = text.trim_suffix('s').parse::<f64>().ok();
    let seconds = seconds.filter(|seconds| (0.0..=1e6).contains(seconds));
    seconds.map(Duration::from_secs_f64).ok_or("expected seconds, such as 10 or 0.5".to_owned())
}

fn parse_version(text: &str) -> Result<u64, &'static str> {
    text.parse().map_err(|_| "expected a number; write a value with spaces in quotes")
}
