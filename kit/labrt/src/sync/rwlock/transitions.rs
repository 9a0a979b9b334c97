//! How a guard of a reader-writer lock becomes another one.

use super::{HELD, RwLock, RwLockReadGuard, RwLockUpgradableReadGuard, RwLockWriteGuard};
use crate::sim;
use crate::sync::LockState;
use crate::sync::mapped::Release;

/// Defines what the guards have in common. `$lock` is the method that returns such a guard.
macro_rules! unlockable {
    ($guard:ident, $lock:ident) => {
        impl<'a, T: ?Sized> $guard<'a, T> {
            /// Returns the lock of a guard.
            pub fn rwlock(guard: &Self) -> &'a RwLock<T> {
                guard.lock
            }

            /// Releases the lock, runs `work`, and takes the lock again.
            #[track_caller]
            pub fn unlocked<R>(guard: &mut Self, work: impl FnOnce() -> R) -> R {
                drop(Self { lock: guard.lock, inner: guard.inner.take() });
                let result = work();
                *guard = guard.lock.$lock();
                result
            }

            /// Releases the lock, lets other threads run, and takes the lock again.
            #[track_caller]
            pub fn bump(guard: &mut Self) {
                match sim::current() {
                    Some(_) => Self::unlocked(guard, crate::thread::yield_now),
                    None => parking_lot::$guard::bump(guard.inner.as_mut().expect(HELD)),
                }
            }
        }
    };
}

unlockable!(RwLockReadGuard, read);
unlockable!(RwLockUpgradableReadGuard, upgradable_read);
unlockable!(RwLockWriteGuard, write);

impl<'a, T: ?Sized> RwLockReadGuard<'a, T> {
    pub(in crate::sync) fn release(guard: &Self) -> Release<'a> {
        // SAFETY: `Release` only asks whether the lock is held.
        Release::Reader(&guard.lock.state, unsafe { guard.lock.inner.raw() })
    }
}

impl<'a, T: ?Sized> RwLockWriteGuard<'a, T> {
    /// Makes the writer a reader. No other writer gets the lock in between.
    pub fn downgrade(mut guard: Self) -> RwLockReadGuard<'a, T> {
        let inner = parking_lot::RwLockWriteGuard::downgrade(guard.inner.take().expect(HELD));
        let reader = RwLockReadGuard { lock: guard.lock, inner: Some(inner) };
        guard.lock.state.release(true, LockState::retry_all);
        reader
    }

    /// Like [`downgrade`](Self::downgrade), but the reader can upgrade again.
    pub fn downgrade_to_upgradable(mut guard: Self) -> RwLockUpgradableReadGuard<'a, T> {
        let inner = guard.inner.take().map(parking_lot::RwLockWriteGuard::downgrade_to_upgradable);
        let reader = RwLockUpgradableReadGuard { lock: guard.lock, inner };
        guard.lock.state.release(true, LockState::retry_all);
        reader
    }

    pub(in crate::sync) fn release(guard: &Self) -> Release<'a> {
        Release::Writer(&guard.lock.state)
    }
}
