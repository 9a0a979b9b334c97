//! A limit on the requests that a server accepts.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

const UNLIMITED: u64 = u64::MAX;

/// A limit on the number of requests that a server accepts.
///
/// The server replies to all requests that it accepted before the limit was
/// reached. Later requests reach no server. This simulates a process that
/// closes its listening socket and finishes the requests in progress.
///
/// A clone is another handle to the same limit. So a handler of the server can
/// own a clone and set the limit.
#[derive(Clone)]
pub struct RequestLimit {
    remaining: Arc<AtomicU64>,
}

impl RequestLimit {
    /// Creates a limit that accepts every request.
    pub fn new() -> Self {
        Self { remaining: Arc::new(AtomicU64::new(UNLIMITED)) }
    }

    /// From now on, the server accepts only the next `requests` requests.
    pub fn close_after(&self, requests: u64) {
        self.remaining.store(requests, Relaxed);
    }

    /// Returns whether the server accepts a request now.
    pub fn is_open(&self) -> bool {
        self.remaining.load(Relaxed) > 0
    }

    pub(crate) fn count_request(&self) {
        // The number can already be zero: a request that was on its way when
        // the limit was reached is still accepted.
        let decrement =
            |remaining| (remaining != UNLIMITED && remaining > 0).then(|| remaining - 1);
        let _ = self.remaining.try_update(Relaxed, Relaxed, decrement);
    }
}

impl Default for RequestLimit {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for RequestLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RequestLimit").field("is_open", &self.is_open()).finish_non_exhaustive()
    }
}
