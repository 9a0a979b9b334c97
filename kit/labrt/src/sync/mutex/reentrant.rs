//! A mutex that its holder can lock again.

use std::marker::PhantomData;
use std::ops::Deref;
use std::{fmt, mem};

use super::{LockState, Mutex};
use crate::sim::{self, Sim};
use crate::thread::{self, ThreadId};

/// A mutex that its holder can lock again. So its guards give only shared access.
#[derive(Default)]
pub struct ReentrantMutex<T: ?Sized> {
    /// The owning thread and its number of guards. That thread has leaked a guard of `mutex`.
    holder: parking_lot::Mutex<Option<(GlobalThreadId, usize)>>,
    mutex: Mutex<T>,
}

/// Includes the simulation id, because all simulations use the same thread ids.
type GlobalThreadId = (Option<u32>, ThreadId);

fn caller_id() -> GlobalThreadId {
    (sim::current().map(Sim::id), thread::current().id())
}

impl<T> ReentrantMutex<T> {
    /// Creates an unlocked mutex.
    pub const fn new(value: T) -> Self {
        ReentrantMutex { holder: parking_lot::Mutex::new(None), mutex: Mutex::new(value) }
    }

    /// Consumes the mutex and returns its value.
    pub fn into_inner(self) -> T {
        self.mutex.into_inner()
    }
}

impl<T: ?Sized> ReentrantMutex<T> {
    /// Waits until no other thread holds the lock, and takes it.
    #[track_caller]
    pub fn lock(&self) -> ReentrantMutexGuard<'_, T> {
        if !self.is_owned_by_current_thread() {
            mem::forget(self.mutex.lock());
        }
        self.add_guard()
    }

    /// Takes the lock if no other thread holds it.
    #[track_caller]
    pub fn try_lock(&self) -> Option<ReentrantMutexGuard<'_, T>> {
        if !self.is_owned_by_current_thread() {
            mem::forget(self.mutex.try_lock()?);
        }
        Some(self.add_guard())
    }

    /// Whether the caller holds the lock.
    pub fn is_owned_by_current_thread(&self) -> bool {
        self.holder.lock().is_some_and(|(holder, _)| holder == caller_id())
    }

    /// Returns the value without locking.
    pub fn get_mut(&mut self) -> &mut T {
        self.mutex.get_mut()
    }

    fn add_guard(&self) -> ReentrantMutexGuard<'_, T> {
        self.holder.lock().get_or_insert((caller_id(), 0)).1 += 1;
        ReentrantMutexGuard { lock: self, not_send: PhantomData }
    }
}

impl<T: ?Sized + fmt::Debug> fmt::Debug for ReentrantMutex<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Reentrant")?;
        self.mutex.fmt(f)
    }
}

/// Access to the value of a [`ReentrantMutex`]. Dropping the last guard unlocks the mutex.
#[must_use = "the lock is released immediately if the guard is not kept"]
pub struct ReentrantMutexGuard<'a, T: ?Sized> {
    lock: &'a ReentrantMutex<T>,
    not_send: PhantomData<parking_lot::MutexGuard<'a, T>>,
}

impl<T: ?Sized> Deref for ReentrantMutexGuard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        // SAFETY: the guard's thread holds the mutex, and has only shared references.
        unsafe { &*self.lock.mutex.inner.data_ptr() }
    }
}

impl<T: ?Sized> Drop for ReentrantMutexGuard<'_, T> {
    fn drop(&mut self) {
        let last = self.lock.holder.lock().take_if(|(_, guards)| {
            *guards -= 1;
            *guards == 0
        });
        if last.is_some() {
            // SAFETY: this thread has forgotten a guard of the mutex, and has no reference left.
            unsafe { self.lock.mutex.inner.force_unlock() };
            self.lock.mutex.state.release(true, LockState::wake_one);
        }
    }
}

crate::sync::format_as_value!(ReentrantMutexGuard);
