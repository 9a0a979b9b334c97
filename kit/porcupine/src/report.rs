//! Defines the result of a linearizability check: verdicts and search statistics.

/// The verdict of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The history is linearizable.
    Ok,
    /// The history is not linearizable.
    Illegal,
    /// The check reached a limit before it found the verdict.
    Unknown,
}

/// The cost of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// The number of calls of [`Model::step`](crate::Model::step).
    pub steps: u64,
    /// The number of distinct configurations that the search reached. A
    /// configuration is a pair of a set of linearized operations and a state.
    pub insertions: u64,
    /// The largest number of operations that were linearized at the same time.
    pub depth: usize,
}

/// The report of a check.
#[derive(Clone, Debug)]
pub struct Report {
    /// The verdict on the whole history.
    pub verdict: Verdict,
    /// The total steps and insertions, and the maximum depth, over all partitions.
    pub counts: Counts,
    /// The partitions in the model's order.
    pub partitions: Vec<PartitionReport>,
}

/// The report on one partition.
#[derive(Clone, Debug)]
pub struct PartitionReport {
    /// The operations of the partition, as positions in the history.
    pub operations: Vec<usize>,
    /// The verdict. It is also `Unknown` if a different partition was refuted first.
    pub verdict: Verdict,
    /// The cost of the partition's search.
    pub counts: Counts,
    /// For each operation, the longest partial linearization that contains the
    /// operation, among those that the search found. A partial linearization is
    /// a list of positions in the history, in the order of effect. There are no
    /// duplicates, and the longest comes first. Empty unless the check was
    /// verbose.
    pub partial_linearizations: Vec<Vec<usize>>,
}
