//! A FIFO mutex: threads acquire it in the order of their requests.

use std::fmt;

use super::{Mutex, MutexGuard, peeking};
use crate::monitor::Monitor;
use crate::sim::{self, ThreadOperation};
use crate::unobserved;

/// A mutex that threads get in the order of their calls of [`lock`](Self::lock).
#[derive(Default)]
pub struct FairMutex<T: ?Sized> {
    /// The tickets of the waiting threads, in ascending order. Only the first waits for `mutex`.
    queue: Monitor<Vec<u64>>,
    mutex: Mutex<T>,
}

/// Removes a ticket from the queue, even if its thread unwinds.
struct TicketGuard<'a>(&'a Monitor<Vec<u64>>, u64);

impl Drop for TicketGuard<'_> {
    fn drop(&mut self) {
        self.0.update(|queue| queue.retain(|ticket| *ticket != self.1));
    }
}

impl<T> FairMutex<T> {
    /// Creates an unlocked mutex.
    pub const fn new(value: T) -> Self {
        FairMutex { queue: Monitor::new(Vec::new()), mutex: Mutex::new(value) }
    }

    /// Consumes the mutex and returns its value.
    pub fn into_inner(self) -> T {
        self.mutex.into_inner()
    }
}

impl<T: ?Sized> FairMutex<T> {
    /// Waits until all earlier callers have had the lock, and takes it.
    #[track_caller]
    pub fn lock(&self) -> MutexGuard<'_, T> {
        if unobserved::frozen_time().is_some() {
            return self.mutex.lock(); // A report must not wait.
        }
        sim::scheduling_point(ThreadOperation::Lock);
        let ticket = self.queue.with(|queue| {
            let ticket = queue.last().map_or(0, |last| last + 1);
            queue.push(ticket);
            ticket
        });
        let _queued = TicketGuard(&self.queue, ticket);
        self.queue.wait(ThreadOperation::Lock, None, |queue| queue[0] == ticket);
        self.mutex.lock()
    }

    /// Takes the lock if it is free and no thread waits for it.
    #[track_caller]
    pub fn try_lock(&self) -> Option<MutexGuard<'_, T>> {
        let is_first = self.queue.with(|queue| queue.is_empty());
        peeking::record_attempt(self.mutex.try_lock().filter(|_| is_first))
    }

    /// Returns the value without locking.
    pub fn get_mut(&mut self) -> &mut T {
        self.mutex.get_mut()
    }
}

impl<T: ?Sized + fmt::Debug> fmt::Debug for FairMutex<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.mutex.fmt(f)
    }
}
