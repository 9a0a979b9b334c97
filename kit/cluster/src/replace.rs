//! The `replace` command: rebuilds a node's lost disk from its leader's state.
//!
//! The labs' Raft cannot change its members, so the node must return as itself. To Raft, it is a
//! follower that has received the leader's whole log. Rules 3 and 4 in `identity/member.rs` make
//! this safe, even if the old disk returns or a silent peer is only paused.

use anyhow::{Context, Error, Result, bail};
use labrt::thread;
use labrt::time::{Duration, Instant};

use crate::client::NodeLink;
use crate::cluster::{Cluster, POLL_INTERVAL};
use crate::identity::{self, NodeDir, RECOVERY_HINT, Roster};

/// Writes a new folder for a node, and returns a one-line summary.
pub(crate) fn run(cluster: &Cluster, node: usize, timeout: Duration) -> Result<String> {
    let layout = &cluster.layout;
    let name = layout.name(node);
    if cluster.status(node).is_ok() {
        bail!("{name} runs: if you want to replace its data, kill it first");
    }
    let unreachable = prepare_peers(cluster, node, timeout)?;
    let disk = identity::random_id()?;
    let leader = retire_old_disk(cluster, node, disk, timeout)?;
    let link = NodeLink::to_node(layout, leader);
    let (stamp, body) = link.rpc(timeout, |it| it.export(&())).map_err(Error::msg)?;
    let state =
        link.fetch_reply(body, timeout).context("the leader has stopped during the copy")?;
    let stamp =
        stamp.for_replacement(node, disk).context("another `replace` has interfered: try again")?;
    NodeDir::new(layout, node, &cluster.data_dir).import_state(&stamp, &state)?;
    let copied = format!("{name} has a copy of the data of {}", layout.name(leader));
    if cluster.processes().is_ok() {
        cluster.restart(&[node], timeout)?;
        return Ok(format!("{copied}, and runs\n"));
    }
    for peer in layout.names(unreachable) {
        printing::error_line!("warning: {peer} does not reply: if it still runs, restart it");
    }
    Ok(format!("{copied}: start it with `node {name}`\n"))
}

/// Ensures that a majority is up, and that rule 3 will not stop it. Returns the unavailable peers.
fn prepare_peers(cluster: &Cluster, node: usize, timeout: Duration) -> Result<Vec<usize>> {
    let layout = &cluster.layout;
    let name = layout.name(node);
    let group = layout.group_of(node);
    let others = layout.members(group).filter(|&peer| peer != node);
    let (peers, unreachable): (Vec<_>, Vec<_>) = match cluster.down_nodes() {
        // A supervisor can also restart a paused node.
        Ok(down) => others.partition(|peer| !down.contains(peer)),
        Err(_) => others.partition(|&peer| cluster.status(peer).is_ok()),
    };
    if !layout.is_majority(group, &peers) {
        bail!(
            "a majority of {} must run to replace {name}: start it; if it has lost its data, \
             {RECOVERY_HINT}",
            layout.group_name(group)
        );
    }
    if cluster.processes().is_ok() {
        cluster.processes()?.kill(&[node]);
        cluster.restart(&peers, timeout)?;
    }
    for &peer in &peers {
        if cluster.status(peer)?.heard.contains(&node) {
            let names = layout.names(peers).join(" ");
            bail!("restart {names} first, so that they forget the replies of the old {name}");
        }
    }
    Ok(unreachable)
}

/// Registers the new disk with the leader, whose heartbeats propagate the roster. Returns a leader
/// that a majority has confirmed since then.
fn retire_old_disk(cluster: &Cluster, node: usize, disk: u64, timeout: Duration) -> Result<usize> {
    let layout = &cluster.layout;
    let group = layout.group_of(node);
    let leader = cluster.await_leader(group, timeout)?;
    let mut roster = sync_roster(cluster, leader, &Roster::default(), timeout)?;
    roster.replace_disk(node, disk);
    let started = Instant::now();
    loop {
        let leader = cluster.await_leader(group, timeout)?;
        let known = sync_roster(cluster, leader, &roster, timeout)?;
        let status = cluster.status(leader)?;
        if status.is_leader && status.confirmed == Some(known.digest()) {
            return Ok(leader);
        } else if started.elapsed() > timeout {
            bail!("no majority replies to {}: run this command again", layout.name(leader));
        }
        thread::sleep(POLL_INTERVAL);
    }
}

fn sync_roster(
    cluster: &Cluster,
    node: usize,
    roster: &Roster,
    timeout: Duration,
) -> Result<Roster> {
    let stamp = NodeLink::to_node(&cluster.layout, node).rpc(timeout, |it| it.meet(roster));
    Ok(stamp.map_err(Error::msg)?.roster)
}
