//! Mapped lock guards, which give access to a part of the locked value.

use std::fmt;
use std::ops::{Deref, DerefMut};

use parking_lot::lock_api::RawRwLock as _;

use super::{LOCK_HELD, LockState, MutexGuard, RwLockReadGuard, RwLockWriteGuard};

/// Wakes the simulated threads that wait for a lock when it is dropped.
pub(super) enum WakeOnDrop<'a> {
    Mutex(&'a LockState),
    Reader(&'a LockState, &'a parking_lot::RawRwLock),
    Writer(&'a LockState),
}

impl Drop for WakeOnDrop<'_> {
    fn drop(&mut self) {
        match self {
            WakeOnDrop::Mutex(state) => state.release(true, LockState::wake_one),
            WakeOnDrop::Reader(state, lock) => state.release_shared(lock.is_locked()),
            WakeOnDrop::Writer(state) => state.release(true, LockState::wake_all),
        }
    }
}

/// Defines the mapped form of a guard, and the functions that return it.
macro_rules! mapped_guard {
    ($guard:ident, $mapped:ident $(, $mut:tt)?) => {
        #[doc = concat!("A [`", stringify!($guard), "`] for a part of the value.")]
        #[must_use = "the lock is released immediately if the guard is not kept"]
        pub struct $mapped<'a, T: ?Sized> {
            /// Dropped first, so that the lock is free when other threads wake.
            inner: parking_lot::$mapped<'a, T>,
            release: WakeOnDrop<'a>,
        }

        impl<'a, T: ?Sized> $guard<'a, T> {
            /// Returns a guard for the part that `select` returns.
            pub fn map<U: ?Sized, F>(mut guard: Self, select: F) -> $mapped<'a, U>
            where
                F: FnOnce(&$($mut)? T) -> &$($mut)? U,
            {
                let release = Self::wake_on_drop(&guard);
                let inner = parking_lot::$guard::map(guard.inner.take().expect(LOCK_HELD), select);
                $mapped { inner, release }
            }

            /// Like [`map`](Self::map). If there is no such part, the error is the old guard.
            pub fn try_map<U: ?Sized, F>(mut guard: Self, select: F) -> Result<$mapped<'a, U>, Self>
            where
                F: FnOnce(&$($mut)? T) -> Option<&$($mut)? U>,
            {
                let release = Self::wake_on_drop(&guard);
                match parking_lot::$guard::try_map(guard.inner.take().expect(LOCK_HELD), select) {
                    Ok(inner) => Ok($mapped { inner, release }),
                    Err(inner) => {
                        std::mem::forget(release);
                        guard.inner = Some(inner);
                        Err(guard)
                    }
                }
            }
        }

        impl<'a, T: ?Sized> $mapped<'a, T> {
            /// Returns a guard for the part that `select` returns.
            pub fn map<U: ?Sized, F>(guard: Self, select: F) -> $mapped<'a, U>
            where
                F: FnOnce(&$($mut)? T) -> &$($mut)? U,
            {
                let inner = parking_lot::$mapped::map(guard.inner, select);
                $mapped { inner, release: guard.release }
            }

            /// Like [`map`](Self::map). If there is no such part, the error is the old guard.
            pub fn try_map<U: ?Sized, F>(guard: Self, select: F) -> Result<$mapped<'a, U>, Self>
            where
                F: FnOnce(&$($mut)? T) -> Option<&$($mut)? U>,
            {
                match parking_lot::$mapped::try_map(guard.inner, select) {
                    Ok(inner) => Ok($mapped { inner, release: guard.release }),
                    Err(inner) => Err($mapped { inner, release: guard.release }),
                }
            }
        }

        impl<T: ?Sized> Deref for $mapped<'_, T> {
            type Target = T;

            fn deref(&self) -> &T {
                &self.inner
            }
        }

        $(impl<T: ?Sized> DerefMut for $mapped<'_, T> {
            fn deref_mut(&mut self) -> &$mut T {
                crate::unobserved::note_side_effect();
                &mut self.inner
            }
        })?

        super::format_as_value!($mapped);
    };
}

mapped_guard!(MutexGuard, MappedMutexGuard, mut);
mapped_guard!(RwLockReadGuard, MappedRwLockReadGuard);
mapped_guard!(RwLockWriteGuard, MappedRwLockWriteGuard, mut);
