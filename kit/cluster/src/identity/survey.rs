//! Exchanges rosters with the peers, until a node knows whether it belongs to them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use labrt::thread;
use labrt::time::Duration;

use super::roster::Conflict;
use super::{Identity, Place, Stamp, waiting};
use crate::link::{Link, wrong_token};
use crate::node::stop;
use crate::protocol::QUESTION;

/// Asks peers for their stamps again and again, with growing pauses. It ends the process if the
/// node must stop.
pub(crate) struct Survey<'a> {
    identity: &'a Identity,
    pause: Duration,
    warnings: BTreeSet<String>,
}

impl<'a> Survey<'a> {
    const SHORTEST_PAUSE: Duration = Duration::from_millis(10);
    const LONGEST_PAUSE: Duration = Duration::from_millis(320);

    pub(crate) fn new(identity: &'a Identity) -> Self {
        Survey { identity, pause: Duration::ZERO, warnings: BTreeSet::new() }
    }

    /// Returns when the node has a roster.
    pub(crate) fn join(&mut self) -> Result<()> {
        let identity = self.identity;
        let layout = &identity.place.layout;
        while !identity.stamp().has_joined() {
            self.warn(waiting(layout, &identity.awaited()));
            identity.try_join(&self.ask(layout.nodes()))?;
        }
        Ok(())
    }

    /// Asks until a majority agrees with the node, and again after each conflict.
    pub(crate) fn watch(&mut self) -> ! {
        loop {
            while !self.check() {}
            self.identity.await_conflict();
        }
    }

    /// Asks once, and returns whether majorities of the node's group and of the controller agree
    /// with it. Of two nodes in conflict, neither can tell which is wrong. So a node stops only
    /// when such a majority contradicts it.
    pub(crate) fn check(&mut self) -> bool {
        let place = &self.identity.place;
        let layout = &place.layout;
        let juries = [0, layout.group_of(place.node)];
        let jurors = layout.nodes().filter(|&peer| juries.contains(&layout.group_of(peer)));
        let mut agree = Vec::new();
        let mut contradict = BTreeMap::new();
        for (peer, theirs) in self.ask(jurors) {
            if let Some(conflict) = self.identity.meet(&theirs.roster) {
                contradict.insert(peer, conflict);
            } else if theirs.has_joined() {
                agree.push(peer);
            }
        }
        if let Some(conflict) = contradict.values().next() {
            let peers = Vec::from_iter(contradict.keys().copied());
            let names = layout.names(peers.clone()).join(" ");
            let problem = match conflict {
                Conflict::Foreign => format!("is from another cluster than {names}"),
                Conflict::Fork => format!("is an old copy, or has missed the restore of {names}"),
            };
            if juries.iter().any(|&group| layout.is_majority(group, &peers)) {
                place.disown(&problem);
            }
            self.warn(format!(
                "ignores {names}, whose data is from another cluster, or from the other side of a \
                 restore: start all nodes, and the minority stops"
            ));
        }
        juries.iter().all(|&group| layout.is_majority(group, &agree))
    }

    /// Returns the stamps of those nodes that reply. Stops if a majority has another token.
    fn ask(&mut self, nodes: impl Iterator<Item = usize>) -> BTreeMap<usize, Stamp> {
        thread::sleep(self.pause);
        self.pause = (2 * self.pause).clamp(Self::SHORTEST_PAUSE, Self::LONGEST_PAUSE);
        let Place { layout, node, .. } = &self.identity.place;
        let mut stamps = BTreeMap::from([(*node, self.identity.stamp())]);
        let (mut silent, mut refusing) = (Vec::new(), Vec::new());
        for peer in nodes.filter(|peer| peer != node) {
            let link = Link::to(layout, peer);
            match link.ask(QUESTION, |peer| peer.meet(&self.identity.stamp().roster)) {
                Ok(stamp) => _ = stamps.insert(peer, stamp),
                Err(reason) => {
                    self.warn(format!("has no reply from {}: {reason}", layout.name(peer)));
                    silent.push(peer);
                    refusing.extend(link.refuses_token().then_some(peer));
                }
            }
        }
        if layout.is_majority(layout.group_of(*node), &refusing) {
            stop(&wrong_token(layout, &refusing));
        }
        *self.identity.silent.write() = silent;
        stamps
    }

    /// Prints a line once. It keeps quiet at first, because nodes never start at the same moment.
    fn warn(&mut self, text: String) {
        let Place { layout, node, .. } = &self.identity.place;
        if self.pause == Self::LONGEST_PAUSE && self.warnings.insert(text.clone()) {
            printing::error_line!("warning: {} {text}", layout.name(*node));
        }
    }
}
