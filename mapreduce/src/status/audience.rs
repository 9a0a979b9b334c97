//! Delays the coordinator's exit until a browser that shows the status page has
//! fetched the final status.

use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};

/// A page counts as open if it has fetched the status within this time. A page
/// fetches the status twice a second.
const FRESH: Duration = Duration::from_secs(2);

/// The browsers that show the status page.
#[derive(Debug, Default)]
pub(crate) struct Audience {
    state: Mutex<Requests>,
    /// Notified after each HTTP request.
    requested: Condvar,
}

#[derive(Debug, Default)]
struct Requests {
    last: Option<Instant>,
    end_was_sent: bool,
}

impl Audience {
    /// Stores the time of an HTTP request. `ended` is true if the response said how
    /// the job ended.
    pub(super) fn record_request(&self, ended: bool) {
        let mut state = self.state.lock();
        state.last = Some(Instant::now());
        state.end_was_sent |= ended;
        self.requested.notify_all();
    }

    /// Waits until a page has fetched the final status, but for at most `grace`.
    /// Returns immediately if no page is open. Must be called after the end of the
    /// job.
    pub(crate) fn dismiss(&self, grace: Duration) {
        let deadline = Instant::now() + grace;
        let mut state = self.state.lock();
        while state.last.is_some_and(|last| last.elapsed() < FRESH)
            && !state.end_was_sent
            && !self.requested.wait_until(&mut state, deadline).timed_out()
        {}
    }
}
