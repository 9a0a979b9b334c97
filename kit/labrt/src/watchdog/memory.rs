//! Ends a process whose runs fill the memory, and reports the thread that allocates.
//!
//! The system counts memory only for the whole process. But the kernel clears each new page for the
//! thread that touches it, so that thread uses far more system time than the others. If the process
//! was nearly full before its present runs began, no thread is to blame: earlier runs have leaked.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::heartbeat::Heartbeat;
use super::{failed_run, stop_watching};
use crate::backtrace;
use crate::config::GIGABYTE;
use crate::failure::Failure;
use crate::platform::{self, OsThread, Snapshot};

/// Each run that goes on at the same time adds this to the limit.
const BYTES_PER_RUN: u64 = 50_000_000;

/// A simulation may switch threads between two samples, so the report takes the commonest thread.
const SAMPLES: usize = 15;

/// How long the report tries to catch that thread outside libc, while it goes on allocating.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(3);

/// The other threads go on allocating during the report, if slowly. So it must end in this time.
const REPORT_TIMEOUT: Duration = Duration::from_secs(30);

static IS_OUT_OF_MEMORY: AtomicBool = AtomicBool::new(false);

static HELD_AT_LATEST_START: AtomicU64 = AtomicU64::new(0);

/// The threads that have started a run.
static STARTERS: Mutex<Vec<OsThread>> = Mutex::new(Vec::new());

static LEAK_REPORTER: OnceLock<fn(&str)> = OnceLock::new();

/// Sets the function that reports a process which earlier runs have filled. It gets the message,
/// and should end the process. Only the first call counts.
pub fn on_leak(report: fn(&str)) {
    LEAK_REPORTER.get_or_init(|| report);
}

/// Notes that the calling thread starts a run.
pub(crate) fn add_starter() {
    let thread = OsThread::current();
    let mut starters = STARTERS.lock();
    if !starters.contains(&thread) {
        starters.push(thread);
    }
}

/// Notes that a run with this limit begins, and returns an upper bound of the memory in use.
pub(super) fn begin_run(limit: u64) -> u64 {
    let peak = platform::peak_memory();
    // An earlier run may have freed its memory. That matters only near the limit.
    let held = if peak > limit / 2 { resident_memory().unwrap_or(peak) } else { peak };
    HELD_AT_LATEST_START.store(held, Relaxed);
    held
}

/// Only Linux has this number in a file.
fn resident_memory() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let (_, rest) = status.split_once("VmRSS:")?;
    Some(1024 * rest.split_whitespace().next()?.parse::<u64>().ok()?)
}

/// Returns whether the watchdog has found the process above [its limit](crate::Config::memory).
pub fn is_out_of_memory() -> bool {
    IS_OUT_OF_MEMORY.load(Relaxed)
}

pub(super) struct MemoryWatch {
    /// The memory in use before the first run. The peak would not do, because Linux starts a
    /// process with the peak of its parent.
    held_at_first: u64,
    /// The peak at the previous check.
    peak: u64,
    most_runs: u64,
    /// The system time of each thread when the process reached half of its limit.
    earlier_times: Option<Vec<(OsThread, Duration)>>,
}

impl MemoryWatch {
    pub(super) fn new() -> Self {
        let peak = platform::peak_memory();
        let held_at_first = resident_memory().unwrap_or(peak);
        MemoryWatch { held_at_first, peak, most_runs: 0, earlier_times: None }
    }

    /// Does not return if the process has grown beyond the limit of its runs.
    pub(super) fn check(&mut self, runs: &[Arc<Heartbeat>]) {
        let peak = platform::peak_memory();
        let has_grown = peak > std::mem::replace(&mut self.peak, peak);
        self.most_runs = self.most_runs.max(runs.len() as u64);
        let Some(limit) = runs.iter().map(|run| run.memory_limit).max() else { return };
        if !has_grown || peak < limit / 2 {
            return;
        }
        let times = OsThread::all().into_iter().map(|thread| (thread, thread.system_time()));
        let earlier = self.earlier_times.get_or_insert_with(|| times.collect());
        if peak > limit.saturating_add(self.most_runs * BYTES_PER_RUN) {
            let since = |thread: &OsThread| {
                earlier.iter().find(|it| it.0 == *thread).map_or_default(|it| it.1)
            };
            let threads = OsThread::all().into_iter().filter(|&it| it != OsThread::current());
            let load = |it: &OsThread| (it.system_time().saturating_sub(since(it)), it.cpu_time());
            let thread = threads.max_by_key(load).unwrap_or(runs[0].thread());
            // On a busy machine, many runs may have ended since the watchdog has listed these.
            let starts = runs.iter().filter(|run| !run.is_over()).filter_map(|it| it.held_at_start);
            let before = starts.fold(HELD_AT_LATEST_START.load(Relaxed), u64::min);
            let left_behind = before.saturating_sub(self.held_at_first);
            let is_old = earlier.iter().any(|it| it.0 == thread);
            if left_behind > peak.saturating_sub(self.held_at_first) / 4 * 3
                && !(is_old && is_busy_outside(runs, thread))
            {
                report_leak(before, peak);
            }
            report(runs, thread, peak);
        }
    }
}

/// Returns whether a thread computes outside all runs, as a plain `#[test]` with a loop does.
fn is_busy_outside(runs: &[Arc<Heartbeat>], thread: OsThread) -> bool {
    let may_have_it = |run: &Arc<Heartbeat>| {
        run.thread() == thread || !run.is_simulated && run.held_at_start.is_some()
    };
    let is_for_runs = runs.iter().any(may_have_it) || STARTERS.lock().contains(&thread);
    !is_for_runs && thread.is_waiting() != Some(true)
}

fn report_leak(before: u64, peak: u64) -> ! {
    let [before, gigabytes] = [before, peak].map(|bytes| bytes as f64 / GIGABYTE);
    let message = format!(
        "out of memory: earlier runs in this process have left {before:.1} GB behind; \
         LAB_MEMORY={} allows that many GB",
        (2.0 * gigabytes).ceil()
    );
    match LEAK_REPORTER.get() {
        Some(report) => report(&message),
        None => printing::to_stderr(format!("\n{message}\n")),
    }
    std::process::abort()
}

fn report(runs: &[Arc<Heartbeat>], thread: OsThread, peak: u64) -> ! {
    IS_OUT_OF_MEMORY.store(true, Relaxed);
    slow_down_other_threads();
    // In real time, a run has many threads, and its heartbeat knows only the first.
    let run = runs.iter().find(|run| run.is_simulated && run.thread() == thread);
    let run = run.or(runs.iter().rfind(|run| !run.is_simulated));
    let Snapshot { thread, activity, time, frames, .. } = typical_snapshot(thread);
    let frames = backtrace::filter_frames(&frames);
    let thread = if thread.is_empty() { activity.label } else { thread };
    let gigabytes = peak as f64 / GIGABYTE;
    let message = format!(
        "out of memory: the process holds {gigabytes:.1} GB, and the thread allocates most of it\n\
         look for a loop that fills a list or a channel; LAB_MEMORY={} allows that many GB",
        (2.0 * gigabytes).ceil()
    );
    match run.and_then(|run| stop_watching(run)) {
        Some(report) => {
            report(failed_run(Failure { message, location: None, thread, time }, frames, ""));
        }
        None => {
            let simulated = run.filter(|run| run.is_simulated);
            let test = simulated.map_or_default(|run| format!(" in {}", run.test_name));
            printing::to_stderr(format!("\n{message}\nthe thread is {thread}{test}:\n{frames}"));
        }
    }
    std::process::abort()
}

/// Stopping the threads for good could leave a lock held that the report needs.
fn slow_down_other_threads() {
    let watchdog = OsThread::current();
    _ = std::thread::Builder::new().spawn(move || {
        let begin = Instant::now();
        while begin.elapsed() < REPORT_TIMEOUT {
            let mut threads = OsThread::all();
            threads.retain(|&thread| thread != watchdog && thread != OsThread::current());
            platform::pause(&threads);
        }
        printing::to_stderr("\nout of memory: the process is above LAB_MEMORY\n");
        std::process::abort();
    });
}

/// Returns a snapshot of the simulated thread that runs most.
fn typical_snapshot(thread: OsThread) -> Snapshot {
    let mut names = Vec::from_iter((0..SAMPLES).map(|_| platform::simulated_name(thread)));
    // The simulator's own code has no name.
    names.retain(|name| !name.is_empty());
    let count = |name: &&String| names.iter().filter(|other| other == name).count();
    let name = names.iter().max_by_key(count).cloned().unwrap_or_default();
    let begin = Instant::now();
    let mut snapshot = None;
    while snapshot.is_none() && begin.elapsed() < SNAPSHOT_TIMEOUT {
        snapshot = platform::snapshot_of(thread, &name, true);
    }
    // A thread that never leaves libc is not in a short call such as `malloc`.
    let in_libc = || (0..4 * SAMPLES).find_map(|_| platform::snapshot_of(thread, &name, false));
    let snapshot = snapshot.or_else(in_libc).unwrap_or_default();
    Snapshot { thread: name, ..snapshot }
}
