//! Faults that affect the incoming requests of one server.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use labrt::sync::{Mutex, MutexGuard};
use labrt::thread;
use labrt::time::Duration;

/// The faults for requests to one server name. They persist when the server restarts.
#[derive(Clone, Debug, Default)]
pub(crate) struct IngressFaults {
    pub(crate) drops_requests: bool,
    /// The server loses requests and replies even if the network is reliable.
    pub(crate) unreliable: bool,
    /// If set, the server fails before it replies to its next request. The caller
    /// waits this long, and gets no reply.
    pub(crate) fail_before_reply: Option<Duration>,
    /// If set, requests wait in this queue before they reach the server.
    pub(crate) queue: Option<Arc<IngressQueue>>,
}

/// Admits a server's requests one at a time, with a delay after each handler returns.
#[derive(Debug, Default)]
pub(crate) struct IngressQueue {
    admission_lock: Mutex<()>,
    delay_nanos: AtomicU64,
}

impl IngressQueue {
    /// Sets the delay of the requests that have not reached the head of the
    /// queue yet.
    pub(crate) fn set_delay(&self, nanos: u64) {
        self.delay_nanos.store(nanos, Relaxed);
    }

    /// Waits until the queue admits the calling request. The next request has
    /// to wait until the caller drops the returned guard. Returns `None` if the
    /// server no longer accepts requests.
    pub(crate) fn wait(&self, is_open: impl Fn() -> bool) -> Option<MutexGuard<'_, ()>> {
        let admission_lock = self.admission_lock.lock();
        if is_open() {
            thread::sleep(Duration::from_nanos(self.delay_nanos.load(Relaxed)));
        }
        is_open().then_some(admission_lock)
    }
}
