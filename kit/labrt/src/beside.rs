//! Code that runs beside a run: it reads the run's state, and the run does not notice.
//!
//! Beside a run, the clock, free locks, atomics, the lengths of channels and new hash maps cost no
//! time, switch no threads and draw no random numbers. The kinds of such code differ in what
//! happens if they do more than read:
//!
//! | kind | if it changes something | if it must wait |
//! |---|---|---|
//! | a debug [`Line`] | it goes on as ordinary code, and is [named](first_change) | the same |
//! | a watcher, in [`suspend`](crate::preemption::suspend) | this too costs nothing | it goes on as ordinary code |
//! | a view, in [`peek_at`](crate::sync::peek_at) | it acts as in real mode | it is abandoned |
//!
//! The mode ends before any switch of threads, so all threads of an OS thread can share it.

use std::cell::Cell;
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::sim::{self, CallSite, Sim};

/// How the running code relates to the run.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Mode {
    Ordinary,
    Line(CallSite),
    Watcher,
    /// The thread has left its simulation, which may be over or in the middle of a step.
    View {
        time: Duration,
        run: Option<u32>,
        is_replay: bool,
    },
}

thread_local! {
    static MODE: Cell<Mode> = const { Cell::new(Mode::Ordinary) };

    /// The simulation that this OS thread has started last, unless a real run has followed it.
    pub(crate) static LATEST_RUN: Cell<Option<u32>> = const { Cell::new(None) };
}

#[inline]
pub(crate) fn mode() -> Mode {
    // Unlike `get`, `try_with` is inlined without LTO.
    MODE.try_with(Cell::get).unwrap_or(Mode::Ordinary)
}

/// Restores the mode before it when it is dropped, unless the code has become ordinary.
#[derive(Debug)]
pub(crate) struct Entered(Mode);

impl Drop for Entered {
    fn drop(&mut self) {
        if !matches!(mode(), Mode::Ordinary) {
            MODE.set(self.0);
        }
    }
}

/// Begins a watcher. Inside a view, it is a part of the view.
pub(crate) fn enter_watcher() -> Option<Entered> {
    view_time().is_none().then(|| Entered(MODE.replace(Mode::Watcher)))
}

/// Runs code that only a recorded run executes, such as a second serialization of a message. Its
/// reads of the clock and of free locks do not change the run.
#[doc(hidden)]
pub fn without_side_effects<R>(work: impl FnOnce() -> R) -> R {
    let _watcher = enter_watcher();
    work()
}

/// Begins a view, whose clock stands at `time`.
pub(crate) fn enter_view(time: Duration) -> Entered {
    let run = sim::current().map(Sim::id).or(viewed_run()).or(LATEST_RUN.get());
    Entered(MODE.replace(Mode::View { time, run, is_replay: crate::replaying() }))
}

/// Returns the time at which the clock stands, if the caller is in a view.
#[inline]
pub(crate) fn view_time() -> Option<Duration> {
    match mode() {
        Mode::View { time, .. } => Some(time),
        _ => None,
    }
}

/// Returns the id of the simulation that the caller's view looks at.
pub(crate) fn viewed_run() -> Option<u32> {
    match mode() {
        Mode::View { run, .. } => run,
        _ => None,
    }
}

/// Makes the rest of the running code ordinary.
pub(crate) fn leave() {
    MODE.set(Mode::Ordinary);
}

/// Notes that the caller changes something that other threads can see.
#[inline]
pub(crate) fn note_change() {
    if matches!(mode(), Mode::Line(_))
        && let Some(sim) = sim::current()
    {
        sim.is_beside(false);
    }
}

/// A debug line, from its first argument until this is dropped. The macros of labstd and of its
/// `log` use this. In real mode it has no effect.
#[derive(Debug)]
#[must_use = "the line ends when this is dropped"]
pub struct Line {
    _entered: Option<Entered>,
}

impl Line {
    /// Begins a line, unless the caller is beside the run already.
    #[track_caller]
    pub fn begin() -> Self {
        let site = Location::caller();
        let is_new =
            matches!(mode(), Mode::Ordinary) && sim::current().is_some_and(Sim::begin_line);
        Line { _entered: is_new.then(|| Entered(MODE.replace(Mode::Line(site)))) }
    }
}

/// Returns the cell that gets a sentence about the first line of this run that becomes ordinary code.
pub fn first_change() -> Arc<OnceLock<String>> {
    sim::current().map(Sim::first_change).unwrap_or_default()
}

static SHOWS_REPLAYED: AtomicBool = AtomicBool::new(false);

/// Sets whether a replay shows its lines, because no earlier run has shown them.
pub fn show_replayed(is_on: bool) {
    SHOWS_REPLAYED.store(is_on, Relaxed);
}

static HIDES_ALL: AtomicBool = AtomicBool::new(false);

/// Treats all runs of this process as repetitions, so that they print nothing.
#[doc(hidden)]
pub fn hide_lines() {
    HIDES_ALL.store(true, Relaxed);
}

/// Returns whether an earlier run has already shown the caller's line.
pub fn is_repeated() -> bool {
    HIDES_ALL.load(Relaxed) || crate::replaying() && !SHOWS_REPLAYED.load(Relaxed)
}
