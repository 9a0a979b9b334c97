//! Downgrades and temporarily unlocks the guards of a reader-writer lock.

use super::{LOCK_HELD, RwLock, RwLockReadGuard, RwLockUpgradableReadGuard, RwLockWriteGuard};
use crate::sim;
use crate::sync::LockState;
use crate::sync::mapped::WakeOnDrop;

/// Defines what the guards have in common. `$lock` is the method that returns such a guard.
macro_rules! impl_unlock_methods {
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
                    None => parking_lot::$guard::bump(guard.inner.as_mut().expect(LOCK_HELD)),
                }
            }
        }
    };
}

impl_unlock_methods!(RwLockReadGuard, read);
impl_unlock_methods!(RwLockUpgradableReadGuard, upgradable_read);
impl_unlock_methods!(RwLockWriteGuard, write);

impl<'a, T: ?Sized> RwLockReadGuard<'a, T> {
    pub(in crate::sync) fn wake_on_drop(guard: &Self) -> WakeOnDrop<'a> {
        // SAFETY: `WakeOnDrop` only asks whether the lock is held.
        WakeOnDrop::Reader(&guard.lock.state, unsafe { guard.lock.inner.raw() })
    }
}

impl<'a, T: ?Sized> RwLockWriteGuard<'a, T> {
    /// Makes the writer a reader. No other writer gets the lock in between.
    pub fn downgrade(mut guard: Self) -> RwLockReadGuard<'a, T> {
        let inner = parking_lot::RwLockWriteGuard::downgrade(guard.inner.take().expect(LOCK_HELD));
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

    pub(in crate::sync) fn wake_on_drop(guard: &Self) -> WakeOnDrop<'a> {
        WakeOnDrop::Writer(&guard.lock.state)
    }
}
