//! The state machine that decides which peers a node accepts. It has no I/O, clock or randomness.
//!
//! Each disk has a random ID, and gets a random boot ID at each start. A node's [`Roster`] holds
//! all IDs that it has learned. So each start and each repair gives the cluster a new identity, as
//! a restore does in etcd. A restore needs no command of its own: the next start forks the history
//! of each restored disk.
//!
//! # Rules
//!
//! 1. A node accepts a request or a reply of the lab only from a node with an equal roster.
//! 2. Nodes with different rosters save their union, unless the rosters conflict.
//! 3. A node stops instead if the union retires its own disk, or that of a peer which has replied
//!    since the node's start. Raft may still count such a reply.
//! 4. A new disk gets the state of a node that still leads after a majority has replied to it under
//!    a roster with that disk. By rules 1 and 3, the old disk is in no later majority. So this
//!    leader has each term that the old disk has helped to win, and each entry that it has helped
//!    to commit.
//! 5. An empty disk enters a roster only if *all* nodes reply, and none has a slot for it. With a
//!    majority, a node that has lost its disk and one that has never run would form a second
//!    cluster.
//! 6. `recover` gives all nodes new first disks, with the state of one old disk for each group. So
//!    their roster conflicts with that of each old disk.
//!
//! # Invariant
//!
//! **The state of a node depends on only one history of each disk, and a new disk keeps each
//! promise of the old one that can still count.** So Raft never meets a peer that has forgotten
//! what it has said. Lost and returning disks lose no acknowledged write. A restore of a majority
//! loses at most the writes between the backup and the restore, and `recover` at most those
//! that its disk lacks. `tests/identities` checks this.
//!
//! The invariant assumes that copies are made while their node is down. No rule can stop a
//! majority of old copies that agree with each other, because that is what a restore is.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::roster::{Conflict, Roster, parse_number};

/// The replies that rule 4 needs from a peer. The lab's Raft does not signal when it has handled a
/// reply, so a deposed leader gets two more replies to step down. That matters only if the old disk
/// has run since the leader started: a leader elected later has all its promises.
pub(super) const REQUIRED_REPLIES: u64 = 3;

/// The disk metadata in a journal's header.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Stamp {
    pub(super) disk: u64,
    /// The boot count, to compare with the marker file. Includes boots that no roster records.
    pub(super) starts: u64,
    /// Empty until the node has joined its cluster.
    pub(crate) roster: Roster,
}

impl Stamp {
    pub(super) fn for_empty_disk(disk: u64) -> Self {
        Stamp { disk, starts: 0, roster: Roster::default() }
    }

    /// Rule 6: returns a node's stamp in a cluster bootstrapped from these disks.
    pub(crate) fn for_new_cluster(node: usize, disks: &[u64]) -> Self {
        let mut roster = Roster::with_size(disks.len());
        for (peer, &disk) in disks.iter().enumerate() {
            roster.add_first_disk(peer, disk);
        }
        Stamp { disk: disks[node], starts: 0, roster }
    }

    /// Returns the stamp for a copy of this disk, unless another `replace` has retired the copy.
    pub(crate) fn for_replacement(self, node: usize, disk: u64) -> Option<Self> {
        let is_current = self.roster.disk_number(node) == Some(disk);
        is_current.then_some(Stamp { disk, starts: 0, roster: self.roster })
    }

    pub(crate) fn has_joined(&self) -> bool {
        self.roster.has_slot(0)
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (disk, rest) = text.trim().strip_prefix("disk ")?.split_once(", start ")?;
        let (starts, roster) = rest.split_once(", roster")?;
        let roster = Roster::parse(roster)?;
        Some(Stamp { disk: parse_number(disk)?, starts: starts.parse().ok()?, roster })
    }
}

impl fmt::Display for Stamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "disk {:x}, start {}, roster{}", self.disk, self.starts, self.roster)
    }
}

/// Identifies the sending node, and its boot ID (`start`), in each request and reply.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Credentials {
    pub(crate) node: usize,
    pub(crate) start: u64,
    /// The digest of its roster.
    pub(crate) roster: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StopReason {
    /// Its disk is empty, but this peer has run without that disk.
    DataLost(usize),
    DiskRetired,
    /// It received a reply from this peer's retired disk. A restart fixes that.
    ReplyFromRetiredDisk(usize),
}

/// A node's membership state. Before each reply, the host syncs the stamp and Raft's state.
pub(super) struct Member {
    node: usize,
    group: Range<usize>,
    pub(super) stamp: Stamp,
    /// The group members that have replied since this node booted.
    pub(super) replied_peers: BTreeSet<usize>,
    /// The number of replies from each of them under the current roster.
    reply_counts: BTreeMap<usize, u64>,
}

impl Member {
    pub(super) fn new(node: usize, group: Range<usize>, stamp: Stamp) -> Self {
        Member { node, group, stamp, replied_peers: BTreeSet::new(), reply_counts: BTreeMap::new() }
    }

    /// Rule 5: returns the roster for an empty disk, or `None` if it must wait. `stamps` has an
    /// entry for each node that replied, including this one. `nodes` is the cluster size.
    pub(super) fn initial_roster(
        &self,
        stamps: &BTreeMap<usize, Stamp>,
        nodes: usize,
    ) -> Result<Option<Roster>, StopReason> {
        for Stamp { roster, .. } in stamps.values() {
            // The peers registered this disk at bootstrap, but the node missed the outcome.
            if roster.disk_number(self.node) == Some(self.stamp.disk)
                && roster.last_boot(self.node).is_none()
            {
                return Ok(Some(roster.clone()));
            }
        }
        if let Some((&peer, _)) = stamps.iter().find(|(_, it)| it.roster.has_slot(self.node)) {
            return Err(StopReason::DataLost(peer));
        }
        if stamps.len() < nodes {
            return Ok(None);
        }
        let mut roster = Roster::with_size(nodes);
        for (&peer, stamp) in stamps {
            if !stamp.has_joined() {
                roster.add_first_disk(peer, stamp.disk);
            }
        }
        // Peers already have rosters if this node is in an added group.
        Ok(stamps.values().try_fold(roster, |roster, stamp| roster.union(&stamp.roster)).ok())
    }

    /// Rules 2 and 3: merges a peer's roster into ours, or returns the conflict between them.
    pub(super) fn merge_roster(&mut self, theirs: &Roster) -> Result<Option<Conflict>, StopReason> {
        if !self.stamp.has_joined() {
            return Ok(None);
        }
        let own = &self.stamp.roster;
        let union = match own.union(theirs) {
            Ok(union) => union,
            Err(conflict) => return Ok(Some(conflict)),
        };
        if union.current_disk(self.node) != own.current_disk(self.node) {
            return Err(StopReason::DiskRetired);
        }
        if let Some(&peer) = self
            .replied_peers
            .iter()
            .find(|&&peer| union.disk_number(peer) != own.disk_number(peer))
        {
            return Err(StopReason::ReplyFromRetiredDisk(peer));
        }
        if union != *own {
            self.stamp.roster = union;
            self.reply_counts.clear();
        }
        Ok(None)
    }

    pub(super) fn credentials(&self) -> Credentials {
        let roster = &self.stamp.roster;
        let start = roster.last_boot(self.node).unwrap_or_default();
        Credentials { node: self.node, start, roster: roster.digest() }
    }

    /// Rule 1, for a request.
    pub(super) fn admits(&self, from: Credentials) -> bool {
        self.stamp.has_joined() && from.roster == self.stamp.roster.digest()
    }

    /// Rule 1, for a reply.
    pub(super) fn accept_reply(&mut self, from: Credentials) -> bool {
        let is_admitted = self.admits(from);
        if is_admitted && from.node != self.node && self.group.contains(&from.node) {
            self.replied_peers.insert(from.node);
            *self.reply_counts.entry(from.node).or_default() += 1;
        }
        is_admitted
    }

    /// Rule 4: returns whether a majority has replied under the current roster.
    pub(super) fn majority_has_replied(&self) -> bool {
        let peers = self.reply_counts.values().filter(|&&count| count >= REQUIRED_REPLIES).count();
        2 * (peers + 1) > self.group.len()
    }
}
