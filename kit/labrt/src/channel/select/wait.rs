//! Implements `select`: waits until one of several channels is ready, in real or virtual mode.

use super::{
    Arm, ArmChoice, ChoiceOf, ChosenArm, Order, SelectedOperation, SimOf, TicketOf, WaitLimit,
};
use crate::channel::panic_wrong_mode;
use crate::sim::{self, Sim, ThreadOperation, WaitTicket, WakeReason};
use crate::thread::process::stop_if_crashed;

/// A wait for several channels.
pub(in crate::channel) struct SelectWait<'list, 'a> {
    pub(in crate::channel) arms: &'list [&'a dyn Arm],
    pub(in crate::channel) limit: WaitLimit,
    pub(in crate::channel) order: Order,
    /// The operation that reports show for this wait.
    pub(in crate::channel) operation: ThreadOperation,
}

impl<'a> SelectWait<'_, 'a> {
    /// Chooses an arm, which the caller must complete.
    #[track_caller]
    pub(in crate::channel) fn select(&self) -> Option<SelectedOperation<'a>> {
        let chosen = match self.checked_sim() {
            Some(sim) => self.select_simulated(sim),
            None => self.select_real(),
        };
        // A chosen arm must complete first, because the other side waits for it.
        if chosen.is_none() {
            stop_if_crashed();
        }
        chosen
    }

    /// Returns the position of an arm that is ready, and reserves nothing.
    #[track_caller]
    pub(in crate::channel) fn ready(&self) -> Option<usize> {
        let ready = match (self.checked_sim(), self.limit) {
            (Some(sim), _) => self.ready_simulated(sim),
            (None, WaitLimit::Forever) => Some(self.crossbeam_select().ready()),
            (None, WaitLimit::None) => self.crossbeam_select().try_ready().ok(),
            (None, WaitLimit::For(timeout)) => self.crossbeam_select().ready_timeout(timeout).ok(),
        };
        stop_if_crashed();
        ready
    }

    /// Returns the caller's simulation. Panics if a channel does not belong to it.
    #[track_caller]
    fn checked_sim(&self) -> Option<&'static Sim> {
        let sim = sim::current();
        for (what, sim_id) in self.arms.iter().map(|arm| arm.made_in()) {
            if sim_id != sim.map(Sim::id) {
                panic_wrong_mode(what, sim_id);
            }
        }
        sim
    }

    fn crossbeam_select(&self) -> crossbeam_channel::Select<'a> {
        let mut select = match self.order {
            Order::Random => crossbeam_channel::Select::new(),
            Order::Biased => crossbeam_channel::Select::new_biased(),
        };
        self.arms.iter().for_each(|arm| arm.add_to(&mut select));
        select
    }

    fn select_real(&self) -> Option<SelectedOperation<'a>> {
        let operation = match self.limit {
            WaitLimit::Forever => self.crossbeam_select().select(),
            WaitLimit::None => self.crossbeam_select().try_select().ok()?,
            WaitLimit::For(timeout) => self.crossbeam_select().select_timeout(timeout).ok()?,
        };
        Some(SelectedOperation { arm: operation.index(), chosen: Some(ChosenArm::Real(operation)) })
    }

    #[track_caller]
    fn select_simulated(&self, sim: &Sim) -> Option<SelectedOperation<'a>> {
        let timeout_at = self.begin_wait(sim);
        loop {
            if let Some(arm) = self.choose_ready(sim) {
                return reserve_arm(self.arms, arm, ArmChoice::Ready(sim));
            }
            let (ticket, wake) = self.block(sim, timeout_at, Arm::register)?;
            if let WakeReason::Claimed(arm) = wake
                && let Some(operation) = reserve_arm(self.arms, arm, ArmChoice::Claimed(ticket))
            {
                return Some(operation);
            }
        }
    }

    #[track_caller]
    fn ready_simulated(&self, sim: &Sim) -> Option<usize> {
        let timeout_at = self.begin_wait(sim);
        loop {
            if let Some(arm) = self.choose_ready(sim) {
                return Some(arm);
            }
            self.block(sim, timeout_at, |arm, ticket, _| arm.watch(ticket))?;
        }
    }

    /// Marks the scheduling point, and returns the time at which the wait times out.
    #[track_caller]
    fn begin_wait(&self, sim: &Sim) -> Option<u64> {
        sim.scheduling_point(self.operation);
        match self.limit {
            WaitLimit::Forever => None,
            WaitLimit::None => Some(sim.now()),
            WaitLimit::For(timeout) => Some(sim.time_after(timeout)),
        }
    }

    fn choose_ready(&self, sim: &Sim) -> Option<usize> {
        let mut ready = (0..self.arms.len()).filter(|&arm| self.arms[arm].is_ready(SimOf(sim)));
        if self.order == Order::Biased {
            return ready.next();
        }
        let ready: Vec<usize> = ready.collect();
        (!ready.is_empty()).then(|| ready[sim.random_index(ready.len())])
    }

    /// Calls `register` for each channel, then blocks. Returns `None` if already timed out.
    #[track_caller]
    fn block(
        &self,
        sim: &Sim,
        timeout_at: Option<u64>,
        register: fn(&(dyn Arm + 'a), TicketOf, usize),
    ) -> Option<(WaitTicket, WakeReason)> {
        if timeout_at.is_some_and(|moment| sim.now() >= moment) {
            return None;
        }
        let ticket = sim.new_ticket();
        self.arms.iter().enumerate().for_each(|(i, &arm)| register(arm, TicketOf(ticket), i));
        let deadline = self.arms.iter().filter_map(|arm| arm.due()).chain(timeout_at).min();
        let wake = sim.block(ticket, self.operation, deadline);
        // Unregister from all arms. Otherwise the wait list of a channel that
        // nobody uses would grow with every `select!`.
        self.arms.iter().for_each(|arm| arm.unregister(TicketOf(ticket)));
        Some((ticket, wake))
    }
}

#[track_caller]
fn reserve_arm<'a>(
    arms: &[&'a dyn Arm],
    arm: usize,
    choice: ArmChoice<'_>,
) -> Option<SelectedOperation<'a>> {
    let reservation = arms[arm].reserve(ChoiceOf(choice))?.0;
    Some(SelectedOperation { arm, chosen: Some(ChosenArm::Sim(reservation, arms[arm])) })
}
