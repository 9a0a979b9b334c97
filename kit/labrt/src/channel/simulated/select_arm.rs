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
use crate::sim::{Sim, Ticket};

/// Where the value of a chosen send arm goes.
pub(in crate::channel) enum SendTarget {
    /// To a claimed receiver.
    Receiver(Waiter),
    /// To the receiver that claimed this sender's wait.
    Claimant { own: Ticket },
    /// Into a reserved slot of the buffer.
    Buffer,
    /// Nowhere: all receivers are gone.
    Disconnected,
}

/// The part of a channel that `select!` uses. The parameter `arm` is the
/// position of the channel in the macro.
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

    pub(in crate::channel) fn register_receiver(&self, ticket: Ticket, arm: usize) {
        let mut state = self.lock_for_update();
        let waiter = state.new_waiter(ticket, arm);
        state.recv_waiters.push(waiter);
    }

    pub(in crate::channel) fn register_sender(&self, ticket: Ticket, arm: usize) {
        let mut state = self.lock_for_update();
        let waiter = state.new_waiter(ticket, arm);
        state.send_waiters.push(WaitingSender { waiter, value: None });
    }

    pub(in crate::channel) fn watch(&self, ticket: Ticket) {
        self.state.lock().watchers.push(ticket);
    }

    pub(in crate::channel) fn unregister(&self, ticket: Ticket) {
        let mut state = self.state.lock();
        state.watchers.retain(|&watcher| watcher != ticket);
        state.forget_waiter(ticket);
    }

    /// Keeps the value of a chosen receive arm for the current thread. `claimed` is the wait
    /// to which a sender has delivered the value; without one, the channel must be ready.
    /// Returns false if another receiver has taken the delivered value.
    #[track_caller]
    pub(in crate::channel) fn reserve_receive(&self, claimed: Option<Ticket>) -> bool {
        let value = match claimed {
            None => self.take_ready(),
            Some(own) => {
                let Some(value) = self.state.lock().take_delivered(own) else { return false };
                self.record_receiver(self.sim());
                Some(value)
            }
        };
        self.state.lock().selected.push((self.sim().current_serial(), value));
        true
    }

    /// Completes a receive arm. Returns `None` if all senders were gone.
    pub(in crate::channel) fn complete_receive(&self) -> Option<T> {
        let (mut state, own) = (self.state.lock(), self.sim().current_serial());
        let position = state.selected.iter().rposition(|(thread, _)| *thread == own);
        state.selected.remove(position.expect("the arm was chosen")).1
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
            RecvPoll::Promise(own) => self.await_promise(sim, own).or_else(|| self.recv(None).ok()),
            RecvPoll::Disconnected => None,
            RecvPoll::Nothing => {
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
    pub(in crate::channel) fn claimed_send(&self, own: Ticket) -> Option<SendTarget> {
        let mut state = self.state.lock();
        if state.promised.iter().any(|(sender, _)| *sender == own) {
            return Some(SendTarget::Claimant { own });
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
            SendTarget::Claimant { own } => {
                let index = state.promised.iter().position(|(sender, _)| *sender == own);
                let index = index.expect("a claimed sender has promised its value");
                let (_, receiver) = state.promised.swap_remove(index);
                let waiter = state.new_waiter(receiver, 0);
                state.delivered.push((waiter, value));
                sim.wake(receiver);
            }
            SendTarget::Buffer => {
                state.reserved_slots -= 1;
                if state.receivers == 0 {
                    return Err(SendError(value));
                }
                // While the value was evaluated, a receiver may have started to
                // wait. This receiver then gets the value.
                match state.claim_receiver(sim) {
                    Some(receiver) => state.deliver(sim, receiver, value),
                    None => state.push(sim, value),
                }
            }
        }
        Ok(())
    }

    /// Cancels a reservation whose value will not be sent, and wakes the thread
    /// that waits for the value.
    pub(in crate::channel) fn cancel_send(&self, target: SendTarget) {
        let Some(sim) = self.sim_if_current() else { return };
        let mut state = self.lock_for_update();
        match target {
            SendTarget::Disconnected => {}
            SendTarget::Receiver(receiver) => sim.cancel_claim(receiver.ticket, receiver.arm),
            SendTarget::Claimant { own } => {
                if let Some(index) = state.promised.iter().position(|(sender, _)| *sender == own) {
                    let (_, receiver) = state.promised.swap_remove(index);
                    sim.wake(receiver);
                }
            }
            SendTarget::Buffer => {
                state.reserved_slots -= 1;
                state.refill(sim);
            }
        }
    }
}
