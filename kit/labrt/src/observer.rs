//! Callbacks that record a simulation's events and report when it is stuck.

use std::fmt;

use crate::outcome::Run;
use crate::trace::recorder::Recorder;

/// The callback [`Observer::on_stuck`]. Its argument contains what is known
/// about the run that cannot continue.
pub type OnStuck = Box<dyn FnOnce(Run<()>) + Send>;

/// Observes a run in virtual time. The observer has no effect on the run.
#[derive(Default)]
pub struct Observer {
    /// Called for every step of the run.
    pub recorder: Option<Recorder>,
    /// Called on a separate thread when the watchdog finds the run stuck, or
    /// when a thread of the run has overflowed its stack. The callback gets the
    /// failure and, if available, the backtrace of the thread. When the
    /// callback returns, the process aborts, because there is no other way to
    /// end such a run.
    pub on_stuck: Option<OnStuck>,
    /// Whether the run repeats a run that was already reported. If so, panics
    /// print nothing, and [`replaying`](crate::replaying) returns true in the
    /// threads of the run.
    pub replay: bool,
}

impl fmt::Debug for Observer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Observer { .. }")
    }
}
