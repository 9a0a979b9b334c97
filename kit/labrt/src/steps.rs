//! Tells a test when the state of a server may have changed. `tester::rules` uses this.
//!
//! Threads share their state through locks. So a step ends when a thread releases a lock through
//! which it may have written. In real mode these functions have no effect.
//!
//! ```
//! use std::sync::Arc;
//! use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
//!
//! let run = labrt::run(&labrt::Config::default(), || {
//!     let steps = Arc::new(AtomicU32::new(0));
//!     let counter = Arc::clone(&steps);
//!     labrt::steps::watch(Some(Arc::new(move |_| _ = counter.fetch_add(1, Relaxed))));
//!     let state = labrt::sync::Mutex::new(0);
//!     labrt::thread::on_behalf_of(Some(0), || {
//!         *state.lock() += 1;
//!         assert_eq!(*state.lock(), 1);
//!     });
//!     steps.load(Relaxed)
//! });
//! assert_eq!(run.result, Ok(1));
//! ```

use std::panic::Location;
use std::sync::Arc;

use crate::sim;

/// The end of a step of a server.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct End {
    /// The server that the calling thread works for.
    pub server: usize,
    /// The number of the calling thread.
    pub thread: u32,
    /// Where the thread has taken the lock. `None` means that it sends the reply to a call instead.
    pub lock: Option<&'static Location<'static>>,
}

/// Runs on the thread that has made a step. It may panic, but must make no operation.
pub type Watcher = Arc<dyn Fn(&End) + Send + Sync>;

/// Sets the function that learns of all steps from now on.
pub fn watch(watcher: Option<Watcher>) {
    if let Some(sim) = sim::current() {
        sim.set_watcher(watcher);
    }
}

/// Says that the reply of the calling handler leaves its server.
pub fn reply() {
    end(None);
}

#[inline]
pub(crate) fn end(lock: Option<&'static Location<'static>>) {
    let Some(sim) = sim::current() else { return };
    if let Some((watcher, server)) = sim.watcher() {
        watcher(&End { server, thread: sim.current_serial(), lock });
    }
}
