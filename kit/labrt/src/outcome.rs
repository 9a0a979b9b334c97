//! The outcome of a run: its result, statistics and diagnostics.

use crate::backtrace::Backtrace;
use crate::failure::Failure;
use crate::stats::Stats;
use crate::trace::recorder::Event;

/// The outcome of a run.
#[derive(Clone, Debug)]
pub struct Run<R> {
    /// What the body returned, or why the run failed.
    pub result: Result<R, Failure>,
    /// The lines of the code under test from which the function that panicked was
    /// called, innermost first.
    pub callers: Vec<String>,
    /// Possible causes of a failure, such as a lock that was held for a long time. A run
    /// that passed can have a warning here. Each note has one line or a few lines.
    pub notes: Vec<String>,
    /// Counters and times of the run.
    pub stats: Stats,
    /// The trace, in virtual mode with
    /// [`Config::keep_events`](crate::Config::keep_events).
    pub events: Vec<Event>,
    /// For a failed run with [`Config::backtrace`](crate::Config::backtrace):
    /// the backtrace of the thread that panicked. In virtual mode, also the
    /// backtraces of all other threads that have started.
    pub backtraces: Vec<Backtrace>,
}

impl<R> Run<R> {
    /// Creates the outcome of a failed run, without diagnostics.
    pub fn failed(failure: Failure) -> Self {
        let stats = Stats { lab_time: failure.time, ..Stats::default() };
        Run {
            result: Err(failure),
            callers: Vec::new(),
            notes: Vec::new(),
            stats,
            events: Vec::new(),
            backtraces: Vec::new(),
        }
    }
}

impl Run<()> {
    /// Adds the body's return value. A missing value means that the run failed.
    pub(crate) fn with_value<R>(self, value: Option<R>) -> Run<R> {
        let Run { result, callers, notes, stats, events, backtraces } = self;
        let missing = || Failure {
            message: "the body called thread::exit before it returned".into(),
            location: None,
            thread: "main".into(),
            time: stats.lab_time,
        };
        let result = result.and_then(|()| value.ok_or_else(missing));
        Run { result, callers, notes, stats, events, backtraces }
    }
}
