//! Records the file operations of a job. With [`Mode::FileFaults`], each also takes a moment, and a
//! worker may stall or crash there.
//!
//! `glibc.rs` brings the calls of the programs here. It replaces functions of the C library, so
//! `File` stays std's type, and the files of other crates are seen too.

#[cfg(all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")))]
mod glibc;

use std::collections::BTreeMap;
use std::panic::catch_unwind;
use std::path::Path;

use labrt::thread;
use labrt::time::Duration;
use tester::programs::Shared;

use crate::env::LONGEST;
use crate::journal::{File, Step, Verb, What, Who};
use crate::overlap::{Point, Schedule};
use crate::plan::Mode;
use crate::program::{Machine, Program};

/// Whether the tests can watch files on this platform.
pub const ARE_WATCHED: bool =
    cfg!(all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")));

/// Returns whether file operations are intercepted. `MR_INTERCEPT=0` imitates other platforms.
pub fn are_watched() -> bool {
    ARE_WATCHED && std::env::var_os("MR_INTERCEPT").is_none_or(|value| value != "0")
}

/// The file locks of a job, and the crash point or stalls that a test has selected.
#[allow(dead_code, reason = "not all platforms can watch files")]
pub(crate) struct Files {
    are_watched: bool,
    /// A worker, and the number of crash points up to its crash. Zero means that it has crashed.
    countdown: Shared<Option<(Who, usize)>>,
    /// The descriptors that may hold a lock, and their owners.
    locked: Shared<BTreeMap<i32, Who>>,
    pub(crate) schedule: Shared<Schedule>,
}

impl Files {
    pub(crate) fn new() -> Self {
        Files {
            are_watched: are_watched(),
            countdown: Shared::default(),
            locked: Shared::default(),
            schedule: Shared::default(),
        }
    }

    /// Lets a worker crash at one of its next crash points, which are numbered from 1.
    pub(crate) fn crash_at(&self, worker: Who, point: usize) {
        self.countdown.with(|countdown| *countdown = Some((worker, point)));
    }

    /// Returns whether the worker has reached that point.
    pub(crate) fn has_crashed(&self) -> bool {
        matches!(self.countdown.get(), Some((_, 0)))
    }
}

/// Makes an attempt late: the first worker that would create a file for a task hangs until Reduce
/// is called. Then it goes on, and crashes when it has created a number of files.
#[derive(Clone, Copy)]
pub struct Trap {
    /// The number of files that it may still create.
    pub files: usize,
    /// The worker, once it hangs.
    pub worker: Option<Who>,
}

/// A file that is open for writing.
#[derive(Clone)]
pub struct Written {
    file: File,
    writes: u64,
}

impl Machine {
    /// Notes that the test reads the outputs, so that a report can tell whether they were complete.
    pub(crate) fn note_reading(&self) {
        #[cfg(unix)]
        for number in 0..self.journal.with(|journal| journal.reduces) {
            let name = format!("mr-out-{number}");
            if let Ok(facts) = self.folder.join(&name).metadata() {
                let file = File { name, inode: std::os::unix::fs::MetadataExt::ino(&facts) };
                let what = What::File(Verb::Reads(facts.len()), file);
                self.journal.with(|journal| journal.add(Who::Test, what));
            }
        }
    }
}

#[allow(dead_code, reason = "not all platforms can watch files")]
impl Program {
    /// Returns the short name of a file, if it belongs to the job or is a temporary one.
    fn name_of(&self, path: &Path) -> Option<String> {
        let inside = path.strip_prefix(&self.machine.folder).unwrap_or(path);
        let name = inside.strip_prefix(".").unwrap_or(inside);
        let is_ours = name.is_relative()
            || self.machine.mode != Mode::SharedProcess && path.starts_with(std::env::temp_dir());
        is_ours.then(|| name.display().to_string())
    }

    fn note_file(&self, verb: Verb, file: File) {
        self.note(What::File(verb, file));
    }

    /// Does what the kernel does when a process ends. The descriptors stay open, because the
    /// stopped threads own them.
    pub(crate) fn release_file_locks(&self) {
        #[cfg(unix)]
        for (descriptor, owner) in self.machine.files.locked.get() {
            if owner == self.who {
                // SAFETY: the call touches no memory.
                labrt::outside(|| unsafe { libc::flock(descriptor, libc::LOCK_UN) });
            }
        }
    }

    /// A crash point: lets other threads run before or after an operation. `when` says where that
    /// is. Does not return if the program crashes.
    fn pause(&self, when: impl Fn() -> String) {
        if self.machine.mode != Mode::FileFaults || thread::panicking() {
            return;
        }
        let is_due = self.machine.files.countdown.with(|countdown| match countdown {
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
        if self.who != Who::Coordinator && self.machine.faults.strike(50) {
            if labrt::rng().chance(1, 2) {
                self.crash_here(&when());
            }
            time = Duration::from_millis(labrt::rng().below(LONGEST));
            self.note_fault(format!("stalled for {:.1} s {}", time.as_secs_f64(), when()));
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
        self.stall_if_scheduled(Point::BeforeOpen, name);
        let has_step = |fits: &dyn Fn(&Step) -> bool| {
            self.machine.journal.with(|journal| journal.steps.iter().any(fits))
        };
        let Some(trap @ Trap { worker: None, .. }) = self.machine.trap.get() else { return };
        if has_step(&|step| step.who == self.who && step.call().is_some()) {
            self.machine.trap.with(|slot| *slot = Some(Trap { worker: Some(self.who), ..trap }));
            self.note_fault(format!("hung before it created {name}, until Reduce was called"));
            while !has_step(&|step| matches!(step.what, What::Reduces(..))) {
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
        if is_last { self.crash_here(&when()) } else { self.pause(when) }
    }

    /// Makes a step of the first, second, fourth, eighth... write to a file. Without a buffer,
    /// a file may get thousands.
    fn before_writing(&self, descriptor: i32) {
        let written = self.machine.written.with(|all| {
            let written = all.get_mut(&descriptor)?;
            written.writes += 1;
            written.writes.is_power_of_two().then(|| written.clone())
        });
        if let Some(Written { file, writes }) = written {
            self.machine.journal.with(|journal| journal.writing.insert(self.who, file.inode));
            if writes == 1 {
                self.stall_if_scheduled(Point::BeforeFirstWrite, &file.name);
            }
            self.pause(|| format!("while it wrote {}", file.name));
            self.machine.journal.with(|journal| journal.writing.remove(&self.who));
            self.note_file(Verb::Writes, file);
        }
    }

    fn after_writing(&self, descriptor: i32) {
        let written = &self.machine.written;
        let first = written.with(|all| all.get(&descriptor).filter(|it| it.writes == 1).cloned());
        if let Some(Written { file, .. }) = first {
            self.stall_if_scheduled(Point::AfterFirstWrite, &file.name);
        }
    }
}

/// Sleeps inside a function of the C library, through which nothing may unwind. Does not return if
/// the program has ended by then.
pub(crate) fn sleep(time: Duration) {
    if catch_unwind(|| thread::sleep(time)).is_err() {
        // The run is over. This stops the thread forever, and leaks its stack and its descriptors.
        thread::shut_down();
    }
}
