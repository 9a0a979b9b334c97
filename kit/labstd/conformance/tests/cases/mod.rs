//! Tests that must pass with both the real crates and labstd's replacements. A busy machine may
//! delay any thread, so none asserts an upper bound on elapsed time.

use std::time::Duration;

mod atomics;
mod channels;
mod collections;
mod fairness;
mod guards;
mod locks;
mod newer_std;
mod once;
mod parking_lot_locks;
mod random;
mod selects;
mod threads;
mod time;
mod timeouts;

/// A delay that tests actually wait out.
const SHORT_WAIT: Duration = Duration::from_millis(5);

/// A timeout that must not expire.
const LONG_WAIT: Duration = Duration::from_secs(60);
