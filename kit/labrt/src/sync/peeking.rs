//! Tells whether a report has found a lock held.

use std::cell::Cell;

thread_local! {
    static HAS_MISSED: Cell<bool> = const { Cell::new(false) };
}

/// Calls `describe`. Returns `None` if one of its calls of [`peek`](super::Mutex::peek) has
/// found the lock held, so that the result lacks the state.
pub fn if_unlocked<R>(describe: impl FnOnce() -> R) -> Option<R> {
    HAS_MISSED.set(false);
    Some(describe()).filter(|_| !HAS_MISSED.get())
}

/// Notes whether a `peek` has got its guard.
pub(super) fn noted<G>(guard: Option<G>) -> Option<G> {
    HAS_MISSED.set(HAS_MISSED.get() || guard.is_none());
    guard
}
