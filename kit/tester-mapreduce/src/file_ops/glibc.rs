//! Intercepts file operations by overriding glibc functions at link time. Outside a simulated
//! process, the overrides behave like the originals.
//!
//! If a simulated process crashes inside an override, such as `write`, the call never returns.
//! Otherwise the dead process could still change files through a function that is not overridden,
//! such as `mkdir`.

use std::ffi::{CStr, OsStr, c_char, c_int, c_void};
use std::io::{Error, ErrorKind};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;

use labrt::time::Duration;
use libc::AT_FDCWD;

use super::{Written, sleep};
use crate::journal::{File, FileOp};
use crate::process::Program;

/// Makes the linker keep this module, although no Rust code calls it.
#[used]
static LINKER_ANCHOR: unsafe extern "C" fn(c_int) -> c_int = close;

fn intercepted_process() -> Option<Arc<Program>> {
    Program::current().filter(|program| program.machine.files.are_watched)
}

/// A path that a simulated process uses for its job.
struct JobPath<'a> {
    program: Arc<Program>,
    path: &'a Path,
    name: String,
}

impl JobPath<'_> {
    /// # Safety
    ///
    /// `path` is a C string that outlives the result.
    unsafe fn new(path: *const c_char) -> Option<Self> {
        let program = intercepted_process()?;
        // SAFETY: see above.
        let path = Path::new(OsStr::from_bytes(unsafe { CStr::from_ptr(path) }.to_bytes()));
        let name = program.job_relative_name(path)?;
        Some(JobPath { program, path, name })
    }

    fn file(&self) -> File {
        File { name: self.name.clone(), inode: self.path.metadata().map_or(0, |it| it.ino()) }
    }

    fn open_to_read(&self, open: impl Fn() -> c_int) -> c_int {
        self.program.fault_point(|| format!("before it read {}", self.name));
        match self.path.metadata() {
            Ok(metadata) if metadata.is_dir() => self.program.machine.journal.with(|journal| {
                let folder = (self.name.clone(), journal.steps.len());
                journal.opened_folders.insert(self.program.who, folder);
            }),
            Ok(metadata) => self.program.record_file_op(FileOp::Reads(metadata.len()), self.file()),
            Err(_) => self.program.record_file_op(FileOp::Misses, self.file()),
        }
        open()
    }

    fn open_to_write(&self, flags: c_int, open: impl Fn() -> c_int) -> c_int {
        let JobPath { program, path, name } = self;
        program.before_creating(name);
        program.fault_point(|| format!("before it opened {name}"));
        let is_new = flags & libc::O_TRUNC != 0 || !path.exists();
        let descriptor = open();
        if descriptor >= 0 {
            let written = Written { file: self.file(), writes: 0 };
            program.machine.written.with(|all| all.insert(descriptor, written));
            program.record_file_op(
                if is_new { FileOp::Creates } else { FileOp::Extends },
                self.file(),
            );
            program.after_creating(name);
        } else {
            let error = std::io::Error::last_os_error();
            tester::unstable::note_detail(|| {
                format!("{} could not open {name} for writing: {error}", program.who)
            });
            // SAFETY: the address is valid in this thread. The recorder may have changed the value.
            unsafe { *libc::__errno_location() = error.raw_os_error().unwrap_or_default() };
        }
        descriptor
    }
}

/// Stable Rust cannot define a variadic function, but on Linux `mode` is passed like a fixed argument.
#[unsafe(no_mangle)]
unsafe extern "C" fn open64(path: *const c_char, flags: c_int, mode: c_int) -> c_int {
    // SAFETY: this function has the same contract.
    let open = || unsafe { libc::openat64(AT_FDCWD, path, flags, mode) };
    // SAFETY: the caller passes a C string.
    match unsafe { JobPath::new(path) } {
        None => open(),
        Some(job_path) if flags & libc::O_ACCMODE == libc::O_RDONLY => job_path.open_to_read(open),
        Some(job_path) => job_path.open_to_write(flags, open),
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn write(descriptor: c_int, bytes: *const c_void, length: usize) -> isize {
    let program = if descriptor > libc::STDERR_FILENO { intercepted_process() } else { None };
    if let Some(program) = &program {
        program.before_writing(descriptor);
    }
    // SAFETY: with one buffer, this function has the same contract.
    let result = unsafe {
        libc::writev(descriptor, &libc::iovec { iov_base: bytes.cast_mut(), iov_len: length }, 1)
    };
    // After a failure, a stall could change `errno`.
    if let Some(program) = program.filter(|_| result >= 0) {
        program.after_writing(descriptor);
    }
    result
}

#[unsafe(no_mangle)]
unsafe extern "C" fn close(descriptor: c_int) -> c_int {
    if let Some(program) = intercepted_process() {
        program.machine.files.lock_owners.with(|all| all.remove(&descriptor));
        if let Some(written) = program.machine.written.with(|all| all.remove(&descriptor)) {
            program.record_file_op(FileOp::Closes, written.file);
        }
    }
    // SAFETY: the system call has the same contract.
    unsafe { libc::syscall(libc::SYS_close, descriptor) as c_int }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn rename(from: *const c_char, to: *const c_char) -> c_int {
    // SAFETY: the caller passes C strings.
    if let Some((old, new)) = unsafe { JobPath::new(from).zip(JobPath::new(to)) } {
        new.program.fault_point(|| format!("before it renamed {} to {}", old.name, new.name));
        if old.path.exists() {
            let file = File { name: new.name, ..old.file() };
            old.program.record_file_op(FileOp::Renames(old.name), file);
        } else {
            old.program.record_file_op(FileOp::Misses, old.file());
        }
    }
    // SAFETY: this function has the same contract.
    unsafe { libc::renameat(AT_FDCWD, from, AT_FDCWD, to) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn unlink(path: *const c_char) -> c_int {
    // SAFETY: the caller passes a C string.
    if let Some(job_path) = unsafe { JobPath::new(path) } {
        job_path.program.fault_point(|| format!("before it removed {}", job_path.name));
        if job_path.path.exists() {
            job_path.program.record_file_op(FileOp::Removes, job_path.file());
        }
    }
    // SAFETY: this function has the same contract.
    unsafe { libc::unlinkat(AT_FDCWD, path, 0) }
}

/// Lets `File::lock` wait in virtual time. In the kernel it would block the lock's holder too.
#[unsafe(no_mangle)]
extern "C" fn flock(descriptor: c_int, operation: c_int) -> c_int {
    // SAFETY: the system call touches no memory.
    let lock = |how: c_int| unsafe { libc::syscall(libc::SYS_flock, descriptor, how) as c_int };
    let Some(program) = intercepted_process() else { return lock(operation) };
    program.machine.files.lock_owners.with(|all| all.insert(descriptor, program.who));
    if program.has_ended() && !labrt::thread::panicking() {
        program.crash_here("before it locked a file");
    }
    loop {
        let result = lock(operation | libc::LOCK_NB);
        let is_taken = result != 0 && Error::last_os_error().kind() == ErrorKind::WouldBlock;
        if !is_taken || operation & libc::LOCK_NB != 0 {
            return result;
        }
        sleep(Duration::from_millis(10));
    }
}
