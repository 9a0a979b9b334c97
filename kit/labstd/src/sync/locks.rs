//! Implements std's `Mutex` and `RwLock` on top of labrt's locks, adding poisoning.

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::{LockResult, TryLockError, TryLockResult};

use serde::{Deserialize, Deserializer, Serialize, Serializer, ser};

use super::poison::{PoisonFlag, PoisonGuard};

/// Defines what both locks have in common. `$read` is the method that gives shared access.
macro_rules! define_lock {
    ($(#[$doc:meta])* $lock:ident, $read:ident) => {
        $(#[$doc])*
        #[derive(Default)]
        pub struct $lock<T: ?Sized> {
            poison: PoisonFlag,
            inner: labrt::sync::$lock<T>,
        }

        impl<T> $lock<T> {
            /// Creates an unlocked lock.
            pub const fn new(value: T) -> Self {
                $lock { poison: PoisonFlag::new(), inner: labrt::sync::$lock::new(value) }
            }

            /// Consumes the lock and returns its value.
            pub fn into_inner(self) -> LockResult<T> {
                self.poison.check(self.inner.into_inner())
            }
        }

        impl<T: ?Sized> $lock<T> {
            /// Returns the value without locking.
            pub fn get_mut(&mut self) -> LockResult<&mut T> {
                self.poison.check(self.inner.get_mut())
            }

            /// Returns whether a thread panicked while holding the lock exclusively.
            pub fn is_poisoned(&self) -> bool {
                self.poison.is_set()
            }

            /// Clears the poisoned state.
            pub fn clear_poison(&self) {
                self.poison.clear();
            }
        }

        impl<T> From<T> for $lock<T> {
            fn from(value: T) -> Self {
                Self::new(value)
            }
        }

        impl<T: ?Sized + fmt::Debug> fmt::Debug for $lock<T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.inner.fmt(f)
            }
        }

        impl<T: ?Sized> UnwindSafe for $lock<T> {}
        impl<T: ?Sized> RefUnwindSafe for $lock<T> {}

        impl<T: ?Sized + Serialize> Serialize for $lock<T> {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                self.$read().map_err(ser::Error::custom)?.serialize(to)
            }
        }

        impl<'de, T: Deserialize<'de>> Deserialize<'de> for $lock<T> {
            fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                T::deserialize(from).map(Self::new)
            }
        }
    };
}

define_lock! {
    /// A mutual exclusion lock around a value.
    Mutex, lock
}

define_lock! {
    /// A lock for many readers or one writer. While a writer waits, new readers wait too.
    RwLock, read
}

impl<T: ?Sized> Mutex<T> {
    /// Waits for the lock and takes it.
    #[track_caller]
    pub fn lock(&self) -> LockResult<MutexGuard<'_, T>> {
        self.guard(self.inner.lock())
    }

    /// Takes the lock if it is free.
    #[track_caller]
    pub fn try_lock(&self) -> TryLockResult<MutexGuard<'_, T>> {
        Ok(self.guard(self.inner.try_lock().ok_or(TryLockError::WouldBlock)?)?)
    }

    fn guard<'a>(&'a self, inner: labrt::sync::MutexGuard<'a, T>) -> LockResult<MutexGuard<'a, T>> {
        self.poison.check(MutexGuard { poison: self.poison.guard(), inner })
    }
}

impl<T: ?Sized> RwLock<T> {
    /// Waits until no writer holds the lock or waits for it, and takes the lock as a reader.
    #[track_caller]
    pub fn read(&self) -> LockResult<RwLockReadGuard<'_, T>> {
        self.poison.check(RwLockReadGuard::new(self.inner.read()))
    }

    /// Tries to take a read lock without blocking.
    #[track_caller]
    pub fn try_read(&self) -> TryLockResult<RwLockReadGuard<'_, T>> {
        let inner = self.inner.try_read().ok_or(TryLockError::WouldBlock)?;
        Ok(self.poison.check(RwLockReadGuard::new(inner))?)
    }

    /// Waits until the lock is free, and takes it exclusively.
    #[track_caller]
    pub fn write(&self) -> LockResult<RwLockWriteGuard<'_, T>> {
        let inner = self.inner.write();
        self.poison.check(RwLockWriteGuard { _poison: self.poison.guard(), inner })
    }

    /// Tries to take the write lock without blocking.
    #[track_caller]
    pub fn try_write(&self) -> TryLockResult<RwLockWriteGuard<'_, T>> {
        let inner = self.inner.try_write().ok_or(TryLockError::WouldBlock)?;
        Ok(self.poison.check(RwLockWriteGuard { _poison: self.poison.guard(), inner })?)
    }
}

/// Defines a guard. Its `$poison` is dropped first, so the next holder sees the poison.
macro_rules! define_guard {
    ($(#[$doc:meta])* $guard:ident($inner:ident) $(, $poison:ident)?) => {
        $(#[$doc])*
        #[must_use = "the lock is released immediately if the guard is not kept"]
        pub struct $guard<'a, T: ?Sized> {
            $(pub(super) $poison: PoisonGuard<'a>,)?
            pub(super) inner: labrt::sync::$inner<'a, T>,
        }

        impl<T: ?Sized> Deref for $guard<'_, T> {
            type Target = T;

            fn deref(&self) -> &T {
                &self.inner
            }
        }

        impl<T: ?Sized> RefUnwindSafe for $guard<'_, T> {}
        impl<T: ?Sized> UnwindSafe for $guard<'_, T> {}

        impl<T: ?Sized + fmt::Debug> fmt::Debug for $guard<'_, T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.inner.fmt(f)
            }
        }

        impl<T: ?Sized + fmt::Display> fmt::Display for $guard<'_, T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.inner.fmt(f)
            }
        }
    };
}

define_guard! {
    /// Access to the value of a [`Mutex`]. Dropping the guard releases the lock.
    MutexGuard(MutexGuard), poison
}

define_guard! {
    /// Shared access to the value of a [`RwLock`]. Dropping the guard releases the lock.
    RwLockReadGuard(MappedRwLockReadGuard)
}

define_guard! {
    /// Exclusive access to the value of a [`RwLock`]. Dropping the guard releases the lock.
    RwLockWriteGuard(RwLockWriteGuard), _poison
}

impl<'a, T: ?Sized> RwLockReadGuard<'a, T> {
    /// Only a mapped guard is covariant in `T`, as std's guard is.
    fn new(guard: labrt::sync::RwLockReadGuard<'a, T>) -> Self {
        RwLockReadGuard { inner: labrt::sync::RwLockReadGuard::map(guard, |value| value) }
    }
}

impl<'a, T: ?Sized> RwLockWriteGuard<'a, T> {
    /// Atomically downgrades a write lock to a read lock.
    pub fn downgrade(guard: Self) -> RwLockReadGuard<'a, T> {
        RwLockReadGuard::new(labrt::sync::RwLockWriteGuard::downgrade(guard.inner))
    }
}

impl<T: ?Sized> DerefMut for MutexGuard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.inner
    }
}

impl<T: ?Sized> DerefMut for RwLockWriteGuard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.inner
    }
}
