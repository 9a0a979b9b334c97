//! Keeps a node out of its cluster unless it has its own disk.
//!
//! Raft is safe only if a server remembers its votes and the entries that it has acknowledged. A
//! node with an empty, foreign or old folder has forgotten them, and Raft cannot tell. So, as in
//! etcd, each disk has an identity that the peers remember. It lies below Raft, in the stamp of
//! the journal.
//!
//! `member.rs` has the rules and their invariant. This file runs them on a real disk.

mod member;
mod place;
mod roster;
mod survey;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::{Context, Result};
use labdisk::Disk;
use labrt::storage::Persister;
use labrt::sync::{Condvar, Mutex, RwLock};

use self::member::{Member, Stop};
pub(crate) use self::member::{Stamp, Voucher};
pub(crate) use self::place::{LAST_RESORT, Place, WRONG_DISK, advice};
pub(crate) use self::roster::{Conflict, Roster};
pub(crate) use self::survey::Survey;
use crate::layout::Layout;
use crate::node::stop;

/// Who a running node is, and whom it works with.
pub(crate) struct Identity {
    pub(crate) place: Place,
    pub(crate) disk: Arc<Disk>,
    member: Mutex<Member>,
    conflict: Condvar,
    /// The peers that have not replied to the last question.
    silent: RwLock<Vec<usize>>,
}

impl Identity {
    /// Opens the disk of a node. Ends the process if it is the wrong one.
    pub(crate) fn open(place: Place) -> Result<(Arc<Self>, Persister)> {
        let (stamp, disk, persister) = place.open()?;
        let group = place.layout.members(place.layout.group_of(place.node));
        let member = Mutex::new(Member::new(place.node, group, stamp));
        let conflict = Condvar::default();
        let identity = Identity { place, disk, member, conflict, silent: RwLock::default() };
        Ok((Arc::new(identity), persister))
    }

    pub(crate) fn stamp(&self) -> Stamp {
        self.member.lock().stamp.clone()
    }

    pub(crate) fn voucher(&self) -> Voucher {
        self.member.lock().voucher()
    }

    pub(crate) fn admits(&self, from: Voucher) -> bool {
        self.member.lock().admits(from)
    }

    pub(crate) fn take_reply(&self, from: Voucher) -> bool {
        self.member.lock().take_reply(from)
    }

    /// Returns whether the roster has the start of a node, which need not be its last one.
    pub(crate) fn knows(&self, Voucher { node, start, .. }: Voucher) -> bool {
        self.member.lock().stamp.roster.has_start(node, start)
    }

    pub(crate) fn heard(&self) -> BTreeSet<usize> {
        self.member.lock().heard.clone()
    }

    pub(crate) fn confirmed(&self) -> Option<u64> {
        let member = self.member.lock();
        member.is_confirmed().then(|| member.stamp.roster.digest())
    }

    /// Returns the peers without which this node cannot join.
    pub(crate) fn awaited(&self) -> Vec<usize> {
        if self.stamp().has_joined() { Vec::new() } else { self.silent.read().clone() }
    }

    /// Learns from the roster of a peer, or returns the conflict with it.
    pub(crate) fn meet(&self, theirs: &Roster) -> Option<Conflict> {
        let mut member = self.member.lock();
        let before = member.stamp.roster.digest();
        let conflict = member.meet(theirs).unwrap_or_else(|reason| self.stop(reason));
        if member.stamp.roster.digest() != before {
            self.disk.save_stamp(member.stamp.to_string());
        }
        if conflict.is_some() {
            self.conflict.notify_one();
        }
        conflict
    }

    /// Waits for the next conflict. One that it misses comes again with Raft's next call.
    fn await_conflict(&self) {
        self.conflict.wait(&mut self.member.lock());
    }

    /// Gives an empty disk its roster and its first start, if these stamps allow it.
    fn try_join(&self, stamps: &BTreeMap<usize, Stamp>) -> Result<()> {
        let mut member = self.member.lock();
        let roster = member.first_roster(stamps, self.place.layout.nodes().len());
        let Some(roster) = roster.unwrap_or_else(|reason| self.stop(reason)) else {
            return Ok(());
        };
        member.stamp.roster = roster;
        member.stamp.roster.add_start(self.place.node, draw()?);
        // The lock hides the start until it is synced. A start that is forgotten would be a fork.
        self.disk.set_stamp(member.stamp.to_string())?;
        self.place.write_witness(&member.stamp)
    }

    fn stop(&self, reason: Stop) -> ! {
        let Place { layout, node, .. } = &self.place;
        match reason {
            Stop::Lost(peer) => self.place.disown(&format!(
                "is new, but {} has run without it, so the node has lost its data",
                layout.name(peer)
            )),
            Stop::Retired => self.place.disown("is a disk that has been replaced"),
            Stop::HeardRetired(peer) => stop(&format!(
                "{} may still count a reply from the replaced disk of {}: start it again",
                layout.name(*node),
                layout.name(peer)
            )),
        }
    }
}

/// Returns the number for a disk or a start.
pub(crate) fn draw() -> Result<u64> {
    getrandom::u64().context("cannot generate a random number")
}

/// Says why a node with an empty disk does not serve yet.
pub(crate) fn waiting(layout: &Layout, awaited: &[usize]) -> String {
    let names = layout.names(awaited.iter().copied()).join(" ");
    format!("waits for {names}: a node without data starts only when all nodes run")
}
