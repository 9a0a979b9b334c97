//! Shares the machine among the submissions, and notices when it is too busy for a run in real
//! time.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex, RwLock};
use std::thread;
use std::time::{Duration, Instant};

/// A thread that sleeps for this time, and wakes up as much too late, shows a busy machine.
const NAP: Duration = Duration::from_millis(10);

/// The number of runs in real time for each core. They mostly wait.
const WAITING_PER_CORE: usize = 4;

/// What all runs and builds share.
#[derive(Debug)]
pub(super) struct Machine {
    pub(super) cores: usize,
    /// The places for runs in real time.
    pub(super) waiting: Slots,
    /// Builds and runs share this lock, unless a run must be alone.
    quiet: RwLock<()>,
    /// How often a thread has woken up too late.
    stalls: Arc<AtomicU64>,
}

impl Machine {
    pub(super) fn new() -> Self {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let stalls = Arc::new(AtomicU64::new(0));
        let counter = Arc::downgrade(&stalls);
        thread::spawn(move || {
            while let Some(stalls) = counter.upgrade() {
                let start = Instant::now();
                thread::sleep(NAP);
                stalls.fetch_add((start.elapsed() > 2 * NAP).into(), Relaxed);
            }
        });
        Machine {
            cores,
            waiting: Slots::new(WAITING_PER_CORE * cores),
            quiet: RwLock::new(()),
            stalls,
        }
    }

    /// Does some work beside other work. Also returns whether the machine was too busy meanwhile.
    pub(super) fn beside<T>(&self, work: impl FnOnce() -> T) -> (T, bool) {
        let _shared = self.quiet.read();
        let before = self.stalls.load(Relaxed);
        (work(), self.stalls.load(Relaxed) > before)
    }

    /// Does some work while the grader does nothing else.
    pub(super) fn alone<T>(&self, work: impl FnOnce() -> T) -> T {
        let _own = self.quiet.write();
        work()
    }
}

/// A number of places. They go to the threads in the order in which these have asked.
#[derive(Debug)]
pub(super) struct Slots {
    /// The number of the next ticket, and the first ticket that must wait.
    tickets: Mutex<(usize, usize)>,
    freed: Condvar,
}

/// A place, until it is dropped.
#[derive(Debug)]
pub(super) struct Slot<'a>(&'a Slots);

impl Slots {
    pub(super) fn new(count: usize) -> Self {
        Slots { tickets: Mutex::new((0, count)), freed: Condvar::new() }
    }

    /// Waits for a place.
    pub(super) fn take(&self) -> Slot<'_> {
        let mut tickets = self.tickets.lock().expect("no holder panics");
        let own = tickets.0;
        tickets.0 += 1;
        drop(self.freed.wait_while(tickets, |tickets| own >= tickets.1));
        Slot(self)
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        self.0.tickets.lock().expect("no holder panics").1 += 1;
        self.0.freed.notify_all();
    }
}
