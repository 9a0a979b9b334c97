//! Maps removed tests to their successors. Stored results and tables of points name them.

/// The package, the path of the old test, and the path of its successor.
const REPLACED_TESTS: &[(&str, &str, &str)] = &[
    ("raft", "torture::catching_up_X", "torture::sweep_snapshots_X"),
    ("raft", "scenarios::late_append_refusal_X", "terms::append_terms_X"),
    ("raft", "scenarios::late_snapshot_refusal_X", "terms::snapshot_terms_X"),
    ("raft", "scenarios::late_snapshot_reply_X", "terms::snapshot_terms_X"),
    ("raft", "scenarios::refused_snapshot_X", "terms::snapshot_terms_X"),
    ("shardctrler", "stale::deposed_leader_X", "sweeps::sweep_new_leader_X"),
    ("shardmaster", "stale::deposed_leader_X", "sweeps::sweep_new_leader_X"),
];

/// Returns the path of each replaced test of a package, and the path of its successor.
pub fn tests(package: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    REPLACED_TESTS.iter().filter(move |(own, ..)| *own == package).map(|&(_, old, new)| (old, new))
}

/// Returns the path of the test that has replaced the one with this name or path.
pub fn successor(package: &str, name: &str) -> Option<&'static str> {
    let (_, new) =
        tests(package).find(|&(old, _)| name == old || name == crate::name::leaf(old))?;
    Some(new)
}
