//! Simulates barging on buffered channels: a running thread may overtake one that was just woken.
//!
//! When a message arrives, crossbeam-channel wakes a waiting receiver. Before
//! this receiver runs, another one may take the message. Then the woken receiver
//! waits again. The same happens to senders that wait for a free slot. Programs
//! can fail because of this, for example if a channel with one slot serves as a
//! lock.
//!
//! A simulated channel gives the message or the slot directly to the woken
//! thread. If another thread asks for it before the woken thread runs, the seed
//! decides whether the other thread overtakes. A channel without a buffer
//! allows no overtaking, in either mode.

use super::{ChannelState, Waiter};
use crate::sim::{Sim, WaitTicket, find_starving, is_starving};

/// A sender that was woken because its message has a slot in the buffer.
pub(super) struct AdmittedSender {
    waiter: Waiter,
    /// Whether the message is in the buffer, as the last one. The slot of a
    /// `select!` sender is only reserved.
    is_buffered: bool,
}

/// How the wait of a sender ended.
pub(super) enum Admission<T> {
    /// The message is sent, or its slot is reserved.
    Granted,
    /// Another sender has taken the slot. A plain sender gets its message back.
    Overtaken(Option<T>),
}

impl<T> ChannelState<T> {
    /// Creates the entry for a thread that starts to wait. An overtaken thread keeps its position
    /// in the order of arrival.
    pub(super) fn new_waiter(&mut self, ticket: WaitTicket, arm: usize) -> Waiter {
        let position = self.overtaken_waiters.iter().position(|&(slot, _)| slot == ticket.slot);
        let queued_at = position
            .map_or(self.hand_overs, |position| self.overtaken_waiters.swap_remove(position).1);
        Waiter { ticket, arm, queued_at }
    }

    fn record_overtaken(&mut self, waiter: Waiter) {
        self.hand_overs += 1;
        self.overtaken_waiters.push((waiter.ticket.slot, waiter.queued_at));
    }

    /// Lets a thread run next if it was overtaken too often. Call this when the
    /// buffer gets a message or a free slot.
    pub(super) fn prioritize_starving(&mut self, sim: &Sim) {
        if self.overtaken_waiters.is_empty() {
            return;
        }
        self.hand_overs += 1;
        let queued_at = self.overtaken_waiters.iter().map(|&(_, queued_at)| queued_at);
        if let Some(position) = find_starving(self.hand_overs, queued_at) {
            sim.run_next(self.overtaken_waiters.swap_remove(position).0);
        }
    }

    /// Whether the calling receiver overtakes a receiver that was woken.
    pub(super) fn overtakes_receiver(&self, sim: &Sim) -> bool {
        self.capacity != Some(0)
            && self.deliveries.iter().any(|(to, _)| !is_starving(self.hand_overs, to.queued_at))
            && sim.random_index(2) == 0
    }

    /// Takes the message of a receiver that was woken and has not run yet.
    pub(super) fn overtake_receiver(&mut self) -> Option<T> {
        let hand_overs = self.hand_overs;
        let victim =
            self.deliveries.iter().position(|(to, _)| !is_starving(hand_overs, to.queued_at))?;
        let (to, value) = self.deliveries.swap_remove(victim);
        self.record_overtaken(to);
        Some(value)
    }

    /// Records that a woken sender has a slot in the buffer.
    pub(super) fn admit(&mut self, waiter: Waiter, value: Option<T>) {
        let is_buffered = value.is_some();
        match value {
            Some(value) => self.buffer.push_back(value),
            None => self.reserved_slots += 1,
        }
        self.admitted_sender = Some(AdmittedSender { waiter, is_buffered });
    }

    /// Whether the calling sender overtakes a sender that was woken.
    pub(super) fn overtakes_sender(&self, sim: &Sim) -> bool {
        self.admitted_sender
            .as_ref()
            .is_some_and(|sender| !is_starving(self.hand_overs, sender.waiter.queued_at))
            && sim.random_index(2) == 0
    }

    /// Frees the slot of a sender that was woken and has not run yet.
    pub(super) fn overtake_sender(&mut self) {
        let Some(AdmittedSender { waiter, is_buffered }) = self.admitted_sender.take() else {
            return;
        };
        let value = match is_buffered {
            true => self.buffer.pop_back(),
            false => {
                self.reserved_slots -= 1;
                None
            }
        };
        self.record_overtaken(waiter);
        self.evicted_senders.push((waiter.ticket, value));
    }

    /// Returns whether a woken sender still has its slot.
    pub(super) fn take_admission(&mut self, ticket: WaitTicket) -> Admission<T> {
        if self.admitted_sender.as_ref().is_some_and(|sender| sender.waiter.ticket == ticket) {
            self.admitted_sender = None;
        }
        match self.evicted_senders.iter().position(|(sender, _)| *sender == ticket) {
            Some(position) => Admission::Overtaken(self.evicted_senders.swap_remove(position).1),
            None => Admission::Granted,
        }
    }
}
