//! Records a MapReduce job's file operations. With [`FileMode::FileFaults`], each operation also
//! takes virtual time, and a worker may stall or crash there.
//!
//! `glibc.rs` intercepts the operations by replacing C library functions. So `File` remains std's
//! type, and other crates' file operations are recorded too.
//!
//! Without interception, the tests still catch a worker that writes to a file's final name with
//! `fs::write`, `fs::copy` or an append. They miss one that calls `File::create_new` with that name,
//! removes a file before it writes it again, or flushes a file after the rename.

#[cfg(all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")))]
mod glibc;

use std::collections::BTreeMap;
use std::panic::catch_unwind;
use std::path::Path;

use labrt::thread;
use labrt::time::Duration;
use tester::unstable::Shared;

use crate::concurrent_attempts::{StallSchedule, StallTime};
use crate::env::LONGEST;
use crate::journal::{Actor, Event, File, FileOp, Step};
use crate::plan::FileMode;
use crate::process::{Machine, Program};

/// Whether this platform supports intercepting file operations.
pub const ARE_WATCHED: bool =
    cfg!(all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")));

/// Returns whether file operations are intercepted. `MR_INTERCEPT=0` imitates other platforms.
pub fn are_watched() -> bool {
    ARE_WATCHED && std::env::var_os("MR_INTERCEPT").is_none_or(|value| value != "0")
}

/// The file locks of a job, and the crash point or stalls that a test has selected.
#[allow(dead_code, reason = "not all platforms can watch files")]
pub(crate) struct FileState {
    are_watched: bool,
    /// A worker, and the number of crash points up to its crash. Zero means that it has crashed.
    crash_countdown: Shared<Option<(Actor, usize)>>,
    /// The descriptors that may hold a lock, and their owners.
    lock_owners: Shared<BTreeMap<i32, Actor>>,
    pub(crate) stall_schedule: Shared<StallSchedule>,
}

impl FileState {
    pub(crate) fn new() -> Self {
        FileState {
            are_watched: are_watched(),
            crash_countdown: Shared::default(),
            lock_owners: Shared::default(),
            stall_schedule: Shared::default(),
        }
    }

    /// Schedules a worker's crash at one of its next crash points, which are numbered from 1.
    pub(crate) fn crash_at(&self, worker: Actor, point: usize) {
        self.crash_countdown.with(|slot| *slot = Some((worker, point)));
    }

    pub(crate) fn has_crashed(&self) -> bool {
        matches!(self.crash_countdown.get(), Some((_, 0)))
    }
}

/// A crash of a late attempt. The first worker about to create a file for a task hangs until Reduce
/// is called. It then resumes, and crashes after creating `files` files.
#[derive(Clone, Copy)]
pub struct Trap {
    /// The number of files that it may still create.
    pub files: usize,
    /// The worker, once it hangs.
    pub worker: Option<Actor>,
}

/// A file that is open for writing.
#[derive(Clone)]
pub struct Written {
    file: File,
    writes: u64,
}

impl Machine {
    /// Records that the test reads the outputs, so that a report can show if they were incomplete.
    pub(crate) fn record_output_read(&self) {
        #[cfg(unix)]
        for number in 0..self.journal.with(|journal| journal.reduces) {
            let name = format!("mr-out-{number}");
            if let Ok(metadata) = self.folder.join(&name).metadata() {
                let file = File { name, inode: std::os::unix::fs::MetadataExt::ino(&metadata) };
                let what = Event::File(FileOp::Reads(metadata.len()), file);
                self.journal.with(|journal| journal.add(Actor::Test, what));
            }
        }
    }
}

#[allow(dead_code, reason = "not all platforms can watch files")]
impl Program {
    /// Returns the short name of a file, if it belongs to the job or is a temporary one.
    fn job_relative_name(&self, path: &Path) -> Option<String> {
        let inside = path.trim_prefix(&self.machine.folder);
        let name = inside.trim_prefix(".");
        let is_ours = name.is_relative() || path.starts_with(std::env::temp_dir());
        is_ours.then(|| name.display().to_string())
    }

    fn record_file_op(&self, verb: FileOp, file: File) {
        self.note(Event::File(verb, file));
    }

    /// Releases file locks, as the kernel does when a process exits. The descriptors stay open,
    /// because the stopped threads own them.
    pub(crate) fn release_file_locks(&self) {
        #[cfg(unix)]
        for (descriptor, owner) in self.machine.files.lock_owners.get() {
            if owner == self.who {
                // SAFETY: the call touches no memory.
                labrt::outside(|| unsafe { libc::flock(descriptor, libc::LOCK_UN) });
            }
        }
    }

    /// Lets other threads run before or after a file operation, and may inject a stall or a crash.
    /// `when` describes the point for reports. Does not return after a crash.
    fn fault_point(&self, when: impl Fn() -> String) {
        if self.machine.mode != FileMode::FileFaults || thread::panicking() {
            return;
        }
        let is_due = self.machine.files.crash_countdown.with(|slot| match slot {
            Some((worker, left @ 1..)) if *worker == self.who => {
                *left -= 1;
                *left == 0
            }
            _ => false,
        });
        if is_due || self.has_ended() {
            self.crash_here(&when());
        }
        let mut time = Duration::from_micros(labrt::rng().below(200));
        if self.who != Actor::Coordinator && self.machine.faults.strike(50) {
            if labrt::rng().chance(1, 2) {
                self.crash_here(&when());
            }
            time = Duration::from_millis(labrt::rng().below(LONGEST));
            self.note_fault(format!("was paused for {:.1} s {}", time.as_secs_f64(), when()));
        }
        sleep(time);
    }

    fn crash_here(&self, when: &str) -> ! {
        self.crash(when);
        loop {
            sleep(Duration::ZERO);
        }
    }

    fn before_creating(&self, name: &str) {
        self.stall_if_scheduled(StallTime::BeforeOpen, name);
        let has_step = |matches: &dyn Fn(&Step) -> bool| {
            self.machine.journal.with(|journal| journal.steps.iter().any(matches))
        };
        let Some(trap @ Trap { worker: None, .. }) = self.machine.trap.get() else { return };
        if has_step(&|step| step.who == self.who && step.call().is_some()) {
            self.machine.trap.with(|slot| *slot = Some(Trap { worker: Some(self.who), ..trap }));
            let when = format!("before it created {name}, until Reduce was called");
            self.note_fault(format!("was paused by the test {when}"));
            while !has_step(&|step| matches!(step.what, Event::Reduces(..))) {
                sleep(Duration::from_millis(50));
            }
        }
    }

    fn after_creating(&self, name: &str) {
        let when = || format!("after it created {name}");
        let is_last = self.machine.trap.with(|trap| match trap {
            Some(Trap { files, worker }) if *worker == Some(self.who) => {
                *files = files.saturating_sub(1);
                *files == 0
            }
            _ => false,
        });
        if is_last { self.crash_here(&when()) } else { self.fault_point(when) }
    }

    /// Records only the 1st, 2nd, 4th, 8th... write, because an unbuffered file may get thousands.
    fn before_writing(&self, descriptor: i32) {
        let written = self.machine.written.with(|all| {
            let written = all.get_mut(&descriptor)?;
            written.writes += 1;
            written.writes.is_power_of_two().then(|| written.clone())
        });
        if let Some(Written { file, writes }) = written {
            self.machine.journal.with(|journal| journal.next_write.insert(self.who, file.inode));
            if writes == 1 {
                self.stall_if_scheduled(StallTime::BeforeFirstWrite, &file.name);
            }
            self.fault_point(|| format!("while it wrote {}", file.name));
            self.machine.journal.with(|journal| journal.next_write.remove(&self.who));
            self.record_file_op(FileOp::Writes, file);
        }
    }

    fn after_writing(&self, descriptor: i32) {
        let written = &self.machine.written;
        let first = written.with(|all| all.get(&descriptor).filter(|it| it.writes == 1).cloned());
        if let Some(Written { file, .. }) = first {
            self.stall_if_scheduled(StallTime::AfterFirstWrite, &file.name);
        }
    }
}

/// Sleeps inside a C library function, which must not unwind. Never returns if the process ends.
pub(crate) fn sleep(time: Duration) {
    if catch_unwind(|| thread::sleep(time)).is_err() {
        // The run is over. This stops the thread forever, and leaks its stack and its descriptors.
        thread::shut_down();
    }
}
