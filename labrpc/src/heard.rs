//! The latest message that a thread has got, for reports.

use std::cell::RefCell;

labrt::thread_local! {
    static LATEST: RefCell<Option<String>> = RefCell::new(None);
}

/// Describes the request that the calling thread handles, or else the latest reply that it has
/// got. Only a recorded run has the contents of messages, so other runs give `None`.
pub fn latest_message() -> Option<String> {
    labrt::trace::is_recorded().then(|| LATEST.with(|latest| latest.borrow().clone()))?
}

pub(crate) fn note(message: String) {
    LATEST.with(|latest| latest.replace(Some(message)));
}
