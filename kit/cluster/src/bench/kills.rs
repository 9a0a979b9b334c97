//! Kills and restarts nodes at random moments of a benchmark.

use anyhow::{Error, Result};
use labrt::thread;
use labrt::time::Duration;

use super::ProgressMonitor;

/// Performs the kills that `--kills` requests, and returns a one-line summary.
pub(super) fn run(monitor: &ProgressMonitor<'_>) -> Result<String> {
    let (cluster, kills) = (monitor.cluster, monitor.shared.options.kills);
    let (layout, mut rng) = (&cluster.layout, labrt::rng());
    let pause =
        |max_ms: u64| thread::sleep(Duration::from_micros(labrt::rng().below(1000 * max_ms)));
    let (mut full_kills, mut leader_kills) = (0, 0);
    for number in 0..kills {
        // Most kills should hit a working store. The rest hit a startup or an election.
        if rng.chance(4, 5) {
            monitor.await_progress(|| false)?;
        }
        pause(150);
        let random = rng.below(layout.nodes().len() as u64) as usize;
        let leader = (number % 4 == 2).then(|| cluster.leader(layout.group_of(random))).flatten();
        let nodes = match number % 4 {
            0 => Vec::from_iter(layout.nodes()),
            _ => vec![leader.unwrap_or(random)],
        };
        full_kills += u32::from(number % 4 == 0);
        leader_kills += u32::from(leader.is_some());
        // A restart must not mask a node's own failure.
        layout
            .nodes()
            .find_map(|node| cluster.crash_reason(node))
            .map_or(Ok(()), Err)
            .map_err(Error::msg)?;
        cluster.processes()?.kill(&nodes);
        pause(50);
        cluster.processes()?.restart(&nodes)?;
    }
    Ok(match (kills, kills - full_kills - leader_kills) {
        (0, _) => String::new(),
        (_, rest) => format!(
            "{kills} kills: {full_kills} of all nodes, {leader_kills} of a leader, \
             {rest} of a random node\n"
        ),
    })
}
