//! Implements lock poisoning, which records that a thread panicked while holding a lock.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{LockResult, PoisonError};

/// Whether a lock is poisoned. The lock itself orders the accesses.
#[derive(Default)]
pub(super) struct PoisonFlag(AtomicBool);

impl PoisonFlag {
    pub(super) const fn new() -> Self {
        PoisonFlag(AtomicBool::new(false))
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

    #[inline]
    pub(super) fn guard(&self) -> PoisonGuard<'_> {
        PoisonGuard { flag: self, was_unwinding: labrt::sync::poisons() }
    }
}

/// Poisons a lock if a panic drops it.
pub(super) struct PoisonGuard<'a> {
    pub(super) flag: &'a PoisonFlag,
    /// A lock taken during unwinding is not poisoned, because the panic did not interrupt its use.
    was_unwinding: bool,
}

impl Drop for PoisonGuard<'_> {
    #[inline]
    fn drop(&mut self) {
        if !self.was_unwinding && labrt::sync::poisons() {
            self.flag.0.store(true, Relaxed);
        }
    }
}
