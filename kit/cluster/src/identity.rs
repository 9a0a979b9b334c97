//! Prevents a node with a lost, stale or foreign disk from rejoining its cluster.
//!
//! Raft is safe only if a server remembers its votes and acknowledged entries. A node with an
//! empty, foreign or stale disk has forgotten them, and Raft cannot detect that. So, as in etcd,
//! each disk has an ID, which the peers record in their [`Roster`]. Both are stored outside Raft's
//! state, in the journal's metadata ([`Stamp`]).
//!
//! `member.rs` defines the protocol and its invariant. This module runs it on a real disk.

mod member;
mod node_dir;
mod roster;
mod roster_exchange;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::{Context, Result};
use labdisk::Disk;
use labrt::storage::Persister;
use labrt::sync::{Condvar, Mutex, RwLock};

pub(crate) use self::member::{Credentials, Stamp};
use self::member::{Member, StopReason};
pub(crate) use self::node_dir::{EXIT_WRONG_DISK, NodeDir, RECOVERY_HINT, repair_hint};
pub(crate) use self::roster::{Conflict, Roster};
pub(crate) use self::roster_exchange::RosterExchange;
use crate::layout::Layout;
use crate::node::fatal;

/// A running node's disk and membership state.
pub(crate) struct Identity {
    pub(crate) node_dir: NodeDir,
    pub(crate) disk: Arc<Disk>,
    member: Mutex<Member>,
    conflict: Condvar,
    /// The peers that did not reply to the last roster exchange.
    unreachable_peers: RwLock<Vec<usize>>,
}

impl Identity {
    /// Opens a node's disk. Exits the process if it is the wrong disk.
    pub(crate) fn open(node_dir: NodeDir) -> Result<(Arc<Self>, Persister)> {
        let (stamp, disk, persister) = node_dir.open()?;
        let group = node_dir.layout.members(node_dir.layout.group_of(node_dir.node));
        let member = Mutex::new(Member::new(node_dir.node, group, stamp));
        let conflict = Condvar::default();
        let identity =
            Identity { node_dir, disk, member, conflict, unreachable_peers: RwLock::default() };
        Ok((Arc::new(identity), persister))
    }

    pub(crate) fn stamp(&self) -> Stamp {
        self.member.lock().stamp.clone()
    }

    pub(crate) fn credentials(&self) -> Credentials {
        self.member.lock().credentials()
    }

    pub(crate) fn admits(&self, from: Credentials) -> bool {
        self.member.lock().admits(from)
    }

    pub(crate) fn accept_reply(&self, from: Credentials) -> bool {
        self.member.lock().accept_reply(from)
    }

    /// Returns whether the roster contains this boot ID, which need not be the node's latest.
    pub(crate) fn knows_boot(&self, Credentials { node, start, .. }: Credentials) -> bool {
        self.member.lock().stamp.roster.has_boot(node, start)
    }

    pub(crate) fn replied_peers(&self) -> BTreeSet<usize> {
        self.member.lock().replied_peers.clone()
    }

    pub(crate) fn confirmed_digest(&self) -> Option<u64> {
        let member = self.member.lock();
        member.majority_has_replied().then(|| member.stamp.roster.digest())
    }

    /// Returns the peers without which this node cannot join.
    pub(crate) fn awaited_peers(&self) -> Vec<usize> {
        if self.stamp().has_joined() { Vec::new() } else { self.unreachable_peers.read().clone() }
    }

    /// Merges a peer's roster into ours, or returns the conflict between them.
    pub(crate) fn merge_roster(&self, theirs: &Roster) -> Option<Conflict> {
        let mut member = self.member.lock();
        let before = member.stamp.roster.digest();
        let conflict = member.merge_roster(theirs).unwrap_or_else(|reason| self.exit(reason));
        if member.stamp.roster.digest() != before {
            self.disk.save_stamp(member.stamp.to_string());
        }
        if conflict.is_some() {
            self.conflict.notify_one();
        }
        conflict
    }

    /// Waits for the next conflict. A missed conflict recurs with Raft's next RPC.
    fn await_conflict(&self) {
        self.conflict.wait(&mut self.member.lock());
    }

    /// Gives an empty disk its roster and first boot ID, if the nodes' stamps allow it.
    fn try_join(&self, stamps: &BTreeMap<usize, Stamp>) -> Result<()> {
        let mut member = self.member.lock();
        let roster = member.initial_roster(stamps, self.node_dir.layout.nodes().len());
        let Some(roster) = roster.unwrap_or_else(|reason| self.exit(reason)) else {
            return Ok(());
        };
        member.stamp.roster = roster;
        member.stamp.roster.add_boot(self.node_dir.node, random_id()?);
        // The lock hides the boot ID until it is synced. Losing a published ID would be a fork.
        self.disk.set_stamp(member.stamp.to_string())?;
        self.node_dir.write_marker(&member.stamp)
    }

    fn exit(&self, reason: StopReason) -> ! {
        let NodeDir { layout, node, .. } = &self.node_dir;
        match reason {
            StopReason::DataLost(peer) => self.node_dir.exit_rejected(&format!(
                "is new, but {} has run without it, so the node has lost its data",
                layout.name(peer)
            )),
            StopReason::DiskRetired => {
                self.node_dir.exit_rejected("is a disk that has been replaced")
            }
            StopReason::ReplyFromRetiredDisk(peer) => fatal(&format!(
                "{} may still count a reply from the replaced disk of {}: start it again",
                layout.name(*node),
                layout.name(peer)
            )),
        }
    }
}

/// Generates a disk ID or boot ID.
pub(crate) fn random_id() -> Result<u64> {
    getrandom::u64().context("cannot generate a random number")
}

/// Explains why a node with an empty disk is not serving yet.
pub(crate) fn waiting_message(layout: &Layout, awaited: &[usize]) -> String {
    let names = layout.names(awaited.iter().copied()).join(" ");
    format!("waits for {names}: a node without data starts only when all nodes run")
}
