//! Kills and restarts nodes at random moments of a benchmark.

use anyhow::{Error, Result};
use labrt::thread;
use labrt::time::Duration;

use super::Watch;

/// Makes the kills of the load, and returns a line about them.
pub(super) fn run(watch: &Watch<'_>) -> Result<String> {
    let (cluster, kills) = (watch.cluster, watch.run.load.kills);
    let (layout, mut rng) = (&cluster.layout, labrt::rng());
    let pause =
        |most_ms: u64| thread::sleep(Duration::from_micros(labrt::rng().below(1000 * most_ms)));
    let (mut of_all, mut of_leader) = (0, 0);
    for number in 0..kills {
        // Most kills must hit a store that works. The others hit a start or an election.
        if rng.chance(4, 5) {
            watch.await_progress(|| false)?;
        }
        pause(150);
        let random = rng.below(layout.nodes().len() as u64) as usize;
        let leader = (number % 4 == 2).then(|| cluster.leader(layout.group_of(random))).flatten();
        let nodes = match number % 4 {
            0 => Vec::from_iter(layout.nodes()),
            _ => vec![leader.unwrap_or(random)],
        };
        of_all += u32::from(number % 4 == 0);
        of_leader += u32::from(leader.is_some());
        // A restart must not hide that a node has stopped by itself.
        layout
            .nodes()
            .find_map(|node| cluster.failure(node))
            .map_or(Ok(()), Err)
            .map_err(Error::msg)?;
        cluster.processes()?.kill(&nodes);
        pause(50);
        cluster.processes()?.restart(&nodes)?;
    }
    Ok(match (kills, kills - of_all - of_leader) {
        (0, _) => String::new(),
        (_, rest) => format!(
            "{kills} kills: {of_all} of all nodes, {of_leader} of a leader, {rest} of a random node\n"
        ),
    })
}
