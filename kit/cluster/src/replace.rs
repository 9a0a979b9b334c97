//! The command `replace`, which gives a node that has lost its disk a copy of its leader's.
//!
//! The labs' Raft cannot change its members, so the node must return as itself, and keep the
//! promises of its old disk. A copy does that if no running peer has had a reply from the old
//! node. Then no peer still counts its vote or its acknowledgement. And the leader was elected
//! without it, so the leader has a later term than any that the old node has helped to win, and
//! every entry that the old node has helped to commit. To Raft, the new node is a follower that has
//! received the leader's whole log.

use anyhow::{Context, Error, Result, bail};
use labrt::time::Duration;

use crate::cluster::Cluster;
use crate::identity::Place;
use crate::link::Link;

/// Writes a new folder for a node, and returns a line about it.
pub(crate) fn run(cluster: &Cluster, node: usize, limit: Duration) -> Result<String> {
    let layout = &cluster.layout;
    let name = layout.name(node);
    let group = layout.group_of(node);
    if cluster.status(node).is_ok() {
        bail!("{name} runs: if you want to replace its data, kill it first");
    }
    let peers = Vec::from_iter(layout.members(group).filter(|&it| cluster.status(it).is_ok()));
    if !layout.is_majority(group, &peers) {
        bail!(
            "a majority of {} must run to replace {name}: start it, or restore a backup if it has \
             lost its data",
            layout.group_name(group)
        );
    }
    let is_supervised = cluster.processes().is_ok();
    if is_supervised {
        cluster.processes()?.kill(&[node]);
        cluster.restart(&peers, limit)?;
    }
    for &peer in &peers {
        if cluster.status(peer)?.heard.contains(&node) {
            let names = layout.names(peers).join(" ");
            bail!("restart {names} first, so that they forget the replies of the old {name}");
        }
    }
    let leader = cluster.await_leader(group, limit)?;
    if !peers.contains(&leader) {
        bail!("{} has started meanwhile: run this command again", layout.name(leader));
    }
    let link = Link::to(layout, leader);
    let (stamp, body) = link.ask(limit, |it| it.export(&())).map_err(Error::msg)?;
    let state = link.receive(body, limit).context("the leader has stopped during the copy")?;
    Place::of(layout, node, &cluster.home).refill(stamp, &state)?;
    let copied = format!("{name} has a copy of the data of {}", layout.name(leader));
    if !is_supervised {
        return Ok(format!("{copied}: start it with `node {name}`\n"));
    }
    cluster.restart(&[node], limit)?;
    Ok(format!("{copied}, and runs\n"))
}
