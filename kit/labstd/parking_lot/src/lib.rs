//! What a lab gets under the name `parking_lot`: the locks of labrt, which wait in the
//! simulator. They are the same types, so code may mix both names.
//!
//! Mapped guards and the fair, reentrant and upgradable locks are missing, so code that uses
//! them does not compile.

use std::ops::Deref;

pub use labrt::sync::{
    Mutex, MutexGuard, Once, RwLock, RwLockReadGuard, RwLockWriteGuard, WaitTimeoutResult,
};

/// Creates an unlocked mutex.
pub const fn const_mutex<T>(value: T) -> Mutex<T> {
    Mutex::new(value)
}

/// Creates an unlocked reader-writer lock.
pub const fn const_rwlock<T>(value: T) -> RwLock<T> {
    RwLock::new(value)
}

/// A condition variable. The methods that wait are those of [`labrt::sync::Condvar`], whose
/// notifications return nothing.
#[derive(Debug, Default)]
pub struct Condvar(labrt::sync::Condvar);

impl Condvar {
    /// Creates a condition variable.
    pub const fn new() -> Self {
        Condvar(labrt::sync::Condvar::new())
    }

    /// Wakes one waiting thread. Returns whether there was one.
    #[track_caller]
    pub fn notify_one(&self) -> bool {
        self.0.wake_one()
    }

    /// Wakes all threads that wait now, and returns their number.
    #[track_caller]
    pub fn notify_all(&self) -> usize {
        self.0.wake_all()
    }
}

impl Deref for Condvar {
    type Target = labrt::sync::Condvar;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}
