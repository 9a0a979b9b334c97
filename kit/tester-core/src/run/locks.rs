//! Locks for state that the test driver shares with simulated threads.
//!
//! The driver reads a test's state after the simulation, when labrt's locks no longer work, so a
//! plain lock protects it. This is safe if no thread blocks while holding the lock: the closure
//! passed to [`Shared::with`] must perform no labrt operation, drop no object whose destructor
//! could, and return no guard. A [`RunLock`] is held for whole runs, which is safe because only the
//! driver acquires it, before the run begins.

#![expect(clippy::disallowed_types, reason = "labrt's locks end with the simulation")]

use real_parking_lot::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};

/// A value that is set once, without a labrt operation.
pub type Once<T> = std::sync::OnceLock<T>;

/// A value behind a plain lock, whose holder must perform no labrt operation.
#[derive(Debug, Default)]
pub struct Shared<T>(Mutex<T>);

impl<T> Shared<T> {
    /// Creates a lock around a value.
    pub const fn new(value: T) -> Self {
        Shared(Mutex::new(value))
    }

    /// Calls `access` with the value. `access` must be short and must not wait.
    pub fn with<R>(&self, access: impl FnOnce(&mut T) -> R) -> R {
        access(&mut self.0.lock())
    }
}

impl<T: Clone> Shared<T> {
    /// Returns a copy of the value.
    pub fn get(&self) -> T {
        self.with(|value| value.clone())
    }

    /// Returns a copy of the value, unless another thread uses it.
    pub fn try_get(&self) -> Option<T> {
        Some(self.0.try_lock()?.clone())
    }
}

/// Serializes whole runs. A failed run does not poison the lock.
#[derive(Default)]
pub struct RunLock(RwLock<()>);

impl RunLock {
    /// Returns a lock that is free.
    pub const fn new() -> Self {
        RunLock(RwLock::new(()))
    }

    /// Acquires the lock exclusively.
    pub fn lock(&self) -> RwLockWriteGuard<'_, ()> {
        self.0.write()
    }

    /// Like [`Self::lock_shared`], but yields to a waiting exclusive locker.
    pub fn lock_shared_fair(&self) -> RwLockReadGuard<'_, ()> {
        self.0.read()
    }

    /// Acquires shared access ahead of waiting exclusive lockers, so that more runs overlap.
    pub fn lock_shared(&self) -> RwLockReadGuard<'_, ()> {
        self.0.read_recursive()
    }
}
