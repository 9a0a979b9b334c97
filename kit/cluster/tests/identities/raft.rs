//! A minimal Raft, enough to lose a write if a disk loses state. A leader sends its whole log.

use std::collections::BTreeSet;

#[derive(Clone, Copy, PartialEq)]
pub(super) struct Entry {
    term: u64,
    /// Increases with each write.
    pub(super) write: u64,
}

#[derive(Clone, Default)]
pub(super) struct PersistentState {
    term: u64,
    vote: Option<usize>,
    pub(super) log: Vec<Entry>,
}

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

#[derive(Clone, Default)]
pub(super) struct Raft {
    pub(super) saved: PersistentState,
    pub(super) role: Role,
    /// The peers that have voted for this candidate, or have the whole log of this leader.
    pub(super) acks: BTreeSet<usize>,
}

impl Raft {
    pub(super) fn campaign(&mut self, me: usize) {
        self.saved.term += 1;
        self.saved.vote = Some(me);
        self.role = Role::Candidate;
        self.acks.clear();
    }

    pub(super) fn lead_and_write(&mut self, write: u64) {
        self.role = Role::Leader;
        self.saved.log.push(Entry { term: self.saved.term, write });
        self.acks.clear();
    }

    /// Handles the request of a candidate or a leader, and returns whether it succeeds.
    pub(super) fn handle(&mut self, from: usize, sender: &Raft) -> bool {
        self.observe_term(sender);
        if sender.saved.term < self.saved.term {
            return false;
        }
        if sender.role == Role::Candidate {
            return sender.last_log_position() >= self.last_log_position()
                && *self.saved.vote.get_or_insert(from) == from;
        }
        self.role = Role::Follower;
        for (index, entry) in sender.saved.log.iter().enumerate() {
            if self.saved.log.get(index).is_none_or(|own| own.term != entry.term) {
                self.saved.log.truncate(index);
                self.saved.log.push(*entry);
            }
        }
        true
    }

    pub(super) fn observe_term(&mut self, peer: &Raft) {
        if peer.saved.term > self.saved.term {
            self.saved.term = peer.saved.term;
            self.saved.vote = None;
            self.role = Role::Follower;
        }
    }

    fn last_log_position(&self) -> (u64, usize) {
        (self.saved.log.last().map_or(0, |entry| entry.term), self.saved.log.len())
    }
}
