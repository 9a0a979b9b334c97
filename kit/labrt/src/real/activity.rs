//! Tracks what each thread is waiting for in real mode, for the report of a hung run.
//!
//! The data is thread-local, so it needs no lock. The watchdog interrupts a thread with a signal,
//! and the handler reads the data.

use std::cell::{Cell, RefCell};
use std::mem::DropGuard;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::thread::LocalKey;
use std::time::{Duration, Instant};

use crate::sim::{CallSite, LastAccess, OngoingCall, ThreadOperation, WaitTarget};
use crate::thread::name::ThreadName;

static NEXT_SERIAL: AtomicU32 = AtomicU32::new(0);

thread_local! {
    static THREAD_SERIAL: u32 = NEXT_SERIAL.fetch_add(1, Relaxed);

    /// The name of a pool thread's latest job.
    static JOB_NAME: RefCell<Option<ThreadName>> = const { RefCell::new(None) };

    /// The remote call that the thread is in.
    static ONGOING_CALL: Cell<Option<OngoingCall>> = const { Cell::new(None) };

    /// The lock that the thread waits for, and since when.
    static LOCK_WAIT: Cell<Option<(WaitTarget, Instant)>> = const { Cell::new(None) };
}

/// A snapshot of what a thread is doing.
#[derive(Clone, Debug, Default)]
pub(crate) struct Activity {
    /// The thread's [`serial`].
    pub(crate) serial: u32,
    /// The name and the server: `'applier' of S1`.
    pub(crate) label: String,
    /// The method whose reply the thread waits for.
    pub(crate) method: Option<String>,
    /// The lock that the thread waits for.
    pub(crate) lock: Option<LockWait>,
}

/// A wait for a lock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LockWait {
    /// The [`serial`] of the thread that took the lock last.
    pub(crate) holder: u32,
    pub(crate) taken_at: CallSite,
    pub(crate) waited: Duration,
}

impl Activity {
    /// Describes the calling thread.
    #[cfg_attr(windows, expect(dead_code, reason = "Windows has no signals"))]
    pub(crate) fn current() -> Self {
        let server = super::server().map_or_default(|server| format!(" of S{server}"));
        let lock = LOCK_WAIT.get().and_then(|(awaited, since)| {
            let (holder, taken_at) = awaited.holder()?;
            Some(LockWait { holder, taken_at, waited: since.elapsed() })
        });
        let method = ONGOING_CALL.get().map(|call| call.method().to_owned());
        Activity { serial: serial(), label: format!("'{}'{server}", name()), method, lock }
    }
}

/// Returns the number of the calling thread, which locks record as their holder.
#[inline]
pub(crate) fn serial() -> u32 {
    THREAD_SERIAL.with(|serial| *serial)
}

/// Returns the name of the calling thread, or of its job.
pub(crate) fn name() -> String {
    let job = JOB_NAME.try_with(|job| Some(job.try_borrow().ok()?.as_ref()?.as_str().to_owned()));
    let thread = || std::thread::current().name().unwrap_or("without a name").to_owned();
    job.ok().flatten().unwrap_or_else(thread)
}

/// Gives a thread of the pool the name of its next job.
pub(super) fn begin_job(name: ThreadName) {
    JOB_NAME.set(Some(name));
}

/// Runs `wait`, which waits for the reply to a call.
pub(crate) fn in_call<R>(call: OngoingCall, wait: impl FnOnce() -> R) -> R {
    with_local(&ONGOING_CALL, call, wait)
}

/// Runs `wait`, which waits for the lock with this holder.
#[cold]
pub(crate) fn waiting_for_lock<R>(holder: &LastAccess, wait: impl FnOnce() -> R) -> R {
    with_local(&LOCK_WAIT, (WaitTarget::new(holder, ThreadOperation::Lock), Instant::now()), wait)
}

/// Sets a thread-local until `wait` returns or unwinds. The value points to borrowed data, so it
/// must not outlive the call.
fn with_local<T, R>(
    key: &'static LocalKey<Cell<Option<T>>>,
    value: T,
    wait: impl FnOnce() -> R,
) -> R {
    let _restore = DropGuard::new(key.replace(Some(value)), |previous| key.set(previous));
    wait()
}
