//! Limits the grader's concurrency, and detects when the host is too busy for real-time runs.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex, RwLock};
use std::thread;
use std::time::{Duration, Instant};

/// The host counts as busy if a sleep of this length takes twice as long.
const LOAD_PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// The number of runs in real time for each core. They mostly wait.
const REAL_TIME_RUNS_PER_CORE: usize = 4;

/// The host resources that all runs and builds share.
#[derive(Debug)]
pub(super) struct Machine {
    pub(super) cores: usize,
    pub(super) real_time_permits: Semaphore,
    /// Builds and runs share this lock, unless a run must be alone.
    exclusive_lock: RwLock<()>,
    late_wakeups: Arc<AtomicU64>,
}

impl Machine {
    pub(super) fn new() -> Self {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let late_wakeups = Arc::new(AtomicU64::new(0));
        let counter = Arc::downgrade(&late_wakeups);
        thread::spawn(move || {
            while let Some(late_wakeups) = counter.upgrade() {
                let start = Instant::now();
                thread::sleep(LOAD_PROBE_INTERVAL);
                late_wakeups.fetch_add((start.elapsed() > 2 * LOAD_PROBE_INTERVAL).into(), Relaxed);
            }
        });
        Machine {
            cores,
            real_time_permits: Semaphore::new(REAL_TIME_RUNS_PER_CORE * cores),
            exclusive_lock: RwLock::new(()),
            late_wakeups,
        }
    }

    /// Runs `work` concurrently with other work. Also returns whether the host was busy meanwhile.
    pub(super) fn run_shared<T>(&self, work: impl FnOnce() -> T) -> (T, bool) {
        let _shared = self.exclusive_lock.read();
        self.watch_load(work)
    }

    /// Like [`run_shared`](Self::run_shared), but the grader does nothing else meanwhile.
    pub(super) fn run_exclusive<T>(&self, work: impl FnOnce() -> T) -> (T, bool) {
        let _own = self.exclusive_lock.write();
        self.watch_load(work)
    }

    fn watch_load<T>(&self, work: impl FnOnce() -> T) -> (T, bool) {
        let before = self.late_wakeups.load(Relaxed);
        (work(), self.late_wakeups.load(Relaxed) > before)
    }
}

/// A counting semaphore that grants permits in FIFO order.
#[derive(Debug)]
pub(super) struct Semaphore {
    /// The number of the next ticket, and the first ticket that must wait.
    tickets: Mutex<(usize, usize)>,
    permit_released: Condvar,
}

/// A permit, which is released on drop.
#[derive(Debug)]
pub(super) struct Permit<'a>(&'a Semaphore);

impl Semaphore {
    pub(super) fn new(count: usize) -> Self {
        Semaphore { tickets: Mutex::new((0, count)), permit_released: Condvar::new() }
    }

    /// Blocks until a permit is available.
    pub(super) fn acquire(&self) -> Permit<'_> {
        let mut tickets = self.tickets.lock().expect("no holder panics");
        let own = tickets.0;
        tickets.0 += 1;
        drop(self.permit_released.wait_while(tickets, |tickets| own >= tickets.1));
        Permit(self)
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        self.0.tickets.lock().expect("no holder panics").1 += 1;
        self.0.permit_released.notify_all();
    }
}
