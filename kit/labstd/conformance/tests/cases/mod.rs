//! Ordinary Rust. A busy machine may delay every thread, so no case sets an upper limit on a time.

use std::time::Duration;

mod atomics;
mod channels;
mod collections;
mod guards;
mod locks;
mod once;
mod parking;
mod random;
mod selects;
mod threads;
mod time;
mod timeouts;

/// A time for which a case really waits.
const SHORT: Duration = Duration::from_millis(5);

/// A timeout that must not expire.
const LONG: Duration = Duration::from_secs(60);
