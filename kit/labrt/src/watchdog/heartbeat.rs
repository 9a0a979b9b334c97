//! A progress counter that lets the watchdog thread detect a stuck simulation.

use std::backtrace::Backtrace;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;

use crate::config::{Clock, Config};
use crate::observer::OnStuck;
use crate::overflow::report::Overflow;
use crate::platform::OsThread;

/// The state that a simulation shares with the watchdog.
pub(crate) struct Heartbeat {
    /// The number of scheduling decisions so far.
    pub(super) beats: AtomicU64,
    /// The [`OsThread`] that runs the simulation now.
    thread: AtomicU32,
    pub(super) is_over: AtomicBool,
    pub(super) test_name: String,
    pub(super) seed: u64,
    /// The variables that replay the run.
    pub(super) replay_vars: String,
    /// After this time without a beat, the simulation counts as stuck. The time
    /// is CPU time for a computing thread, and real time for a sleeping thread.
    pub(super) stuck_after: Duration,
    pub(super) memory_limit: u64,
    /// The process's memory when the run began. `None` for [`super::watch_memory`].
    pub(super) held_at_start: Option<u64>,
    /// A run in real time has no beats, so the watchdog checks only its memory.
    pub(super) is_simulated: bool,
    /// Whether the run was reported before; if so, the watchdog prints nothing.
    pub(super) replay: bool,
    has_observer: bool,
    /// The stack overflow that the simulation has reported, if there was one.
    pub(super) overflow: OnceLock<Overflow>,
    /// The calls that led to it. `None` if they cannot be captured.
    pub(crate) overflow_calls: OnceLock<Option<Backtrace>>,
    /// The observer's callback, which is called once.
    pub(super) on_stuck: Mutex<Option<OnStuck>>,
}

impl Heartbeat {
    /// Creates the heartbeat of a simulation that the calling OS thread is
    /// about to run.
    pub(super) fn new(
        test_name: &str,
        config: &Config,
        replay: bool,
        on_stuck: Option<OnStuck>,
    ) -> Self {
        Heartbeat {
            beats: AtomicU64::new(0),
            thread: AtomicU32::new(OsThread::current().0),
            is_over: AtomicBool::new(false),
            test_name: test_name.into(),
            seed: config.seed,
            replay_vars: config.replay_vars(),
            stuck_after: config.watchdog,
            memory_limit: config.memory,
            held_at_start: (!test_name.is_empty()).then(|| super::memory::begin_run(config.memory)),
            is_simulated: config.clock == Clock::Virtual,
            replay,
            has_observer: on_stuck.is_some(),
            overflow: OnceLock::new(),
            overflow_calls: OnceLock::new(),
            on_stuck: Mutex::new(on_stuck),
        }
    }

    /// Tells the watchdog that the simulation has made progress.
    #[inline]
    pub(crate) fn beat(&self) {
        self.beats.store(self.beats.load(Relaxed) + 1, Relaxed);
    }

    /// Returns [`Observer::replay`](crate::Observer::replay).
    pub(crate) fn is_replay(&self) -> bool {
        self.replay
    }

    pub(crate) fn has_observer(&self) -> bool {
        self.has_observer
    }

    pub(crate) fn bind_to_current_thread(&self) {
        self.thread.store(OsThread::current().0, Relaxed);
    }

    /// Returns the OS thread that runs the simulation now.
    pub(super) fn thread(&self) -> OsThread {
        OsThread(self.thread.load(Relaxed))
    }

    /// Whether the simulation is over, or the watchdog has found it stuck.
    pub(crate) fn is_over(&self) -> bool {
        self.is_over.load(Relaxed)
    }

    /// Asks the watchdog to report a stack overflow and to end the process.
    /// Returns false if the run was already reported.
    pub(crate) fn report_overflow(&self, overflow: Overflow) -> bool {
        // A thread that has locked `on_stuck` is about to report the run.
        let will_report = self.on_stuck.try_lock().is_none_or(|on_stuck| on_stuck.is_some());
        will_report && self.overflow.set(overflow).is_ok()
    }

    /// Marks the simulation as finished, and drops the observer's callback.
    pub(crate) fn stop(&self) {
        self.is_over.store(true, Relaxed);
        drop(self.on_stuck.lock().take());
    }
}
