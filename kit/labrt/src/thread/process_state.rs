//! The state that all threads of a simulated process share.

use std::any::Any;
use std::fmt;
use std::panic::Location;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use crate::stall::StallPoint;

/// Stands in for the operating system of a simulated [`Process`](super::Process): supplies its id,
/// and receives its output and exit status. Tests implement this. No method may switch threads.
pub trait Program: Any + Send + Sync {
    /// Returns the result of `std::process::id`.
    fn id(&self) -> u32;

    /// Receives text that the process prints.
    fn prints(&self, text: &str);

    /// Called on `std::process::exit`, or on `abort` if there is no status.
    fn exits(&self, status: Option<i32>, at: &'static Location<'static>);

    /// Called on a panic. The run fails unless the process is [killed](super::Process::kill) by the
    /// time this returns.
    fn panics(&self);

    /// Called when the test stalls a thread outside framework code, for up to this time.
    fn stalls(&self, _stop: &StallPoint, _time: Duration) {}
}

impl fmt::Debug for dyn Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "program {}", self.id())
    }
}

/// The lifecycle state of a [`Process`](super::Process). Reading it is not a scheduling point.
#[derive(Debug, Default)]
pub(crate) struct ProcessState {
    crashed: AtomicBool,
    shut_down: AtomicBool,
    pub(crate) program: Option<Arc<dyn Program>>,
}

impl ProcessState {
    pub(crate) fn with_program(program: Arc<dyn Program>) -> Self {
        ProcessState { program: Some(program), ..ProcessState::default() }
    }

    pub(crate) fn crash(&self) {
        self.crashed.store(true, Relaxed);
    }

    pub(crate) fn has_crashed(&self) -> bool {
        self.crashed.load(Relaxed)
    }

    pub(crate) fn shut_down(&self) {
        self.shut_down.store(true, Relaxed);
    }

    /// Whether a thread of the process has called [`shut_down`](super::shut_down).
    pub(crate) fn is_shut_down(&self) -> bool {
        self.shut_down.load(Relaxed)
    }
}
