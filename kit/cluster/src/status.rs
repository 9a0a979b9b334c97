//! Formats the output of the `status` command.

use std::collections::BTreeMap;

use labrt::time::Duration;

use crate::cluster::Cluster;
use crate::lab::Config;

/// Kept short, because `status` must also work while the controller is down.
const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns a table of the nodes, the partition, and the configuration.
pub(crate) fn report(cluster: &Cluster, timeout: Duration) -> String {
    let layout = &cluster.layout;
    let titles = ["node", "address", "role", "process", "raft state", "snapshot", "syncs", ""];
    let (mut rows, mut side) = (vec![Vec::from(titles.map(str::to_owned))], Vec::new());
    for node in layout.nodes() {
        let mut row = vec![layout.name(node), layout.addresses[node].to_string()];
        match cluster.status(node) {
            Ok(status) => {
                row.push(if status.is_leader { "leader" } else { "follower" }.to_owned());
                let (state, snapshot) = (status.raft_state as u64, status.snapshot as u64);
                row.extend(
                    [status.process.into(), state, snapshot, status.syncs].map(|it| it.to_string()),
                );
                row.push(status.description);
                side = status.side;
            }
            Err(reason) => row.extend(["down".to_owned(), format!("{reason:#}")]),
        }
        rows.push(row);
    }
    let mut text = format_table(&rows);
    if !side.is_empty() {
        text += &format!("cut off: {}\n", layout.names(side).join(" "));
    }
    if layout.lab.sharding.is_some() {
        let config = cluster
            .clerks
            .with_controller(timeout.min(CONTROLLER_TIMEOUT), |it| format_config(&it.config()));
        text += config.as_deref().unwrap_or("the controller does not reply\n");
    }
    text
}

/// Returns a line with the shards of each group.
pub(crate) fn format_config(config: &Config) -> String {
    let mut groups: BTreeMap<_, _> = config.groups.iter().map(|gid| (gid, String::new())).collect();
    for (shard, gid) in config.shards.iter().enumerate() {
        groups.entry(gid).and_modify(|shards| *shards += &format!(" {shard}"));
    }
    let summary = groups.iter().map(|(gid, shards)| match shards.as_str() {
        "" => format!("g{gid} has no shard"),
        shards => format!("g{gid} has{shards}"),
    });
    let summary = summary.reduce(|all, next| format!("{all}; {next}"));
    format!("configuration {}: {}\n", config.number, summary.as_deref().unwrap_or("no group"))
}

/// Aligns the columns. The last cell of a row is free text, which widens no column.
fn format_table(rows: &[Vec<String>]) -> String {
    let width = |column| {
        let cells = rows.iter().filter_map(|row| row[..row.len() - 1].get(column));
        cells.map(String::len).max().unwrap_or(0)
    };
    let line = |row: &Vec<String>| {
        let cell = |(column, text)| format!("{text:<0$}  ", width(column));
        let line: String = row.iter().enumerate().map(cell).collect();
        format!("{}\n", printing::escaped(line.trim_end()))
    };
    rows.iter().map(line).collect()
}
