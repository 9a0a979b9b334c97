//! Implements the application's `Env` for a simulated worker, and injects crashes and stalls.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use labrt::sync::Mutex;
use labrt::thread;
use labrt::time::Duration;
use mrapps::{Counters, Env};

use crate::Program;

/// The maximum stall of a worker and delay of a message, in milliseconds. It exceeds the ten
/// seconds after which a coordinator reassigns a task.
pub const LONGEST: u64 = 15_000;

/// A run's fault budget. It is limited because each fault may take ten seconds to detect.
pub struct Faults(AtomicU64);

impl Faults {
    /// Allows this many faults.
    pub fn new(max: u64) -> Arc<Self> {
        Arc::new(Faults(AtomicU64::new(max)))
    }

    /// Decides whether to inject a fault now: with probability `1 / odds`, while the budget lasts.
    pub(crate) fn strike(&self, odds: u64) -> bool {
        let take = || self.0.try_update(Relaxed, Relaxed, |left| left.checked_sub(1));
        labrt::rng().chance(1, odds) && take().is_ok()
    }
}

/// The environment of a simulated worker.
pub struct SimulatedEnv {
    id: u64,
    folder: PathBuf,
    live_workers: Arc<Mutex<BTreeSet<u64>>>,
    call_count: AtomicU64,
    counters: Counters,
    faults: Arc<Faults>,
    /// Whether the worker has worked on a task since it last called the coordinator.
    has_run_task: Arc<AtomicBool>,
}

impl SimulatedEnv {
    /// Creates an environment whose worker may crash or stall at each call of `checkpoint`.
    pub fn new(
        id: u64,
        folder: &Path,
        live_workers: Arc<Mutex<BTreeSet<u64>>>,
        faults: Arc<Faults>,
    ) -> Self {
        SimulatedEnv {
            id,
            folder: folder.to_owned(),
            live_workers,
            call_count: AtomicU64::new(0),
            counters: Counters::default(),
            faults,
            has_run_task: Arc::default(),
        }
    }

    /// Returns the flag that is set when the worker works on a task.
    pub(crate) fn worked(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.has_run_task)
    }
}

/// Returns the names of the files in a folder, sorted.
pub fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).expect("the folder").flatten();
    let mut names = Vec::from_iter(entries.map(|it| it.file_name().to_string_lossy().into_owned()));
    names.sort();
    names
}

impl Env for SimulatedEnv {
    fn worker_id(&self) -> u64 {
        self.id
    }

    fn is_alive(&self, id: u64) -> bool {
        self.live_workers.lock().contains(&id)
    }

    fn write_file(&self, name: &str, data: &[u8]) {
        // The application's own file operations are not steps of the job.
        if let Some(worker) = Program::current() {
            worker.machine.journal.with(|it| it.app_files.insert(name.to_owned(), worker.who));
        }
        labrt::outside(|| fs::write(self.folder.join(name), data)).expect("there is room");
    }

    fn remove_file(&self, name: &str) {
        labrt::outside(|| fs::remove_file(self.folder.join(name))).expect("the file is ours");
    }

    fn list_dir(&self) -> Vec<String> {
        names(&self.folder)
    }

    fn now(&self) -> f64 {
        labrt::time::peek().as_secs_f64()
    }

    fn sleep(&self, duration: Duration) {
        thread::sleep(duration);
    }

    fn random_below(&self, n: u64) -> u64 {
        labrt::rng().below(n)
    }

    fn exit(&self, _status: i32) -> ! {
        // Outside a simulated process, only this thread exits, which is enough for the reference.
        let Some(worker) = Program::current() else { thread::exit() };
        worker.crash("while it ran a task");
        thread::crash()
    }

    fn next_call(&self) -> u64 {
        self.call_count.fetch_add(1, Relaxed)
    }

    fn counters(&self) -> &Counters {
        &self.counters
    }

    fn checkpoint(&self) {
        self.has_run_task.store(true, Relaxed);
        // Simulate the time that it takes to write a file.
        thread::sleep(Duration::from_micros(labrt::rng().below(2000)));
        if !self.faults.strike(20) {
            return;
        }
        if labrt::rng().chance(1, 2) {
            self.exit(1);
        }
        let stall = Duration::from_millis(labrt::rng().below(LONGEST));
        if let Some(worker) = Program::current() {
            worker.note_fault(format!("was paused in its task for {:.1} s", stall.as_secs_f64()));
        }
        thread::sleep(stall);
    }
}
