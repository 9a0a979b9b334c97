//! Limits the number and total size of concurrent calls.

use std::sync::Arc;

use labrt::sync::{Condvar, Mutex};
use labrt::time::{Duration, Instant};

/// A number of running calls, and the total size of their requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CallLoad {
    pub(crate) calls: usize,
    pub(crate) bytes: usize,
}

impl CallLoad {
    /// Returns whether both numbers are within `limit`.
    pub(crate) fn fits_in(self, limit: CallLoad) -> bool {
        self.calls <= limit.calls && self.bytes <= limit.bytes
    }
}

/// Limits the number of running calls and the total size of their requests. A
/// call may always run if no other call is running, even if its request is
/// larger than the limit.
#[derive(Debug)]
pub(crate) struct CallSemaphore {
    limit: CallLoad,
    load: Mutex<CallLoad>,
    /// Notified when a call has ended.
    released: Condvar,
}

/// Permission to run one call, released on drop.
#[derive(Debug)]
pub(crate) struct Permit {
    semaphore: Arc<CallSemaphore>,
    bytes: usize,
}

impl CallSemaphore {
    pub(crate) fn new(limit: CallLoad) -> Arc<Self> {
        Arc::new(CallSemaphore { limit, load: Mutex::default(), released: Condvar::new() })
    }

    /// Waits up to `timeout` for a permit for a request of this size.
    pub(crate) fn acquire(self: &Arc<Self>, bytes: usize, timeout: Duration) -> Option<Permit> {
        let deadline = Instant::now() + timeout;
        let mut load = self.load.lock();
        while !self.has_room(*load, bytes) {
            if self.released.wait_until(&mut load, deadline).timed_out() {
                return None;
            }
        }
        Some(self.issue_permit(&mut load, bytes))
    }

    /// Admits a call with a request of `bytes` bytes, even above the limit.
    pub(crate) fn force_acquire(self: &Arc<Self>, bytes: usize) -> Permit {
        self.issue_permit(&mut self.load.lock(), bytes)
    }

    fn issue_permit(self: &Arc<Self>, load: &mut CallLoad, bytes: usize) -> Permit {
        load.calls += 1;
        load.bytes += bytes;
        Permit { semaphore: Arc::clone(self), bytes }
    }

    pub(crate) fn load(&self) -> CallLoad {
        *self.load.lock()
    }

    fn has_room(&self, load: CallLoad, bytes: usize) -> bool {
        let fits = load.bytes.saturating_add(bytes) <= self.limit.bytes;
        load.calls == 0 || load.calls < self.limit.calls && fits
    }

    /// Waits up to `timeout` for all running calls to finish.
    pub(crate) fn wait_idle(&self, timeout: Duration) {
        let deadline = Instant::now() + timeout;
        let mut load = self.load.lock();
        while load.calls > 0 && !self.released.wait_until(&mut load, deadline).timed_out() {}
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut load = self.semaphore.load.lock();
        load.calls -= 1;
        load.bytes -= self.bytes;
        self.semaphore.released.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_and_bytes_are_bounded_and_one_call_always_fits() {
        let semaphore = CallSemaphore::new(CallLoad { calls: 2, bytes: 10 });
        let acquire = |bytes| semaphore.acquire(bytes, Duration::ZERO);
        let large = acquire(1000).expect("no other call runs");
        assert!(acquire(1).is_none(), "no bytes are left");
        drop(large);
        let small = acquire(4).expect("there is room for the call");
        assert!(acquire(7).is_none(), "too many bytes");
        let other = acquire(6).expect("there is room for the call");
        assert!(acquire(0).is_none(), "too many calls");
        drop((small, other));
        semaphore.wait_idle(Duration::ZERO);
        assert_eq!(*semaphore.load.lock(), CallLoad::default());
    }
}
