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
//! that has overflowed its stack.

pub(crate) mod heartbeat;
mod waiting;

use std::collections::HashMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Once, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use printing::Shell;

use crate::backtrace::{self, Backtrace, origin};
use crate::config::Config;
use crate::failure::Failure;
use crate::observer::OnStuck;
use crate::outcome::Run;
use crate::platform::{self, OsThread, Snapshot};
use heartbeat::Heartbeat;
use waiting::WaitingThread;

/// How often the watchdog checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// How many reports the watchdog requests from a stuck thread at most.
/// After a report with a source line it requests no more.
const REPORT_TRIES: usize = 20;

/// The watchdog counts for this part of the time limit how often it finds the
/// simulation asleep.
const SLEEP_WINDOW: u32 = 5;

/// How a simulation is stuck.
#[derive(Clone, Copy)]
enum Stuck {
    /// The running thread sleeps in real time, again and again.
    Sleeping,
    /// The running thread waits in the kernel.
    Blocked,
    /// The running thread computes.
    Computing,
}

impl Stuck {
    fn text(self, limit: Duration, remedy: &str) -> String {
        const EFFECT: &str = "which stops all simulated threads";
        match self {
            Stuck::Sleeping => format!("sleeps in real time, {EFFECT}: {remedy}"),
            Stuck::Blocked => format!(
                "has been blocked in the kernel for {limit:?} by a real sleep, lock, receive or \
                 read, {EFFECT}: {remedy}"
            ),
            Stuck::Computing => format!(
                "is computing in a loop without any lock, channel, sleep or clock of the \
                 simulator, for {limit:?} of CPU time"
            ),
        }
    }
}

/// Says what to do about a real wait. `frames` are those of the program.
fn remedy(library: Option<&str>, frames: &str) -> String {
    if let Some(name) = library {
        format!("it must not wait in the crate {name}, which the simulator cannot see")
    } else if backtrace::innermost_place(frames).is_some_and(|place| !origin::has_line(place)) {
        format!("its crate needs the line `{}`, or must not wait", origin::LINE)
    } else {
        "it must wait only for the simulator's threads, locks, channels and clock".to_owned()
    }
}

static WATCHED: Mutex<Vec<Weak<Heartbeat>>> = Mutex::new(Vec::new());

/// Starts to watch the simulation that the calling OS thread is about to run.
pub(crate) fn watch(
    test: &str,
    config: &Config,
    replay: bool,
    on_stuck: Option<OnStuck>,
) -> Arc<Heartbeat> {
    static START: Once = Once::new();
    START.call_once(|| {
        std::thread::Builder::new()
            .name("watchdog".into())
            .spawn(watch_all)
            .expect("the operating system can start a thread");
    });
    let heartbeat = Arc::new(Heartbeat::new(test, config, replay, on_stuck));
    WATCHED.lock().push(Arc::downgrade(&heartbeat));
    heartbeat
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
            line: backtrace::waiting_line(&backtrace::of_program(&frames))?,
        })
    });
    waiting::describe(&Vec::from_iter(threads))
}

/// The state of a simulation when the watchdog last saw its heartbeat
/// change.
struct LastBeat {
    beats: u64,
    thread: OsThread,
    since: Instant,
    cpu: Duration,
    /// In how many checks since then the thread was waiting in the kernel. On a
    /// busy machine a thread may get no CPU time for long, but then it is ready
    /// to run in most checks.
    waits: Tally,
}

/// In how many checks something was true.
#[derive(Default)]
struct Tally {
    checks: u32,
    hits: u32,
}

impl Tally {
    fn count(&mut self, hit: bool) {
        self.checks += 1;
        self.hits += u32::from(hit);
    }
}

/// Checks once more whether the simulation is in a real sleep. Returns true at
/// the end of a window in which it was asleep in most checks.
fn sleeps_often(sleeps: &mut Tally, heartbeat: &Heartbeat) -> bool {
    sleeps.count(heartbeat.thread().is_in_sleep());
    if CHECK_INTERVAL * sleeps.checks < heartbeat.stuck_after / SLEEP_WINDOW {
        return false;
    }
    let Tally { checks, hits } = std::mem::take(sleeps);
    hits > checks / 2
}

impl LastBeat {
    fn of(heartbeat: &Heartbeat) -> Self {
        let thread = heartbeat.thread();
        LastBeat {
            beats: heartbeat.beats.load(Relaxed),
            thread,
            since: Instant::now(),
            cpu: thread.cpu_time(),
            waits: Tally::default(),
        }
    }
}

fn watch_all() {
    let mut last_beats: HashMap<*const Heartbeat, (LastBeat, Tally)> = HashMap::new();
    loop {
        std::thread::sleep(CHECK_INTERVAL);
        let mut watched = WATCHED.lock();
        watched.retain(|weak| weak.upgrade().is_some_and(|beat| !beat.over.load(Relaxed)));
        let alive: Vec<Arc<Heartbeat>> = watched.iter().filter_map(Weak::upgrade).collect();
        drop(watched);
        last_beats.retain(|known, _| alive.iter().any(|beat| Arc::as_ptr(beat) == *known));
        for heartbeat in &alive {
            // Check for an overflow before anything that allocates, because
            // the overflowed thread may hold the allocator's lock.
            if let Some(overflow) = heartbeat.overflow.get() {
                let on_stuck = stop_watching(heartbeat);
                end_process(heartbeat, on_stuck, overflow.failure(), "  not known\n".into(), "");
                continue;
            }
            let key = Arc::as_ptr(heartbeat);
            let first = || (LastBeat::of(heartbeat), Tally::default());
            let (last, sleeps) = last_beats.entry(key).or_insert_with(first);
            if sleeps_often(sleeps, heartbeat) {
                report_stuck(heartbeat, Stuck::Sleeping);
                continue;
            }
            let moved =
                last.beats != heartbeat.beats.load(Relaxed) || last.thread != heartbeat.thread();
            if moved {
                *last = LastBeat::of(heartbeat);
                continue;
            }
            last.waits.count(last.thread.is_waiting() == Some(true));
            if let Some(how) = stuck(last, heartbeat.stuck_after) {
                report_stuck(heartbeat, how);
            }
        }
    }
}

/// Returns how a simulation is stuck, or `None` if it is not stuck.
fn stuck(last: &LastBeat, stuck_after: Duration) -> Option<Stuck> {
    if last.since.elapsed() < stuck_after {
        return None;
    }
    let used = last.thread.cpu_time().saturating_sub(last.cpu);
    if last.waits.hits * 10 >= last.waits.checks * 9 && used < stuck_after / 10 {
        Some(Stuck::Blocked)
    } else if used >= stuck_after {
        Some(Stuck::Computing)
    } else {
        None
    }
}

/// Reports a stuck simulation and ends the process. If the run has an observer,
/// the observer reports the failure.
fn report_stuck(heartbeat: &Heartbeat, how: Stuck) {
    let on_stuck = stop_watching(heartbeat);
    let Heartbeat { test, seed, replay_vars, stuck_after, .. } = heartbeat;
    let Snapshot { description, thread, time, frames, .. } =
        request_report_with_line(heartbeat, how);
    let library = origin::called_library(&frames);
    let frames = backtrace::of_program(&frames);
    let remedy = remedy(library.as_deref(), &frames);
    let message = format!("stuck: the thread {}", how.text(*stuck_after, &remedy));
    let call = library.map(|name| format!(", in a call of the crate {name}")).unwrap_or_default();
    if on_stuck.is_none() && !heartbeat.replay {
        let command = format!("cargo test {test} -- --exact --nocapture");
        let replay = Shell::HERE.line(replay_vars.split(' '), &command);
        printing::to_stderr(format!(
            "\n{message}\nthe stuck thread is {description}{call}; its backtrace:\n{frames}\
             seed {seed:#x}; to run it again:\n    {replay}\n"
        ));
    }
    let failure = Failure { message, location: None, thread, time };
    end_process(heartbeat, on_stuck, failure, frames, &call);
}

/// Stops watching a simulation, so that its failure is reported only once,
/// and returns its observer's callback. The callback may repeat the run;
/// the repeated run has its own heartbeat.
fn stop_watching(heartbeat: &Heartbeat) -> Option<OnStuck> {
    let on_stuck = heartbeat.on_stuck.lock().take();
    heartbeat.stop();
    on_stuck
}

/// Calls the observer's callback with the failure, and aborts the process. `call` follows the place
/// in the report.
fn end_process(
    heartbeat: &Heartbeat,
    on_stuck: Option<OnStuck>,
    failure: Failure,
    frames: String,
    call: &str,
) {
    let Some(report) = on_stuck else { std::process::abort() };
    // The place is not the location of the failure: if the run is repeated, the thread may
    // be at another line of the same loop.
    let place = backtrace::innermost_place(&frames).map(|place| format!("at {place}{call}"));
    let notes = place.into_iter().collect();
    let backtrace = Backtrace { thread: failure.thread.clone(), panicked: true, frames };
    let report_and_abort = move || {
        report(Run { notes, backtraces: vec![backtrace], ..Run::failed(failure) });
        std::process::abort();
    };
    // Call the observer on another thread, so that the watchdog keeps
    // watching meanwhile. The observer may repeat the run, and a run gets
    // the name of the thread that starts it. So the new thread gets the
    // name of the test.
    let reporter = std::thread::Builder::new().name(heartbeat.test.clone());
    reporter.spawn(report_and_abort).expect("the operating system can start a thread");
}

/// Requests reports from the stuck thread until one shows the source line where it is stuck.
/// Several reports may be necessary: some instructions of a loop have no source line, and
/// between two short sleeps the simulation runs other code.
fn request_report_with_line(heartbeat: &Heartbeat, how: Stuck) -> Snapshot {
    let mut report = Snapshot::default();
    for _ in 0..REPORT_TRIES {
        let beats = heartbeat.beats.load(Relaxed);
        let thread = heartbeat.thread();
        let has_woken = matches!(how, Stuck::Sleeping) && !thread.is_in_sleep();
        report = platform::snapshot(thread, matches!(how, Stuck::Computing));
        let frames = backtrace::of_program(&report.frames);
        if has_woken || beats != heartbeat.beats.load(Relaxed) {
            std::thread::sleep(CHECK_INTERVAL);
        } else if backtrace::innermost_has_line(&frames) || report.description.is_empty() {
            break;
        }
    }
    report
}
