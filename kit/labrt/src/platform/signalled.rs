//! Takes a snapshot of a thread on Unix: a signal makes the thread describe itself.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::{OsThread, Snapshot, os, unix};
use crate::real::activity::Activity;
use crate::{backtrace, sim};

/// How long a thread may take to answer.
const TIMEOUT: Duration = Duration::from_secs(10);

/// How often a computing thread is interrupted to find it outside the C library.
const INTERRUPTIONS: usize = 500;

/// Held by the thread that waits for an answer.
static REQUEST: Mutex<()> = Mutex::new(());

/// Whether the signalled thread refuses while it is in the C library. It may be in the middle
/// of `malloc`, and a snapshot allocates.
static IS_CAREFUL: AtomicBool = AtomicBool::new(false);

/// Whether the signalled thread has answered.
static HAS_ANSWERED: AtomicBool = AtomicBool::new(false);

/// The answer, unless the thread has refused.
static ANSWER: Mutex<Option<Snapshot>> = Mutex::new(None);

/// Returns what a thread does. `is_computing` is false if the thread waits in the kernel.
pub(crate) fn snapshot(thread: OsThread, is_computing: bool) -> Snapshot {
    // SAFETY: the handler has the signature that `set_handler` requires. It runs on the
    // thread's own stack, because a backtrace needs more space than the signal stack has.
    unsafe { unix::set_handler(libc::SIGUSR2, answer as *const (), 0) };
    let careful = if is_computing { INTERRUPTIONS } else { 0 };
    let answer = (0..careful).find_map(|_| request(thread, true));
    // A thread that never leaves the C library is not in a short call such as `malloc`.
    answer.or_else(|| request(thread, false)).unwrap_or_default()
}

/// Signals a thread. Returns `None` if it refuses: see [`IS_CAREFUL`].
fn request(thread: OsThread, is_careful: bool) -> Option<Snapshot> {
    let _request = REQUEST.lock();
    *ANSWER.lock() = None;
    IS_CAREFUL.store(is_careful, Relaxed);
    HAS_ANSWERED.store(false, Relaxed);
    thread.signal(libc::SIGUSR2);
    let start = Instant::now();
    let exists = || thread.is_waiting().is_some();
    while !HAS_ANSWERED.load(Relaxed) && start.elapsed() < TIMEOUT && exists() {
        std::thread::sleep(Duration::from_millis(1));
    }
    if HAS_ANSWERED.load(Relaxed) { ANSWER.lock().take() } else { Some(Snapshot::default()) }
}

/// The signal handler, which runs on the signalled thread.
extern "C" fn answer(_: libc::c_int, _: *mut libc::siginfo_t, context: &libc::ucontext_t) {
    if IS_CAREFUL.load(Relaxed) && !os::is_in_program(context) {
        return HAS_ANSWERED.store(true, Relaxed);
    }
    let mut snapshot = Snapshot { frames: backtrace::whole(), ..Snapshot::default() };
    #[cfg(all(target_os = "macos", target_arch = "aarch64"))]
    snapshot.frames.insert_str(0, &os::interrupted_frame(context));
    if let Some(sim) = sim::current() {
        snapshot.description = sim.describe_current().unwrap_or_default();
        snapshot.thread = sim.label();
        snapshot.time = Duration::from_nanos(sim.try_now().unwrap_or(0));
    } else {
        snapshot.activity = Activity::current();
    }
    *ANSWER.lock() = Some(snapshot);
    HAS_ANSWERED.store(true, Relaxed);
}
