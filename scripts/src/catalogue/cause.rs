//! The causes of planted bugs, and the causes that failure reports name.

/// The names for the line `Cause:` of a patch: the part of a solution that is wrong.
pub(super) const NAMES: [&str; 25] = [
    "acceptors",
    "apply",
    "balancing",
    "cleanup",
    "commit",
    "duplicates",
    "early-reply",
    "election-timer",
    "files",
    "locking",
    "log-matching",
    "old-term-commit",
    "persistence",
    "proposers",
    "reconfiguration",
    "replication",
    "retries",
    "snapshots",
    "stale-reads",
    "tasks",
    "terms",
    "transactions",
    "versions",
    "votes",
    "waiting",
];

/// Returns the causes that the reports in a test's output name, each once. A report names a
/// cause with a line `cause (NAME): the evidence`.
pub(crate) fn named_in(output: &str) -> Vec<String> {
    let name = |line: &str| {
        let (name, _) = line.trim_start().strip_prefix("cause (")?.split_once("): ")?;
        Some(name.to_owned())
    };
    let mut names: Vec<String> = output.lines().filter_map(name).collect();
    names.sort();
    names.dedup();
    names
}
