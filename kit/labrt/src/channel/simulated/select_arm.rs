//! Lets a simulated channel serve as an arm of `select!`.
//!
//! If some arms are ready, the macro chooses one of them. Otherwise the thread
//! waits at the channels of all arms. If another thread then claims the waiting
//! thread at one of the channels, the arm of this channel is chosen. A send arm
//! evaluates its value only after it was chosen. Meanwhile a [`SendTarget`]
//! reserves the receiver or the slot of the buffer for the value. A receive arm
//! takes its value when it is chosen, because other threads may run before the
//! caller of [`Select`](crate::channel::Select) completes the arm.

use crossbeam_channel::SendError;

use super::overtaking::Admission;
use super::{RecvPoll, SimChannel, Waiter, WaitingSender};
use crate::sim::{Sim, WaitTicket};

/// Where the value of a chosen send arm goes.
pub(in crate::channel) enum SendTarget {
    /// To a claimed receiver.
    Receiver(Waiter),
    /// To the receiver that claimed this sender's wait.
    ClaimingReceiver { own: WaitTicket },
    /// Into a reserved slot of the buffer.
    Buffer,
    /// Nowhere: all receivers are gone.
    Disconnected,
}

/// Support for `select!`. The `arm` parameter is the channel's index in the macro.
impl<T> SimChannel<T> {
    pub(in crate::channel) fn ready_to_receive(&self, sim: &Sim) -> bool {
        let state = self.state.lock();
        !state.buffer.is_empty()
            || state.senders == 0
            || state.send_waiters.iter().any(|sender| sim.is_waiting(sender.waiter.ticket))
            || state.overtakes_receiver(sim)
    }

    pub(in crate::channel) fn ready_to_send(&self, sim: &Sim) -> bool {
        let state = self.state.lock();
        state.receivers == 0
            || state.has_room()
            || state.recv_waiters.iter().any(|waiter| sim.is_waiting(waiter.ticket))
            || state.overtakes_sender(sim)
    }

    pub(in crate::channel) fn register_receiver(&self, ticket: WaitTicket, arm: usize) {
        let mut state = self.lock_for_update();
        let waiter = state.new_waiter(ticket, arm);
        state.recv_waiters.push(waiter);
    }

    pub(in crate::channel) fn register_sender(&self, ticket: WaitTicket, arm: usize) {
        let mut state = self.lock_for_update();
        let waiter = state.new_waiter(ticket, arm);
        state.send_waiters.push(WaitingSender { waiter, value: None });
    }

    pub(in crate::channel) fn watch(&self, ticket: WaitTicket) {
        self.state.lock().ready_watchers.push(ticket);
    }

    pub(in crate::channel) fn unregister(&self, ticket: WaitTicket) {
        let mut state = self.state.lock();
        state.ready_watchers.retain(|&watcher| watcher != ticket);
        state.forget_waiter(ticket);
    }

    /// Reserves the value of a chosen receive arm for the current thread. `claimed` is the ticket
    /// to which a sender delivered it; if `None`, the channel must be ready. Returns false if
    /// another receiver has taken the delivered value.
    #[track_caller]
    pub(in crate::channel) fn reserve_receive(&self, claimed: Option<WaitTicket>) -> bool {
        let value = match claimed {
            None => self.take_ready(),
            Some(own) => {
                let Some(value) = self.state.lock().take_delivered(own) else { return false };
                self.record_receiver(self.sim());
                Some(value)
            }
        };
        self.state.lock().reserved_values.push((self.sim().current_serial(), value));
        true
    }

    /// Completes a receive arm. Returns `None` if all senders were gone.
    pub(in crate::channel) fn complete_receive(&self) -> Option<T> {
        let (mut state, own) = (self.state.lock(), self.sim().current_serial());
        let position = state.reserved_values.iter().rposition(|(thread, _)| *thread == own);
        state.reserved_values.remove(position.expect("the arm was chosen")).1
    }

    /// Takes a value from a channel that is ready.
    #[track_caller]
    fn take_ready(&self) -> Option<T> {
        let sim = self.sim();
        self.record_receiver(sim);
        let found = self.lock_for_update().try_take(sim);
        match found {
            RecvPoll::Value(value) => Some(value),
            // If the sender unwinds before it has sent the value, wait for
            // another value.
            RecvPoll::ValuePending(own) => {
                self.await_value(sim, own).or_else(|| self.recv(None).ok())
            }
            RecvPoll::Disconnected => None,
            RecvPoll::Empty => {
                let value = self.state.lock().overtake_receiver();
                Some(value.expect("no other thread has run since the channel was ready"))
            }
        }
    }

    /// Chooses and reserves the target for the value of a ready send arm.
    pub(in crate::channel) fn reserve_send(&self, sim: &Sim) -> SendTarget {
        let mut state = self.state.lock();
        if state.receivers == 0 {
            return SendTarget::Disconnected;
        }
        if let Some(receiver) = state.claim_receiver(sim) {
            return SendTarget::Receiver(receiver);
        }
        if !state.has_room() {
            state.overtake_sender();
        }
        assert!(state.has_room(), "no other thread has run since the channel was ready");
        state.reserved_slots += 1;
        SendTarget::Buffer
    }

    /// Returns the target for the value of a send arm whose wait was claimed by
    /// a receiver. Returns `None` if another sender has taken the slot.
    pub(in crate::channel) fn claimed_send_target(&self, own: WaitTicket) -> Option<SendTarget> {
        let mut state = self.state.lock();
        if state.pending_sends.iter().any(|(sender, _)| *sender == own) {
            return Some(SendTarget::ClaimingReceiver { own });
        }
        match state.take_admission(own) {
            Admission::Granted => Some(SendTarget::Buffer),
            Admission::Overtaken(_) => None,
        }
    }

    /// Completes a send arm.
    pub(in crate::channel) fn complete_send(
        &self,
        target: SendTarget,
        value: T,
    ) -> Result<(), SendError<T>> {
        let sim = self.sim();
        let mut state = self.lock_for_update();
        match target {
            SendTarget::Disconnected => return Err(SendError(value)),
            SendTarget::Receiver(receiver) => state.deliver(sim, receiver, value),
            SendTarget::ClaimingReceiver { own } => {
                let index = state.pending_sends.iter().position(|(sender, _)| *sender == own);
                let index = index.expect("a claimed sender has promised its value");
                let (_, receiver) = state.pending_sends.swap_remove(index);
                let waiter = state.new_waiter(receiver, 0);
                state.deliveries.push((waiter, value));
                sim.wake(receiver);
            }
            SendTarget::Buffer => {
                state.reserved_slots -= 1;
                if state.receivers == 0 {
                    return Err(SendError(value));
                }
                // A receiver may have started to wait while the value was evaluated.
                match state.claim_receiver(sim) {
                    Some(receiver) => state.deliver(sim, receiver, value),
                    None => state.push(sim, value),
                }
            }
        }
        Ok(())
    }

    /// Cancels an unused reservation, and wakes the thread that waits for its value.
    pub(in crate::channel) fn cancel_send(&self, target: SendTarget) {
        let Some(sim) = self.sim_if_current() else { return };
        let mut state = self.lock_for_update();
        match target {
            SendTarget::Disconnected => {}
            SendTarget::Receiver(receiver) => sim.cancel_claim(receiver.ticket, receiver.arm),
            SendTarget::ClaimingReceiver { own } => {
                if let Some(index) =
                    state.pending_sends.iter().position(|(sender, _)| *sender == own)
                {
                    let (_, receiver) = state.pending_sends.swap_remove(index);
                    sim.wake(receiver);
                }
            }
            SendTarget::Buffer => {
                state.reserved_slots -= 1;
                state.admit_waiting_sender(sim);
            }
        }
    }
}
