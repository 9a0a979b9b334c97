//! Exchanges rosters (lists of known disks) with peers, to verify that a node's disk is valid.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use labrt::thread;
use labrt::time::Duration;

use super::roster::Conflict;
use super::{Identity, NodeDir, Stamp, waiting_message};
use crate::client::{NodeLink, wrong_token_message};
use crate::node::fatal;
use crate::protocol::QUERY_TIMEOUT;

/// Polls peers for their stamps with exponential backoff. Exits the process if the node must stop.
pub(crate) struct RosterExchange<'a> {
    identity: &'a Identity,
    backoff: Duration,
    warnings: BTreeSet<String>,
}

impl<'a> RosterExchange<'a> {
    const MIN_BACKOFF: Duration = Duration::from_millis(10);
    const MAX_BACKOFF: Duration = Duration::from_millis(320);

    pub(crate) fn new(identity: &'a Identity) -> Self {
        RosterExchange { identity, backoff: Duration::ZERO, warnings: BTreeSet::new() }
    }

    /// Blocks until the node has a roster.
    pub(crate) fn join(&mut self) -> Result<()> {
        let identity = self.identity;
        let layout = &identity.node_dir.layout;
        while !identity.stamp().has_joined() {
            self.warn(waiting_message(layout, &identity.awaited_peers()));
            identity.try_join(&self.fetch_stamps(layout.nodes()))?;
        }
        Ok(())
    }

    /// Polls until a majority agrees with the node, and again after each conflict.
    pub(crate) fn watch(&mut self) -> ! {
        loop {
            while !self.check() {}
            self.identity.await_conflict();
        }
    }

    /// Polls once, and returns whether majorities of the node's group and of the controller agree
    /// with it. Neither side of a conflict knows which is wrong, so a node exits only when such a
    /// majority contradicts it.
    pub(crate) fn check(&mut self) -> bool {
        let node_dir = &self.identity.node_dir;
        let layout = &node_dir.layout;
        let voting_groups = [0, layout.group_of(node_dir.node)];
        let voters = layout.nodes().filter(|&peer| voting_groups.contains(&layout.group_of(peer)));
        let mut agreeing = Vec::new();
        let mut conflicts = BTreeMap::new();
        for (peer, theirs) in self.fetch_stamps(voters) {
            if let Some(conflict) = self.identity.merge_roster(&theirs.roster) {
                conflicts.insert(peer, conflict);
            } else if theirs.has_joined() {
                agreeing.push(peer);
            }
        }
        if let Some(conflict) = conflicts.values().next() {
            let peers = Vec::from_iter(conflicts.keys().copied());
            let names = layout.names(peers.clone()).join(" ");
            let problem = match conflict {
                Conflict::ForeignCluster => format!("is from another cluster than {names}"),
                Conflict::ForkedHistory => {
                    format!("is an old copy, or has missed the restore of {names}")
                }
            };
            if voting_groups.iter().any(|&group| layout.is_majority(group, &peers)) {
                node_dir.exit_rejected(&problem);
            }
            self.warn(format!(
                "ignores {names}, whose data is from another cluster, or from the other side of a \
                 restore: start all nodes, and the minority stops"
            ));
        }
        voting_groups.iter().all(|&group| layout.is_majority(group, &agreeing))
    }

    /// Returns the stamps of the nodes that reply. Exits if a majority has a different token.
    fn fetch_stamps(&mut self, nodes: impl Iterator<Item = usize>) -> BTreeMap<usize, Stamp> {
        thread::sleep(self.backoff);
        self.backoff = (2 * self.backoff).clamp(Self::MIN_BACKOFF, Self::MAX_BACKOFF);
        let NodeDir { layout, node, .. } = &self.identity.node_dir;
        let mut stamps = BTreeMap::from([(*node, self.identity.stamp())]);
        let (mut unreachable, mut rejecting) = (Vec::new(), Vec::new());
        for peer in nodes.filter(|peer| peer != node) {
            let link = NodeLink::to_node(layout, peer);
            match link.rpc(QUERY_TIMEOUT, |peer| peer.meet(&self.identity.stamp().roster)) {
                Ok(stamp) => _ = stamps.insert(peer, stamp),
                Err(reason) => {
                    self.warn(format!("has no reply from {}: {reason}", layout.name(peer)));
                    unreachable.push(peer);
                    rejecting.extend(link.rejects_token().then_some(peer));
                }
            }
        }
        if layout.is_majority(layout.group_of(*node), &rejecting) {
            fatal(&wrong_token_message(layout, &rejecting));
        }
        *self.identity.unreachable_peers.write() = unreachable;
        stamps
    }

    /// Prints a warning once. Stays silent at first, because nodes never start simultaneously.
    fn warn(&mut self, text: String) {
        let NodeDir { layout, node, .. } = &self.identity.node_dir;
        if self.backoff == Self::MAX_BACKOFF && self.warnings.insert(text.clone()) {
            printing::error_line!("warning: {} {text}", layout.name(*node));
        }
    }
}
