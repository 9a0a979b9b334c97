//! Randomized exponential backoff between retries.

use std::thread;
use std::time::Duration;

/// The maximum pause before the first retry.
const FIRST: Duration = Duration::from_millis(4);

/// The maximum pause before any retry.
const LONGEST: Duration = Duration::from_millis(64);

/// Pauses before the retries of one call.
///
/// Two transactions that need the same keys can abort each other, and both have to retry. With
/// equal pauses, this could repeat forever. So the pauses are random, and their limit doubles with
/// each retry.
pub(crate) struct Backoff(Duration);

impl Backoff {
    /// Starts with short pauses.
    pub(crate) fn new() -> Self {
        Backoff(FIRST)
    }

    /// Pauses before the next retry.
    pub(crate) fn pause(&mut self) {
        let limit = self.0.as_micros() as u64;
        thread::sleep(Duration::from_micros(rand::random_range(0..limit)));
        self.0 = LONGEST.min(2 * self.0);
    }
}
