//! The watchdog: reports simulated threads that block their whole simulation.
//!
//! In virtual mode only one thread of a simulation runs at a time. If that
//! thread computes endlessly or blocks for real, for example in std's sleep,
//! all other threads stop too. The watchdog, one OS thread per process, checks
//! the heartbeat of every simulation. If the running thread computes, the
//! watchdog measures the CPU time of this thread, so that a loaded machine
//! causes no false report. If the running thread sleeps in the kernel, the
//! watchdog measures real time. A loop of short sleeps, each of which lets the
//! simulation continue, would never look stuck. So the watchdog also checks how
//! often it finds the simulation in a system call that sleeps.
//!
//! The watchdog finds out where the stuck thread is, calls the run's observer and
//! aborts the process, because there is no other way to stop such a thread.
//! Without an observer, it prints a report itself. It does the same for a thread
//! that has overflowed its stack, and for one that fills the [`memory`].

mod hang_report;
pub(crate) mod heartbeat;
mod memory;

use std::collections::HashMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Once, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use printing::Shell;

use crate::backtrace::{self, Backtrace, frame_owner};
use crate::config::{Clock, Config};
use crate::failure::Failure;
use crate::observer::OnStuck;
use crate::outcome::Run;
use crate::platform::{self, OsThread, Snapshot};
use hang_report::WaitingThread;
use heartbeat::Heartbeat;
use memory::MemoryWatch;
pub(crate) use memory::add_starter;
pub use memory::{is_out_of_memory, on_leak};

/// How often the watchdog checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The maximum number of snapshots of a stuck thread, if none of them has a source line.
const MAX_SNAPSHOT_ATTEMPTS: usize = 20;

/// The watchdog counts real sleeps in windows. This many windows make up its timeout.
const WINDOWS_PER_TIMEOUT: u32 = 5;

/// How a simulation is stuck.
#[derive(Clone, Copy)]
enum StuckKind {
    /// The running thread repeatedly sleeps in real time.
    Sleeping,
    /// The running thread waits in the kernel.
    Blocked,
    /// The running thread computes.
    Computing,
}

impl StuckKind {
    fn describe(self, limit: Duration, remedy: &str) -> String {
        const CONSEQUENCE_TEXT: &str = "which stops all simulated threads";
        match self {
            StuckKind::Sleeping => format!("sleeps in real time, {CONSEQUENCE_TEXT}: {remedy}"),
            StuckKind::Blocked => format!(
                "has been blocked in the kernel for {limit:?} by a real sleep, lock, receive or \
                 read, {CONSEQUENCE_TEXT}: {remedy}"
            ),
            StuckKind::Computing => format!(
                "is computing in a loop without any lock, channel, sleep or clock of the \
                 simulator, for {limit:?} of CPU time"
            ),
        }
    }
}

/// Suggests a fix for real blocking. `frames` are those of the program.
fn suggest_fix(library: Option<&str>, frames: &str) -> String {
    let site = backtrace::innermost_site(frames).filter(|site| !frame_owner::imports_labstd(site));
    if let Some(name) = library {
        format!("it must not wait in the crate {name}, which the simulator cannot see")
    } else if site.is_some_and(|site| site.contains("/mine.rs:") || site.contains("/mine/")) {
        // A student's test in a crate of the kit. An edit of that crate's root would block updates.
        "its file must use `labstd::` instead of `std::`".to_owned()
    } else if site.is_some() {
        format!("its crate needs the line `{}`, or must not wait", frame_owner::LABSTD_IMPORT)
    } else {
        "it must wait only for the simulator's threads, locks, channels and clock".to_owned()
    }
}

static HEARTBEATS: Mutex<Vec<Weak<Heartbeat>>> = Mutex::new(Vec::new());

/// Starts to watch the run that the calling OS thread is about to execute.
pub(crate) fn watch(
    test_name: &str,
    config: &Config,
    replay: bool,
    on_stuck: Option<OnStuck>,
) -> Arc<Heartbeat> {
    static SPAWN_WATCHDOG: Once = Once::new();
    SPAWN_WATCHDOG.call_once(|| {
        let memory = MemoryWatch::new();
        std::thread::Builder::new()
            .name("watchdog".into())
            .spawn(move || watchdog_loop(memory))
            .expect("the operating system can start a thread");
    });
    let heartbeat = Arc::new(Heartbeat::new(test_name, config, replay, on_stuck));
    HEARTBEATS.lock().push(Arc::downgrade(&heartbeat));
    heartbeat
}

/// Applies [`Config::memory`] to this process from now on, even while it executes no run.
pub fn watch_memory(config: &Config) {
    std::mem::forget(watch("", &Config { clock: Clock::Real, ..config.clone() }, false, None));
}

/// Describes the threads of this process that wait in the program's code. The first
/// lines name the holders of locks that others have long waited for. Then each source
/// line follows with the threads that wait there. Use this for a run in real time
/// that hangs. On Windows, threads have no names here, and locks no holders.
pub fn describe_waiting_threads() -> Vec<String> {
    let others = OsThread::all().into_iter().filter(|&thread| thread != OsThread::current());
    let threads = others.filter(|thread| thread.is_waiting() == Some(true)).filter_map(|thread| {
        let Snapshot { activity, frames, .. } = platform::snapshot(thread, false);
        Some(WaitingThread {
            activity,
            line: backtrace::blocked_source_line(&backtrace::filter_frames(&frames))?,
        })
    });
    hang_report::describe(&Vec::from_iter(threads))
}

/// The state of a simulation when the watchdog last saw its heartbeat change.
struct LastBeat {
    beats: u64,
    thread: OsThread,
    seen_at: Instant,
    cpu_time: Duration,
    /// Counts the checks since then that found the thread blocked in the kernel. On a busy machine
    /// a thread may get no CPU for a long time, but most checks then find it runnable.
    blocked_checks: HitCounter,
}

/// Counts the checks in which a condition held.
#[derive(Default)]
struct HitCounter {
    checks: u32,
    hits: u32,
}

impl HitCounter {
    fn count(&mut self, hit: bool) {
        self.checks += 1;
        self.hits += u32::from(hit);
    }
}

/// Checks once more whether the simulation is in a real sleep. Returns true at
/// the end of a window in which it was asleep in most checks.
fn is_mostly_asleep(sleeps: &mut HitCounter, heartbeat: &Heartbeat) -> bool {
    sleeps.count(heartbeat.thread().is_in_sleep());
    if CHECK_INTERVAL * sleeps.checks < heartbeat.stuck_after / WINDOWS_PER_TIMEOUT {
        return false;
    }
    let HitCounter { checks, hits } = std::mem::take(sleeps);
    hits > checks / 2
}

impl LastBeat {
    fn new(heartbeat: &Heartbeat) -> Self {
        let thread = heartbeat.thread();
        LastBeat {
            beats: heartbeat.beats.load(Relaxed),
            thread,
            seen_at: Instant::now(),
            cpu_time: thread.cpu_time(),
            blocked_checks: HitCounter::default(),
        }
    }
}

fn watchdog_loop(mut memory: MemoryWatch) {
    let mut last_beats: HashMap<*const Heartbeat, (LastBeat, HitCounter)> = HashMap::new();
    loop {
        std::thread::sleep(CHECK_INTERVAL);
        let mut watched = HEARTBEATS.lock();
        watched.retain(|weak| weak.upgrade().is_some_and(|beat| !beat.is_over.load(Relaxed)));
        let alive: Vec<Arc<Heartbeat>> = watched.iter().filter_map(Weak::upgrade).collect();
        drop(watched);
        last_beats.retain(|known, _| alive.iter().any(|beat| Arc::as_ptr(beat) == *known));
        for heartbeat in alive.iter().filter(|it| it.is_simulated) {
            // Check for an overflow before anything that allocates, because
            // the overflowed thread may hold the allocator's lock.
            if let Some(overflow) = heartbeat.overflow.get() {
                let on_stuck = stop_watching(heartbeat);
                abort_with(heartbeat, on_stuck, overflow.failed_run(&heartbeat.overflow_calls));
                continue;
            }
            let key = Arc::as_ptr(heartbeat);
            let first = || (LastBeat::new(heartbeat), HitCounter::default());
            let (last, sleeps) = last_beats.entry(key).or_insert_with(first);
            if is_mostly_asleep(sleeps, heartbeat) {
                report_stuck(heartbeat, StuckKind::Sleeping);
                continue;
            }
            let moved =
                last.beats != heartbeat.beats.load(Relaxed) || last.thread != heartbeat.thread();
            if moved {
                *last = LastBeat::new(heartbeat);
                continue;
            }
            last.blocked_checks.count(last.thread.is_waiting() == Some(true));
            if let Some(kind) = detect_stuck(last, heartbeat.stuck_after) {
                report_stuck(heartbeat, kind);
            }
        }
        memory.check(&alive);
    }
}

/// Returns how a simulation is stuck, or `None` if it is not stuck.
fn detect_stuck(last: &LastBeat, stuck_after: Duration) -> Option<StuckKind> {
    if last.seen_at.elapsed() < stuck_after {
        return None;
    }
    let used = last.thread.cpu_time().saturating_sub(last.cpu_time);
    if last.blocked_checks.hits * 10 >= last.blocked_checks.checks * 9 && used < stuck_after / 10 {
        Some(StuckKind::Blocked)
    } else if used >= stuck_after {
        Some(StuckKind::Computing)
    } else {
        None
    }
}

/// Reports a stuck simulation and ends the process. If the run has an observer,
/// the observer reports the failure.
fn report_stuck(heartbeat: &Heartbeat, kind: StuckKind) {
    let on_stuck = stop_watching(heartbeat);
    let Heartbeat { test_name, seed, replay_vars, stuck_after, .. } = heartbeat;
    let Snapshot { description, thread, time, frames, .. } = snapshot_with_line(heartbeat, kind);
    let library = frame_owner::called_library(&frames);
    let frames = backtrace::filter_frames(&frames);
    let remedy = suggest_fix(library.as_deref(), &frames);
    let message = format!("stuck: the thread {}", kind.describe(*stuck_after, &remedy));
    let call = library.map_or_default(|name| format!(", in a call of the crate {name}"));
    if on_stuck.is_none() && !heartbeat.replay {
        let command = format!("cargo test {test_name} -- --exact --nocapture");
        let replay = Shell::HERE.line(replay_vars.split(' '), &command);
        printing::to_stderr(format!(
            "\n{message}\nthe stuck thread is {description}{call}; its backtrace:\n{frames}\
             seed {seed:#x}; to run it again:\n    {replay}\n"
        ));
    }
    let failure = Failure { message, location: None, thread, time };
    abort_with(heartbeat, on_stuck, failed_run(failure, frames, &call));
}

/// Stops watching a simulation, so that its failure is reported only once,
/// and returns its observer's callback. The callback may repeat the run;
/// the repeated run has its own heartbeat.
fn stop_watching(heartbeat: &Heartbeat) -> Option<OnStuck> {
    let on_stuck = heartbeat.on_stuck.lock().take();
    heartbeat.stop();
    on_stuck
}

/// Returns what is known about a run whose thread is at these frames. The report appends `call` to
/// the source location.
fn failed_run(failure: Failure, frames: String, call: &str) -> Run<()> {
    // This is only a note, not `Failure::location`: in a replay, the thread may be at a different
    // line of the same loop.
    let site = backtrace::innermost_site(&frames).map(|site| format!("at {site}{call}"));
    let backtrace = Backtrace { thread: failure.thread.clone(), panicked: true, frames };
    Run { notes: Vec::from_iter(site), backtraces: vec![backtrace], ..Run::failed(failure) }
}

/// Passes the run to the observer's callback, and aborts the process.
fn abort_with(heartbeat: &Heartbeat, on_stuck: Option<OnStuck>, run: Run<()>) {
    let Some(report) = on_stuck else { std::process::abort() };
    let report_and_abort = move || {
        report(run);
        std::process::abort();
    };
    // Use a new thread, so that the watchdog keeps running. Name it after the test, because the
    // observer may replay the run, and a run takes the name of the thread that starts it.
    let reporter = std::thread::Builder::new().name(heartbeat.test_name.clone());
    reporter.spawn(report_and_abort).expect("the operating system can start a thread");
}

/// Takes snapshots of the stuck thread until one shows its source line. This may take several: some
/// instructions of a loop have no source line, and other code runs between short sleeps.
fn snapshot_with_line(heartbeat: &Heartbeat, kind: StuckKind) -> Snapshot {
    let mut report = Snapshot::default();
    for _ in 0..MAX_SNAPSHOT_ATTEMPTS {
        let beats = heartbeat.beats.load(Relaxed);
        let thread = heartbeat.thread();
        let has_woken = matches!(kind, StuckKind::Sleeping) && !thread.is_in_sleep();
        report = platform::snapshot(thread, matches!(kind, StuckKind::Computing));
        let frames = backtrace::filter_frames(&report.frames);
        if has_woken || beats != heartbeat.beats.load(Relaxed) {
            std::thread::sleep(CHECK_INTERVAL);
        } else if backtrace::innermost_has_line(&frames) || report.description.is_empty() {
            break;
        }
    }
    report
}
