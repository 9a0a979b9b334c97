//! Unobserved code: lets logging and invariant checks read state without affecting the schedule.
//!
//! In unobserved code, reading the clock, free locks, atomics or channel lengths, and creating hash
//! maps, costs no time, switches no threads and consumes no random numbers. Its three modes differ
//! in what happens if the code does more than read:
//!
//! | kind | if it changes something | if it must wait |
//! |---|---|---|
//! | a log statement ([`Line`]) | it continues as ordinary code, and is [reported](first_change) | the same |
//! | a watcher, in [`suspend`](crate::preemption::suspend) | this too costs nothing | it continues as ordinary code |
//! | a view, in [`peek_at`](crate::sync::peek_at) | it acts as in real mode | it is aborted |
//!
//! A mode ends before any context switch, so the simulated threads on an OS thread can share it.

use std::cell::Cell;
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::sim::{self, CallSite, Sim};

/// Whether the running code is unobserved, and how; see the module documentation.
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

    /// The simulation that this OS thread started last; `None` if a real-mode run came after it.
    pub(crate) static LAST_SIM_ID: Cell<Option<u32>> = const { Cell::new(None) };
}

#[inline]
pub(crate) fn mode() -> Mode {
    // Unlike `get`, `try_with` is inlined without LTO.
    MODE.try_with(Cell::get).unwrap_or(Mode::Ordinary)
}

/// A guard that restores the previous mode, unless the code has become ordinary meanwhile.
#[derive(Debug)]
pub(crate) struct ModeGuard(Mode);

impl Drop for ModeGuard {
    fn drop(&mut self) {
        if !matches!(mode(), Mode::Ordinary) {
            MODE.set(self.0);
        }
    }
}

/// Enters watcher mode, unless the caller is already in a view.
pub(crate) fn enter_watcher() -> Option<ModeGuard> {
    frozen_time().is_none().then(|| ModeGuard(MODE.replace(Mode::Watcher)))
}

/// Runs code that only a recorded run executes, such as a second serialization of a message. Its
/// reads of the clock and of free locks do not change the run.
pub fn without_side_effects<R>(work: impl FnOnce() -> R) -> R {
    let _watcher = enter_watcher();
    work()
}

/// Enters view mode, with the clock frozen at `time`.
pub(crate) fn enter_peek(time: Duration) -> ModeGuard {
    let run = sim::current().map(Sim::id).or(peeked_sim_id()).or(LAST_SIM_ID.get());
    ModeGuard(MODE.replace(Mode::View { time, run, is_replay: crate::replaying() }))
}

/// Returns the frozen time, if the caller is in a view.
#[inline]
pub(crate) fn frozen_time() -> Option<Duration> {
    match mode() {
        Mode::View { time, .. } => Some(time),
        _ => None,
    }
}

/// Returns the id of the simulation that the caller's view inspects.
pub(crate) fn peeked_sim_id() -> Option<u32> {
    match mode() {
        Mode::View { run, .. } => run,
        _ => None,
    }
}

/// Leaves unobserved mode early.
pub(crate) fn leave() {
    MODE.set(Mode::Ordinary);
}

/// Called before a side effect that other threads can observe.
#[inline]
pub(crate) fn note_side_effect() {
    if matches!(mode(), Mode::Line(_))
        && let Some(sim) = sim::current()
    {
        sim.is_unobserved(false);
    }
}

/// A guard that keeps a log statement unobserved, including the evaluation of its arguments. The
/// macros of labstd and its `log` facade use this. In real mode it has no effect.
#[derive(Debug)]
#[must_use = "the line ends when this is dropped"]
pub struct Line {
    _entered: Option<ModeGuard>,
}

impl Line {
    /// Begins a log statement, unless the caller is already unobserved.
    #[track_caller]
    pub fn begin() -> Self {
        probe_stack();
        let site = Location::caller();
        let is_new =
            matches!(mode(), Mode::Ordinary) && sim::current().is_some_and(Sim::begin_log_line);
        Line { _entered: is_new.then(|| ModeGuard(MODE.replace(Mode::Line(site)))) }
    }
}

/// Makes a recursive function that prints overflow its stack here. A little later it would hold the
/// lock of the allocator or of the run's output, which the report needs.
#[inline(never)]
fn probe_stack() {
    let mut room = std::mem::MaybeUninit::<[u8; 16 << 10]>::uninit();
    std::hint::black_box(&mut room);
}

/// Returns the cell that receives a warning about the run's first log statement with side effects.
pub fn first_change() -> Arc<OnceLock<String>> {
    sim::current().map_or_default(Sim::side_effect_warning)
}

static PRINTS_REPLAYED_LOGS: AtomicBool = AtomicBool::new(false);

/// Sets whether a replay prints its log lines, for when no earlier run has printed them.
pub fn show_replayed(is_on: bool) {
    PRINTS_REPLAYED_LOGS.store(is_on, Relaxed);
}

static HIDES_ALL_LOGS: AtomicBool = AtomicBool::new(false);

/// Suppresses the log lines of all runs in this process, as if they were replays.
pub fn hide_lines() {
    HIDES_ALL_LOGS.store(true, Relaxed);
}

/// Returns whether an earlier run has already printed the caller's log line.
pub fn is_repeated() -> bool {
    HIDES_ALL_LOGS.load(Relaxed) || crate::replaying() && !PRINTS_REPLAYED_LOGS.load(Relaxed)
}
