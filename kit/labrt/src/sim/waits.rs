//! The waits of the current thread at an address: for a lock, for a condition
//! variable or for the end of a thread. Also records which thread can end a wait.

use std::panic::Location;

use super::scheduler::{Phase, Scheduler, report};
use super::{Awaited, Sim, Slot, ThreadOperation, Wake};

impl Sim {
    /// Records the lock that the current thread is about to wait for, or the thread
    /// whose end it awaits.
    ///
    /// # Panics
    ///
    /// If the other thread waits for a lock or the end of the current thread, directly
    /// or through other threads.
    #[track_caller]
    pub(crate) fn record_wait(&self, awaited: Awaited) {
        let site = Location::caller();
        let mut scheduler = self.scheduler.borrow_mut();
        let slot = scheduler.current();
        scheduler.threads.get(slot).site = site;
        scheduler.threads.wait_for(slot, awaited);
        // After the end, destructors may wait for each other. The simulator leaks them.
        let is_running = scheduler.phase() == Phase::Running;
        let cycle = scheduler.threads.certain_cycle(slot).filter(|_| is_running);
        let deadlock = cycle.map(|cycle| report::certain_cycle(&cycle));
        drop(scheduler);
        if let Some(deadlock) = deadlock {
            deadlock.cause.raise(deadlock.message);
        }
    }

    /// Records that the current thread is about to wait until another thread
    /// receives from a channel.
    pub(crate) fn record_wait_for_receiver(&self, receiver: Awaited) {
        let mut scheduler = self.scheduler.borrow_mut();
        if scheduler.phase() == Phase::Running {
            let slot = scheduler.current();
            scheduler.threads.wait_for(slot, receiver);
        }
    }

    /// Blocks the current thread on the wait list of an address. Returns true
    /// if another thread woke it, and false if the deadline came first.
    #[track_caller]
    pub(crate) fn wait_at(
        &self,
        address: usize,
        operation: ThreadOperation,
        deadline: Option<u64>,
    ) -> bool {
        let ticket = self.open_wait();
        self.scheduler.borrow_mut().wait_lists.add(address, ticket);
        let woken = self.block(ticket, operation, deadline) != Wake::TimedOut;
        self.scheduler.borrow_mut().wait_lists.remove(address, ticket.slot);
        woken
    }

    /// Whether a thread is on the wait list of an address.
    pub(crate) fn has_waiting_threads(&self, address: usize) -> bool {
        !self.scheduler.borrow().wait_lists.is_empty(address)
    }

    /// Blocks the current thread until the lock at this address may be free, or
    /// until the deadline. The thread then calls [`Sim::stop_waiting_for_lock`], or
    /// waits again.
    #[track_caller]
    pub(crate) fn wait_for_lock(
        &self,
        address: usize,
        operation: ThreadOperation,
        deadline: Option<u64>,
    ) {
        let ticket = self.open_wait();
        self.scheduler.borrow_mut().wait_lists.add(address, ticket);
        self.block(ticket, operation, deadline);
    }

    /// Removes the current thread from the wait list of a lock.
    pub(crate) fn stop_waiting_for_lock(&self, address: usize) {
        let mut scheduler = self.scheduler.borrow_mut();
        let slot = scheduler.current();
        scheduler.wait_lists.remove(address, slot);
    }

    /// Wakes one of the threads that wait for a lock, after the lock was
    /// released.
    pub(crate) fn pass_lock_to_one(&self, address: usize) {
        let mut scheduler = self.scheduler.borrow_mut();
        let Scheduler { wait_lists, streams, .. } = &mut *scheduler;
        if let Some(turn) = wait_lists.next_for_lock(address, &mut streams.schedule) {
            scheduler.give_turn(&turn);
        }
    }

    /// Wakes all threads that wait for a lock, after the lock was released.
    pub(crate) fn pass_lock_to_all(&self, address: usize) {
        let mut scheduler = self.scheduler.borrow_mut();
        for turn in scheduler.wait_lists.all_for_lock(address) {
            scheduler.give_turn(&turn);
        }
    }

    /// Makes the current thread switch to this thread at its next operation.
    pub(crate) fn run_next(&self, slot: Slot) {
        self.scheduler.borrow_mut().run_next(slot);
    }

    /// Wakes one thread from the wait list of an address. Returns whether there was one.
    pub(crate) fn wake_one_at(&self, address: usize) -> bool {
        let mut scheduler = self.scheduler.borrow_mut();
        let scheduler = &mut *scheduler;
        while let Some(ticket) =
            scheduler.wait_lists.take_one(address, &mut scheduler.streams.schedule)
        {
            if scheduler.wake(ticket) {
                return true;
            }
        }
        false
    }

    /// Wakes all threads on the wait list of an address, and returns their number.
    pub(crate) fn wake_all_at(&self, address: usize) -> usize {
        let mut scheduler = self.scheduler.borrow_mut();
        let waiting = scheduler.wait_lists.take_all(address);
        waiting.into_iter().filter(|&ticket| scheduler.wake(ticket)).count()
    }
}
