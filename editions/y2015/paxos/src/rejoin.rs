//! How a peer rejoins after it has lost its disk.
//!
//! An acceptor that forgets its votes is dangerous. Assume that peers A, B and C
//! have decided an instance with the votes of A and B. Then B loses its disk. If
//! B votes in this instance again, B and C can decide a different value.
//!
//! So the peer must abstain from all instances in which it may have voted. It
//! cannot know them, but the others can: **the peer waits until a majority of
//! all peers, not counting itself, has answered how many instances they have
//! seen.** If the highest answer is `n`, they have seen no instance above
//! `n - 1`, and the peer votes only in instances above `n`.
//!
//! # Why this is enough
//!
//! The rule needs a service that proposes a value for instance `i` only when it
//! knows the decision of instance `i - 1`, as [`Replica`](crate::Replica) does.
//!
//! Assume that the peer had voted in instance `i` before it lost its disk. Then
//! some peer had started instance `i`, so instance `i - 1` was decided. A
//! majority had voted for this decision. Two majorities share a peer, so one of
//! the peers that answer has voted in instance `i - 1`. Its answer is at least
//! `i`. So `n >= i`, and the peer abstains from instance `i`.
//!
//! The peer that they share may have lost its own disk in the meantime. A peer
//! answers only after it has rejoined. By the same argument it then knows that it
//! may have voted in instance `i - 1`, and counts this instance as seen.
//!
//! Ballots stay unique too. The peer may use an old ballot again, but only a
//! majority of promises lets it propose a value. A majority has promised the old
//! ballot before. The two majorities share a peer that still knows the old
//! promise and refuses the same ballot, or that abstains.
//!
//! # Consequences
//!
//! * Until the group has decided instance `n`, the peer does not vote. If
//!   another peer fails before that, the group may have no majority. A
//!   [`Replica`](crate::Replica) therefore fills these instances at once.
//! * A peer that has rejoined does not know the old decisions. If all peers lose their
//!   disks, one after the other, then nobody knows them. So a service must be able to
//!   copy its state, see [`Replica::install`](crate::Replica::install).
//! * If a majority loses its disks at the same time, the group never decides
//!   anything again. This is right: nobody knows the old decisions.

use crate::state::State;

impl State {
    /// Whether this peer knows in which instances it may have voted.
    pub(crate) fn remembers(&self) -> bool {
        self.votes_from.is_some()
    }

    /// Whether this peer may vote in an instance.
    pub(crate) fn votes_in(&self, seq: u64) -> bool {
        self.votes_from.is_some_and(|first| first <= seq)
    }

    /// Returns how many instances this peer has seen, if it knows.
    pub(crate) fn seen(&self) -> Option<u64> {
        self.votes_from.map(|_| self.end)
    }

    /// Learns how many instances another peer has seen.
    pub(crate) fn hear(&mut self, peer: usize, seen: u64) {
        assert_ne!(peer, self.me, "a peer without a disk cannot ask itself");
        self.recalled.insert(peer, seen);
        if !self.remembers() && self.recalled.len() > self.peers() / 2 {
            let highest = self.recalled.values().copied().max().expect("there is an answer");
            self.votes_from = Some(highest + 1);
            // The peer may have voted in instance `highest`, so it counts as seen.
            self.end = self.end.max(highest + 1);
        }
    }
}
