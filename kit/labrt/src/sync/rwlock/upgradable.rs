//! Upgradable read guards for the reader-writer lock.

use std::fmt;
use std::ops::Deref;
use std::sync::atomic::Ordering::Relaxed;

use parking_lot::RwLockUpgradableReadGuard as Inner;

use super::{LOCK_HELD, RwLock, RwLockReadGuard, RwLockWriteGuard, SIM_HOLDER_TIMEOUT};
use crate::sim::{self, ThreadOperation};

/// Shared access to the value of a [`RwLock`] that can become exclusive. A lock has at most one
/// such guard, alongside any number of ordinary readers.
#[must_use = "the lock is released immediately if the guard is not kept"]
pub struct RwLockUpgradableReadGuard<'a, T: ?Sized> {
    pub(super) lock: &'a RwLock<T>,
    /// `None` as in [`RwLockReadGuard`].
    pub(super) inner: Option<Inner<'a, T>>,
}

impl<T: ?Sized> RwLock<T> {
    /// Like [`read`](Self::read), but the reader can upgrade. Also waits for another such reader.
    #[track_caller]
    pub fn upgradable_read(&self) -> RwLockUpgradableReadGuard<'_, T> {
        let guard = match sim::current() {
            None => self.state.acquire_real(
                || self.inner.try_upgradable_read(),
                || self.inner.upgradable_read(),
                || self.inner.try_upgradable_read_for(SIM_HOLDER_TIMEOUT),
            ),
            Some(sim) => {
                sim.scheduling_point(ThreadOperation::Read);
                self.state.acquire(sim, ThreadOperation::Read, || self.try_upgradable())
            }
        };
        RwLockUpgradableReadGuard { lock: self, inner: Some(guard) }
    }

    /// Takes the lock as an upgradable reader if that needs no wait.
    #[track_caller]
    pub fn try_upgradable_read(&self) -> Option<RwLockUpgradableReadGuard<'_, T>> {
        let guard = self.state.try_acquire(|| self.try_upgradable())?;
        Some(RwLockUpgradableReadGuard { lock: self, inner: Some(guard) })
    }

    fn try_upgradable(&self) -> Option<Inner<'_, T>> {
        if self.has_waiting_writer() { None } else { self.inner.try_upgradable_read() }
    }
}

impl<'a, T: ?Sized> RwLockUpgradableReadGuard<'a, T> {
    /// Waits until the other readers have left, and makes this one the writer.
    #[track_caller]
    pub fn upgrade(mut guard: Self) -> RwLockWriteGuard<'a, T> {
        let lock = guard.lock;
        let Some(sim) = sim::current() else {
            return RwLockWriteGuard { lock, inner: guard.inner.take().map(Inner::upgrade) };
        };
        sim.scheduling_point(ThreadOperation::Write);
        let guard = std::cell::RefCell::new(guard);
        lock.state.acquire(sim, ThreadOperation::Write, || {
            let writer = Self::upgrade_if_alone(&mut guard.borrow_mut());
            lock.waiting_writer_sim.store(if writer.is_none() { sim.id() } else { 0 }, Relaxed);
            writer
        })
    }

    /// Upgrades if there is no other reader. Otherwise the error is the old guard.
    #[track_caller]
    pub fn try_upgrade(mut guard: Self) -> Result<RwLockWriteGuard<'a, T>, Self> {
        guard.lock.state.try_acquire(|| Self::upgrade_if_alone(&mut guard)).ok_or(guard)
    }

    fn upgrade_if_alone(guard: &mut Self) -> Option<RwLockWriteGuard<'a, T>> {
        match Inner::try_upgrade(guard.inner.take().expect(LOCK_HELD)) {
            Ok(writer) => Some(RwLockWriteGuard { lock: guard.lock, inner: Some(writer) }),
            Err(reader) => {
                guard.inner = Some(reader);
                None
            }
        }
    }

    /// Upgrades, runs `work`, and downgrades again.
    #[track_caller]
    pub fn with_upgraded<R, F: FnOnce(&mut T) -> R>(&mut self, work: F) -> R {
        let mut writer = Self::upgrade(Self { lock: self.lock, inner: self.inner.take() });
        let result = work(&mut writer);
        *self = RwLockWriteGuard::downgrade_to_upgradable(writer);
        result
    }

    /// Makes this an ordinary reader.
    pub fn downgrade(mut guard: Self) -> RwLockReadGuard<'a, T> {
        let inner = guard.inner.take().map(Inner::downgrade);
        guard.lock.state.retry_all();
        RwLockReadGuard { lock: guard.lock, inner }
    }
}

impl<T: ?Sized> Deref for RwLockUpgradableReadGuard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.inner.as_ref().expect(LOCK_HELD)
    }
}

impl<T: ?Sized> Drop for RwLockUpgradableReadGuard<'_, T> {
    fn drop(&mut self) {
        if self.inner.take().is_some() {
            self.lock.state.release_shared(self.lock.inner.is_locked());
        }
    }
}

crate::sync::format_as_value!(RwLockUpgradableReadGuard);
