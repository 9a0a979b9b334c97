//! Callbacks that record a simulation's events and report when it is stuck.

use std::fmt;

use crate::outcome::Run;
use crate::output::Printer;
use crate::trace::recorder::Recorder;

/// The callback [`Observer::on_stuck`]. Its argument contains what is known
/// about the run that cannot continue.
pub type OnStuck = Box<dyn FnOnce(Run<()>) + Send>;

/// Observes a run, and has no effect on it. A run in real time has no recorder, and counts as
/// stuck only if it is out of memory.
#[derive(Default)]
pub struct Observer {
    /// Called for every step of the run.
    pub recorder: Option<Recorder>,
    /// Receives what labstd's macros would print.
    pub printer: Option<Printer>,
    /// Called on a separate thread when the watchdog finds the run stuck or out of memory, or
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
