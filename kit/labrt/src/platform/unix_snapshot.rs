//! Captures another thread's backtrace and state on Unix, by running a signal handler on it.

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::{OsThread, Snapshot, os, unix};
use crate::overflow::report::LineBuffer;
use crate::real::activity::Activity;
use crate::{backtrace, sim};

const REPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of signals sent to catch a computing thread outside libc.
const MAX_SIGNAL_ATTEMPTS: usize = 500;

/// A pause is almost as long as the period in which it repeats, so the thread still runs a little.
const PAUSE: Duration = Duration::from_millis(48);
const PAUSE_PERIOD: Duration = Duration::from_millis(50);

/// The thread that should answer. Any other thread pauses when it gets the signal.
static ASKED_THREAD: AtomicU32 = AtomicU32::new(0);

/// Held by the thread that waits for an answer.
static REQUEST_LOCK: Mutex<()> = Mutex::new(());

/// Whether the handler rejects the request if it has interrupted libc. The thread may be in the
/// middle of `malloc`, and a snapshot allocates.
static SKIP_IF_IN_LIBC: AtomicBool = AtomicBool::new(false);

/// Whether the signalled thread has answered.
static HAS_REPLIED: AtomicBool = AtomicBool::new(false);

/// What the handler is asked for.
enum Request {
    /// A snapshot of any code.
    Snapshot,
    /// A snapshot of this simulated thread. The handler rejects the request if a different one runs.
    SnapshotOf(String),
    /// Only [`RUNNING_NAME`].
    Name,
}

static REQUEST: Mutex<Request> = Mutex::new(Request::Snapshot);

/// The simulated thread that was running at the latest request.
static RUNNING_NAME: Mutex<LineBuffer> = Mutex::new(LineBuffer::EMPTY);

/// The answer, unless the handler has rejected the request.
static SNAPSHOT_REPLY: Mutex<Option<Snapshot>> = Mutex::new(None);

fn send_signal(thread: OsThread) {
    // SAFETY: the handler has the signature that `set_handler` requires. It runs on the
    // thread's own stack, because a backtrace needs more space than the signal stack has.
    unsafe { unix::set_handler(libc::SIGUSR2, handle_signal as *const (), 0) };
    thread.signal(libc::SIGUSR2);
}

/// Pauses these threads, and returns shortly after they have gone on.
pub(crate) fn pause(threads: &[OsThread]) {
    threads.iter().copied().for_each(send_signal);
    std::thread::sleep(PAUSE_PERIOD);
}

/// Returns the name of the simulated thread that a thread runs now, which costs little.
pub(crate) fn simulated_name(thread: OsThread) -> String {
    send_request(thread, true, Request::Name);
    RUNNING_NAME.lock().text().to_owned()
}

/// Takes a snapshot of a computing thread, if it runs this simulated thread now.
pub(crate) fn snapshot_of(thread: OsThread, name: &str, skip_if_in_libc: bool) -> Option<Snapshot> {
    send_request(thread, skip_if_in_libc, Request::SnapshotOf(name.to_owned()))
}

/// Takes a snapshot of a thread. `is_computing` is false if the thread is blocked in the kernel.
pub(crate) fn snapshot(thread: OsThread, is_computing: bool) -> Snapshot {
    let attempts = if is_computing { MAX_SIGNAL_ATTEMPTS } else { 0 };
    let answer = (0..attempts).find_map(|_| send_request(thread, true, Request::Snapshot));
    // A thread that never leaves the C library is not in a short call such as `malloc`.
    answer.or_else(|| send_request(thread, false, Request::Snapshot)).unwrap_or_default()
}

/// Signals a thread. Returns `None` if it rejects the request; see [`SKIP_IF_IN_LIBC`].
fn send_request(thread: OsThread, skip_if_in_libc: bool, request: Request) -> Option<Snapshot> {
    let _guard = REQUEST_LOCK.lock();
    *REQUEST.lock() = request;
    *SNAPSHOT_REPLY.lock() = None;
    SKIP_IF_IN_LIBC.store(skip_if_in_libc, Relaxed);
    HAS_REPLIED.store(false, Relaxed);
    ASKED_THREAD.store(thread.0, Relaxed);
    send_signal(thread);
    let mut start = Instant::now();
    let mut cpu_time = thread.cpu_time();
    let exists = || thread.is_waiting().is_some();
    while !HAS_REPLIED.load(Relaxed) && start.elapsed() < REPLY_TIMEOUT && exists() {
        std::thread::sleep(Duration::from_millis(1));
        // On a busy machine, the handler may need long to resolve a backtrace.
        let is_handling = ASKED_THREAD.load(Relaxed) == 0;
        if is_handling && thread.cpu_time() > cpu_time {
            start = Instant::now();
            cpu_time = thread.cpu_time();
        }
    }
    if HAS_REPLIED.load(Relaxed) { SNAPSHOT_REPLY.lock().take() } else { Some(Snapshot::default()) }
}

/// The signal handler, which runs on the signalled thread.
extern "C" fn handle_signal(_: libc::c_int, _: *mut libc::siginfo_t, context: &libc::ucontext_t) {
    if ASKED_THREAD.compare_exchange(OsThread::current().0, 0, Relaxed, Relaxed).is_err() {
        return std::thread::sleep(PAUSE);
    }
    let mut name = LineBuffer::EMPTY;
    sim::current().and_then(|sim| sim.write_current_label(&mut name));
    let wants_snapshot = match &*REQUEST.lock() {
        Request::Snapshot => true,
        Request::SnapshotOf(wanted) => {
            wanted == name.text() && sim::current().is_none_or(|sim| sim.is_on_current_stack())
        }
        Request::Name => false,
    };
    *RUNNING_NAME.lock() = name;
    if !wants_snapshot || SKIP_IF_IN_LIBC.load(Relaxed) && !os::is_in_executable(context) {
        return HAS_REPLIED.store(true, Relaxed);
    }
    let mut snapshot = Snapshot { frames: backtrace::capture_unfiltered(), ..Snapshot::default() };
    #[cfg(all(target_os = "macos", target_arch = "aarch64"))]
    snapshot.frames.insert_str(0, &os::interrupted_frame(context));
    if let Some(sim) = sim::current() {
        snapshot.description = sim.describe_current().unwrap_or_default();
        snapshot.thread = sim.label();
        snapshot.time = Duration::from_nanos(sim.try_now().unwrap_or(0));
    } else {
        snapshot.activity = Activity::current();
    }
    *SNAPSHOT_REPLY.lock() = Some(snapshot);
    HAS_REPLIED.store(true, Relaxed);
}
