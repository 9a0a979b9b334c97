//! A reader-writer lock.

mod transitions;
mod upgradable;

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::Duration;

use super::{LOCK_HELD, LockState, SIM_HOLDER_TIMEOUT};
use crate::sim::{self, Sim, ThreadOperation};
use crate::time::Instant;
pub use upgradable::RwLockUpgradableReadGuard;

/// A reader-writer lock: at any time, many readers or one writer can hold it.
///
/// While a writer waits for the readers to leave, new readers wait too. So
/// readers cannot keep a writer out forever. But a thread that already is a
/// reader must not call [`RwLock::read`] again: if a writer has started to wait
/// in between, both threads wait forever.
#[derive(Default)]
pub struct RwLock<T: ?Sized> {
    state: LockState,
    /// Virtual mode: the simulation in which a writer waits for the readers to
    /// leave; 0 means none.
    waiting_writer_sim: AtomicU32,
    inner: parking_lot::RwLock<T>,
}

impl<T> RwLock<T> {
    /// Creates an unlocked lock.
    pub const fn new(value: T) -> Self {
        RwLock {
            state: LockState::new(),
            waiting_writer_sim: AtomicU32::new(0),
            inner: parking_lot::RwLock::new(value),
        }
    }

    /// Consumes the lock and returns its value.
    pub fn into_inner(self) -> T {
        self.inner.into_inner()
    }
}

impl<T: ?Sized> RwLock<T> {
    /// Waits until no writer holds the lock or waits for it, and takes the lock
    /// as a reader.
    #[track_caller]
    pub fn read(&self) -> RwLockReadGuard<'_, T> {
        let guard = match sim::current() {
            None => self.state.acquire_real(
                || self.inner.try_read(),
                || self.inner.read(),
                || self.inner.try_read_for(SIM_HOLDER_TIMEOUT),
            ),
            Some(sim) => {
                sim.scheduling_point(ThreadOperation::Read);
                self.state.acquire(sim, ThreadOperation::Read, || self.try_read_after_writers())
            }
        };
        RwLockReadGuard { lock: self, inner: Some(guard) }
    }

    /// Waits until the lock is free, and takes it exclusively.
    #[track_caller]
    pub fn write(&self) -> RwLockWriteGuard<'_, T> {
        let guard = match sim::current() {
            None => self.state.acquire_real(
                || self.inner.try_write(),
                || self.inner.write(),
                || self.inner.try_write_for(SIM_HOLDER_TIMEOUT),
            ),
            Some(sim) => {
                sim.scheduling_point(ThreadOperation::Write);
                self.state.acquire(sim, ThreadOperation::Write, || self.try_write_or_register(sim))
            }
        };
        RwLockWriteGuard { lock: self, inner: Some(guard) }
    }

    /// Whether a writer of the calling simulation waits for the readers to
    /// leave. After the end of the simulation no writer waits, because the
    /// threads are unwound.
    fn has_waiting_writer(&self) -> bool {
        sim::current().is_some_and(|sim| {
            self.waiting_writer_sim.load(Relaxed) == sim.id() && sim.is_running()
        })
    }

    /// Takes the lock for a reader, unless a writer waits for it.
    fn try_read_after_writers(&self) -> Option<parking_lot::RwLockReadGuard<'_, T>> {
        if self.has_waiting_writer() { None } else { self.inner.try_read() }
    }

    /// Takes the lock for a writer. If readers hold the lock, records that the
    /// writer waits for them.
    fn try_write_or_register(&self, sim: &Sim) -> Option<parking_lot::RwLockWriteGuard<'_, T>> {
        let guard = self.inner.try_write();
        if guard.is_some() && sim.is_unobserved(true) {
            return guard; // A writer that was woken, and has not run yet, still waits.
        }
        let readers_inside = guard.is_none() && !self.inner.is_locked_exclusive();
        if readers_inside && self.inner.try_upgradable_read().is_none() {
            return None; // Behind an upgradable reader, a writer does not keep readers out yet.
        }
        self.waiting_writer_sim.store(if readers_inside { sim.id() } else { 0 }, Relaxed);
        guard
    }

    /// Takes the lock as a reader if no writer holds it or waits for it.
    #[track_caller]
    pub fn try_read(&self) -> Option<RwLockReadGuard<'_, T>> {
        let guard = self.state.try_acquire(|| self.try_read_after_writers())?;
        Some(RwLockReadGuard { lock: self, inner: Some(guard) })
    }

    /// Takes the lock exclusively if it is free and no writer waits for it.
    #[track_caller]
    pub fn try_write(&self) -> Option<RwLockWriteGuard<'_, T>> {
        let guard = self.state.try_acquire(|| match self.has_waiting_writer() {
            true => None,
            false => self.inner.try_write(),
        })?;
        Some(RwLockWriteGuard { lock: self, inner: Some(guard) })
    }

    /// Takes the lock as a reader if that becomes possible within `timeout`.
    #[track_caller]
    pub fn try_read_for(&self, timeout: Duration) -> Option<RwLockReadGuard<'_, T>> {
        let guard = self.state.acquire_within(
            timeout,
            |_| self.try_read_after_writers(),
            |timeout| self.inner.try_read_for(timeout),
        )?;
        Some(RwLockReadGuard { lock: self, inner: Some(guard) })
    }

    /// Takes the lock exclusively if it becomes free within `timeout`.
    #[track_caller]
    pub fn try_write_for(&self, timeout: Duration) -> Option<RwLockWriteGuard<'_, T>> {
        let guard = self.state.acquire_within(
            timeout,
            |sim| self.try_write_or_register(sim),
            |timeout| self.inner.try_write_for(timeout),
        );
        if guard.is_none()
            && let Some(sim) = sim::current()
        {
            // Readers may wait behind this writer. Other writers register again.
            self.waiting_writer_sim.store(0, Relaxed);
            sim.pass_lock_to_all(self.state.address());
        }
        Some(RwLockWriteGuard { lock: self, inner: Some(guard?) })
    }

    /// Takes the lock as a reader if that becomes possible before `deadline`.
    #[track_caller]
    pub fn try_read_until(&self, deadline: Instant) -> Option<RwLockReadGuard<'_, T>> {
        self.try_read_for(deadline.remaining())
    }

    /// Takes the lock exclusively if it becomes free before `deadline`.
    #[track_caller]
    pub fn try_write_until(&self, deadline: Instant) -> Option<RwLockWriteGuard<'_, T>> {
        self.try_write_for(deadline.remaining())
    }

    /// Whether a reader or a writer holds the lock.
    #[track_caller]
    pub fn is_locked(&self) -> bool {
        sim::scheduling_point(ThreadOperation::IsLocked);
        self.inner.is_locked()
    }

    /// Whether a writer holds the lock, or waits for the readers to leave.
    #[track_caller]
    pub fn is_locked_exclusive(&self) -> bool {
        sim::scheduling_point(ThreadOperation::IsLocked);
        self.inner.is_locked_exclusive() || self.has_waiting_writer()
    }

    /// Like [`read`](Self::read), but overtakes a waiting writer, so a reader may call it.
    #[track_caller]
    pub fn read_recursive(&self) -> RwLockReadGuard<'_, T> {
        let guard = match sim::current() {
            None => self.state.acquire_real(
                || self.inner.try_read_recursive(),
                || self.inner.read_recursive(),
                || self.inner.try_read_recursive_for(SIM_HOLDER_TIMEOUT),
            ),
            Some(sim) => {
                sim.scheduling_point(ThreadOperation::Read);
                self.state.acquire(sim, ThreadOperation::Read, || self.inner.try_read_recursive())
            }
        };
        RwLockReadGuard { lock: self, inner: Some(guard) }
    }

    /// Takes the lock as a reader if no writer holds it.
    #[track_caller]
    pub fn try_read_recursive(&self) -> Option<RwLockReadGuard<'_, T>> {
        let guard = self.state.try_acquire(|| self.inner.try_read_recursive())?;
        Some(RwLockReadGuard { lock: self, inner: Some(guard) })
    }

    /// Reads the value like [`Mutex::peek`](super::Mutex::peek). Returns `None`
    /// if a writer holds the lock.
    pub fn peek<R>(&self, read: impl FnOnce(&T) -> R) -> Option<R> {
        self.state.record_attempt(self.inner.try_read()).map(|value| read(&value))
    }

    /// Returns the value without locking, because the caller has exclusive
    /// access to the lock.
    pub fn get_mut(&mut self) -> &mut T {
        self.inner.get_mut()
    }
}

impl<T> From<T> for RwLock<T> {
    fn from(value: T) -> Self {
        Self::new(value)
    }
}

impl<T: ?Sized + fmt::Debug> fmt::Debug for RwLock<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.peek(|_| ()); // Lets `if_unlocked` detect that the output omits the value.
        self.inner.fmt(f)
    }
}

/// Shared access to the value of a [`RwLock`]. Dropping the guard releases the
/// lock.
#[must_use = "the lock is released immediately if the guard is not kept"]
pub struct RwLockReadGuard<'a, T: ?Sized> {
    lock: &'a RwLock<T>,
    /// `None` if the guard has released the lock, or passed it on to another guard.
    pub(super) inner: Option<parking_lot::RwLockReadGuard<'a, T>>,
}

/// Exclusive access to the value of a [`RwLock`]. Dropping the guard releases
/// the lock.
#[must_use = "the lock is released immediately if the guard is not kept"]
pub struct RwLockWriteGuard<'a, T: ?Sized> {
    lock: &'a RwLock<T>,
    /// `None` as in [`RwLockReadGuard`].
    pub(super) inner: Option<parking_lot::RwLockWriteGuard<'a, T>>,
}

impl<T: ?Sized> Deref for RwLockReadGuard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.inner.as_ref().expect(LOCK_HELD)
    }
}

impl<T: ?Sized> Deref for RwLockWriteGuard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.inner.as_ref().expect(LOCK_HELD)
    }
}

impl<T: ?Sized> DerefMut for RwLockWriteGuard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        crate::unobserved::note_side_effect();
        self.inner.as_mut().expect(LOCK_HELD)
    }
}

impl<T: ?Sized> Drop for RwLockReadGuard<'_, T> {
    fn drop(&mut self) {
        if self.inner.take().is_some() {
            self.lock.state.release_shared(self.lock.inner.is_locked());
        }
    }
}

impl<T: ?Sized> Drop for RwLockWriteGuard<'_, T> {
    fn drop(&mut self) {
        if self.inner.take().is_some() {
            self.lock.state.release_and_preempt(true, LockState::wake_all);
        }
    }
}

super::format_as_value!(RwLockReadGuard);
super::format_as_value!(RwLockWriteGuard);
