//! Polls with a timeout for conditions that no event signals.

use std::panic::Location;

use labrt::thread;
use labrt::time::{Duration, Instant};
use record::{FailureKind, Finding};

use crate::run::findings::raise;

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A duration in milliseconds.
pub const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}

/// Waits until `find` returns a value, and returns this value.
///
/// # Panics
///
/// If `find` returns `None` for longer than `limit`. `what` names the value
/// in the panic's message.
#[track_caller]
pub fn wait_for<T>(what: &str, limit: Duration, mut find: impl FnMut() -> Option<T>) -> T {
    let Ok(found) = poll(limit, || find().ok_or(())) else {
        raise(timeout_finding(what), format!("timeout: waited {limit:?} for {what}"))
    };
    found
}

/// Waits like [`wait_for`]. An error of `find` says what is there instead of the value.
///
/// # Panics
///
/// If `find` returns errors for longer than `limit`. The message ends with the last error.
#[track_caller]
pub fn wait_for_ok<T>(what: &str, limit: Duration, find: impl FnMut() -> Result<T, String>) -> T {
    match poll(limit, find) {
        Ok(found) => found,
        Err(seen) => {
            let message = format!("timeout: waited {limit:?} for {what}, but {seen}");
            raise(timeout_finding(what), message)
        }
    }
}

/// Attributes a timeout to the caller, because each caller waits for something different.
#[track_caller]
fn timeout_finding(what: &str) -> Finding {
    let caller = Location::caller();
    Finding::new(FailureKind::NoProgress).check(caller.file(), caller.line()).waiting(what)
}

/// Returns the first value of `find`, or its error after `limit`.
fn poll<T, E>(limit: Duration, mut find: impl FnMut() -> Result<T, E>) -> Result<T, E> {
    let begin = Instant::now();
    loop {
        match find() {
            Err(_) if begin.elapsed() < limit => thread::sleep(POLL_INTERVAL),
            result => return result,
        }
    }
}
