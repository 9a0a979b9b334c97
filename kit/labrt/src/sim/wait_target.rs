//! Tracks what a blocked thread waits for and who can wake it, to detect and report deadlocks.

use std::panic::Location;
use std::sync::atomic::{AtomicPtr, AtomicU32, Ordering::Relaxed};

use super::operation::CallSite;
use super::operation::ThreadOperation;

/// The thread that last took a lock or received from a channel, with the call site. For a join, it
/// is the joined thread with its spawn site.
///
/// Relaxed ordering is enough: only one thread of a simulation runs at a time,
/// and each switch between two threads orders their memory accesses. In real mode,
/// only a report reads the holder of a lock.
#[derive(Debug, Default)]
pub(crate) struct LastAccess {
    thread: AtomicU32,
    /// Null if there is no such thread.
    site: AtomicPtr<Location<'static>>,
}

impl LastAccess {
    pub(crate) const fn new() -> Self {
        LastAccess { thread: AtomicU32::new(0), site: AtomicPtr::new(std::ptr::null_mut()) }
    }

    #[inline]
    pub(crate) fn set(&self, thread: u32, site: CallSite) {
        self.thread.store(thread, Relaxed);
        self.site.store(std::ptr::from_ref(site).cast_mut(), Relaxed);
    }

    pub(crate) fn clear(&self) {
        self.site.store(std::ptr::null_mut(), Relaxed);
    }

    /// Returns the thread's serial number and the call site.
    #[inline]
    pub(crate) fn get(&self) -> Option<(u32, CallSite)> {
        // SAFETY: the pointer is null or points to a location, which is `'static`.
        let site = unsafe { self.site.load(Relaxed).as_ref() }?;
        Some((self.thread.load(Relaxed), site))
    }
}

/// What a thread waits for: a lock, the receiver of a channel, or the end of another
/// thread. The lock or the channel itself records its user, so a report names the user
/// at the time of the report, not at the start of the wait.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WaitTarget {
    last_access: *const LastAccess,
    operation: ThreadOperation,
}

impl WaitTarget {
    /// Refers to the last user of a lock or a channel, or to a thread. The caller must
    /// keep `last_access` borrowed until its wait is over.
    pub(crate) fn new(last_access: &LastAccess, operation: ThreadOperation) -> Self {
        WaitTarget { last_access, operation }
    }

    /// Whether both refer to the same lock, channel or thread.
    pub(crate) fn is_same(self, other: WaitTarget) -> bool {
        std::ptr::eq(self.last_access, other.last_access)
    }

    /// Whether only one thread can end the wait: the holder of a mutex, or the joined thread.
    pub(crate) fn is_mutex_or_join(self) -> bool {
        matches!(self.operation, ThreadOperation::Lock | ThreadOperation::Join)
    }

    pub(crate) fn is_join(self) -> bool {
        self.operation == ThreadOperation::Join
    }

    /// Whether the thread waits for the receiver of a channel.
    pub(crate) fn is_send(self) -> bool {
        self.operation == ThreadOperation::Send
    }

    /// Returns the number of the thread that can end the wait, as far as the simulator
    /// knows, and the line where it last used the lock or the channel.
    pub(crate) fn last_access(self) -> Option<(u32, CallSite)> {
        // SAFETY: the waiting thread borrows the `LastAccess`, and keeps
        // this value only during the wait.
        unsafe { &*self.last_access }.get()
    }

    /// Returns the same as [`last_access`](Self::last_access) if the thread waits for a lock.
    pub(crate) fn holder(self) -> Option<(u32, CallSite)> {
        self.last_access().filter(|_| !self.is_send() && !self.is_join())
    }
}
