//! The leader's view of one peer (Figure 2's `nextIndex` and `matchIndex`).
//!
//! The leader assumes that every message arrives: `next_index` moves past the
//! entries as soon as they are sent. The next message follows after at most one
//! heartbeat interval. Its `prev_log` is the last entry of the previous
//! message, so the peer's reply shows whether the entries have arrived. A peer
//! that has the entry `prev_log` also has all entries before it, even if some
//! replies were lost. A peer that lacks the entry rejects the message, and the
//! leader backtracks to an earlier entry. So a peer that does not answer gets
//! every entry once, and after that only heartbeats.

use std::time::Instant;

use crate::timing;

/// The leader's view of one peer. Only its methods change it.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    /// The last entry that the peer is known to have.
    pub(crate) match_index: u64,
    /// The first entry that has not been sent to the peer.
    pub(crate) next_index: u64,
    /// The latest call, until it ends. New entries wait until the call ends, or
    /// until one heartbeat interval has passed.
    pub(crate) in_flight: Option<Call>,
    /// The time at which the next message is due, with or without entries.
    pub(crate) due: Instant,
    mode: Mode,
}

/// Whether the leader has found an entry at which the peer's log matches its own.
#[derive(Clone, Copy, Debug)]
enum Mode {
    /// The leader searches for a match, and has backtracked as far as `earliest`.
    ///
    /// If a call is lost, the next heartbeat asks for the end of the log and gets
    /// the first hint again. So the leader ignores hints after `earliest`, or the
    /// search might never end. At worst, it resends entries that the peer has.
    Probing { earliest: u64 },
    /// The logs match, so a hint is simply the end of the peer's log.
    Replicating,
}

/// What the leader sent in a replication call. The leader needs this record
/// when the reply arrives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Call {
    /// The peer that the leader called.
    pub(crate) peer: usize,
    /// The leader's term.
    pub(crate) term: u64,
    /// Index of the entry that the peer must have already.
    pub(crate) prev: u64,
    /// Index of the last entry that the peer has if it accepts the message.
    pub(crate) upto: u64,
    /// The leader's commit index.
    pub(crate) commit: u64,
    /// When the call was sent.
    pub(crate) sent: Instant,
}

impl Progress {
    /// Creates the progress for a peer of a new leader. The leader assumes that
    /// the peer's log equals its own.
    pub(crate) fn new(next_index: u64, now: Instant) -> Self {
        let mode = Mode::Probing { earliest: u64::MAX };
        Progress { match_index: 0, next_index, in_flight: None, due: now, mode }
    }

    /// Makes the next message due at `due`, unless it is already due earlier.
    pub(crate) fn expedite(&mut self, due: Instant) {
        self.due = self.due.min(due);
    }

    /// Remembers a call to the peer. The next message follows within one
    /// heartbeat interval, whether or not the peer answers.
    pub(crate) fn sent(&mut self, call: Call) {
        assert!(self.match_index <= call.prev && call.prev <= call.upto, "bad {call:?}: {self:?}");
        self.next_index = call.upto + 1;
        self.in_flight = Some(call);
        self.due = call.sent + timing::HEARTBEAT_INTERVAL;
    }

    /// Remembers that a call has ended, with or without a reply. Returns
    /// whether that call was the latest one.
    pub(crate) fn ended(&mut self, call: &Call) -> bool {
        self.in_flight.take_if(|latest| latest == call).is_some()
    }

    /// Remembers that the peer has all entries up to `index`. Replies can
    /// arrive in any order, so an old reply must not move the indexes back.
    pub(crate) fn accepted(&mut self, index: u64) {
        self.match_index = self.match_index.max(index);
        self.next_index = self.next_index.max(self.match_index + 1);
        if index > 0 {
            self.mode = Mode::Replicating;
        }
    }

    /// Returns whether the rejection of this call carries new information.
    ///
    /// The rejection is outdated if the peer has the entry at `call.prev` by now, or if the leader
    /// has since backtracked to an earlier entry. So the rejection is new only if the latest call
    /// requires the same entry as this call, or a later entry. The latest call can require a later
    /// entry if the reply took longer than a heartbeat interval. The rejection is still new then,
    /// because a peer that lacks an entry also lacks all entries after it.
    pub(crate) fn is_new(&self, call: &Call) -> bool {
        let asks_no_earlier = self.in_flight.is_some_and(|latest| latest.prev >= call.prev);
        call.prev > self.match_index && asks_no_earlier
    }

    /// Backtracks to `next_index`, but never to an entry that the peer is known
    /// to have. The next message is due immediately.
    pub(crate) fn step_back(&mut self, mut next_index: u64, now: Instant) {
        if let Mode::Probing { earliest } = &mut self.mode {
            next_index = next_index.min(*earliest);
            *earliest = next_index;
        }
        self.next_index = next_index.max(self.match_index + 1);
        self.in_flight = None;
        self.due = now;
    }
}

#[cfg(all(test, feature = "fixtures"))]
mod tests {
    use std::time::Duration;

    use super::*;

    /// A call with the entries after `prev` up to `upto`, sent `ms` after the
    /// leadership began.
    fn call(start: Instant, ms: u64, prev: u64, upto: u64) -> Call {
        let sent = start + Duration::from_millis(ms);
        Call { peer: 1, term: 1, prev, upto, commit: 0, sent }
    }

    #[test]
    fn entries_are_sent_once() {
        let start = Instant::now();
        let mut peer = Progress::new(10, start);
        peer.sent(call(start, 0, 9, 12));
        assert_eq!((peer.next_index, peer.match_index), (13, 0));
        peer.sent(call(start, 1, 12, 12));
        peer.accepted(12);
        assert_eq!((peer.next_index, peer.match_index), (13, 12));
    }

    #[test]
    fn new_entries_wait_for_the_end_of_the_latest_call_only() {
        let start = Instant::now();
        let (entries, heartbeat) = (call(start, 0, 9, 12), call(start, 1, 12, 12));
        let mut peer = Progress::new(10, start);
        peer.sent(entries);
        peer.sent(heartbeat);
        assert!(!peer.ended(&entries) && peer.in_flight.is_some());
        assert!(peer.ended(&heartbeat) && peer.in_flight.is_none());
    }

    #[test]
    fn an_outdated_refusal_is_ignored() {
        let start = Instant::now();
        let (old, probe, retry) =
            (call(start, 0, 12, 12), call(start, 1, 12, 12), call(start, 2, 4, 12));
        let mut peer = Progress::new(13, start);
        peer.sent(old);
        peer.sent(probe);
        assert!(peer.is_new(&old), "the later call asks for the same entry");
        peer.step_back(5, start);
        peer.sent(retry);
        assert!(!peer.is_new(&probe), "the leader has already gone back");
        peer.accepted(4);
        assert!(!peer.is_new(&retry), "the peer has entry 4");
    }

    #[test]
    fn a_refusal_counts_after_a_call_that_asks_for_a_later_entry() {
        let start = Instant::now();
        let (lacks, later) = (call(start, 0, 12, 13), call(start, 120, 13, 15));
        let mut peer = Progress::new(13, start);
        peer.sent(lacks);
        peer.sent(later);
        assert!(peer.is_new(&lacks));
    }

    #[test]
    fn a_refused_heartbeat_does_not_restart_the_search() {
        let start = Instant::now();
        let mut peer = Progress::new(400, start);
        peer.step_back(200, start);
        peer.step_back(50, start);
        // This call is lost, and the next heartbeat gets the first hint again.
        peer.sent(call(start, 0, 49, 399));
        peer.step_back(200, start);
        assert_eq!(peer.next_index, 50);
        peer.accepted(399);
        peer.step_back(410, start);
        assert_eq!(peer.next_index, 410, "the search is over");
    }

    #[test]
    fn late_replies_never_lower_the_indexes() {
        let start = Instant::now();
        let mut peer = Progress::new(10, start);
        peer.accepted(12);
        peer.accepted(9);
        peer.step_back(3, start);
        assert_eq!((peer.next_index, peer.match_index), (13, 12));
    }

    #[test]
    fn a_message_is_due_one_heartbeat_after_the_last_or_sooner() {
        let start = Instant::now();
        let mut peer = Progress::new(10, start);
        peer.sent(call(start, 0, 9, 9));
        assert_eq!(peer.due - start, timing::HEARTBEAT_INTERVAL);
        peer.expedite(start + timing::BATCHING_DELAY);
        assert_eq!(peer.due - start, timing::BATCHING_DELAY);
        peer.expedite(start + timing::HEARTBEAT_INTERVAL);
        assert_eq!(peer.due - start, timing::BATCHING_DELAY);
    }
}
