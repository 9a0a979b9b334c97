//! Remembers that a thread has panicked while it held a lock.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{LockResult, PoisonError};

/// Whether a lock is poisoned. The lock itself orders the accesses.
#[derive(Default)]
pub(super) struct Poison(AtomicBool);

impl Poison {
    pub(super) const fn new() -> Self {
        Poison(AtomicBool::new(false))
    }

    #[inline]
    pub(super) fn is_set(&self) -> bool {
        self.0.load(Relaxed)
    }

    pub(super) fn clear(&self) {
        self.0.store(false, Relaxed);
    }

    /// Returns the value, inside an error if the lock is poisoned.
    pub(super) fn check<T>(&self, value: T) -> LockResult<T> {
        if self.is_set() { Err(PoisonError::new(value)) } else { Ok(value) }
    }

    /// Returns the part of a guard that poisons the lock.
    #[inline]
    pub(super) fn watch(&self) -> Watch<'_> {
        Watch { poison: self, was_unwinding: labrt::sync::poisons() }
    }
}

/// Poisons a lock if a panic drops it.
pub(super) struct Watch<'a> {
    pub(super) poison: &'a Poison,
    /// A destructor that takes the lock after the panic leaves the value whole.
    was_unwinding: bool,
}

impl Drop for Watch<'_> {
    #[inline]
    fn drop(&mut self) {
        if !self.was_unwinding && labrt::sync::poisons() {
            self.poison.0.store(true, Relaxed);
        }
    }
}
