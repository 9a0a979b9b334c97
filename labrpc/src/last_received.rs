//! Tracks the last message that each thread received, for failure reports.

use std::cell::RefCell;

labrt::thread_local! {
    static LAST_MESSAGE: RefCell<Option<String>> = RefCell::new(None);
}

/// Describes the request that this thread is handling, or else the last reply that it received.
/// Returns `None` unless the run is recorded, since only then are message contents kept.
pub fn latest_message() -> Option<String> {
    labrt::trace::is_recorded().then(|| LAST_MESSAGE.with(|latest| latest.borrow().clone()))?
}

pub(crate) fn record(message: String) {
    LAST_MESSAGE.with(|latest| latest.replace(Some(message)));
}
