//! Functions that the linker prefers to those of glibc. Outside a simulated program they do what
//! the originals do. A thread that crashes in one of them never returns from it, so the functions
//! that are not replaced need no care.

use std::ffi::{CStr, OsStr, c_char, c_int, c_void};
use std::io::{Error, ErrorKind};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;

use labrt::time::Duration;
use libc::AT_FDCWD;

use super::{Written, sleep};
use crate::journal::{File, Verb};
use crate::program::Program;

/// Makes the linker keep this module, although no Rust code calls it.
#[used]
static KEEP: unsafe extern "C" fn(c_int) -> c_int = close;

fn watched_program() -> Option<Arc<Program>> {
    Program::current().filter(|program| program.machine.files.are_watched)
}

/// A path that a simulated program uses for its job.
struct Named<'a> {
    program: Arc<Program>,
    path: &'a Path,
    name: String,
}

impl Named<'_> {
    /// # Safety
    ///
    /// `path` is a C string that outlives the result.
    unsafe fn new(path: *const c_char) -> Option<Self> {
        let program = watched_program()?;
        // SAFETY: see above.
        let path = Path::new(OsStr::from_bytes(unsafe { CStr::from_ptr(path) }.to_bytes()));
        let name = program.name_of(path)?;
        Some(Named { program, path, name })
    }

    fn file(&self) -> File {
        File { name: self.name.clone(), inode: self.path.metadata().map_or(0, |it| it.ino()) }
    }

    fn open_to_read(&self, open: impl Fn() -> c_int) -> c_int {
        self.program.pause(|| format!("before it read {}", self.name));
        match self.path.metadata() {
            Ok(facts) if facts.is_dir() => {}
            Ok(facts) => self.program.note_file(Verb::Reads(facts.len()), self.file()),
            Err(_) => self.program.note_file(Verb::Misses, self.file()),
        }
        open()
    }

    fn open_to_write(&self, flags: c_int, open: impl Fn() -> c_int) -> c_int {
        let Named { program, path, name } = self;
        program.before_creating(name);
        program.pause(|| format!("before it opened {name}"));
        let is_new = flags & libc::O_TRUNC != 0 || !path.exists();
        let descriptor = open();
        if descriptor >= 0 {
            let written = Written { file: self.file(), writes: 0 };
            program.machine.written.with(|all| all.insert(descriptor, written));
            program.note_file(if is_new { Verb::Creates } else { Verb::Extends }, self.file());
            program.after_creating(name);
        } else {
            let error = std::io::Error::last_os_error();
            tester::note_detail(|| {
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
    match unsafe { Named::new(path) } {
        None => open(),
        Some(named) if flags & libc::O_ACCMODE == libc::O_RDONLY => named.open_to_read(open),
        Some(named) => named.open_to_write(flags, open),
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn write(descriptor: c_int, bytes: *const c_void, length: usize) -> isize {
    let program = if descriptor > libc::STDERR_FILENO { watched_program() } else { None };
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
    if let Some(program) = watched_program() {
        program.machine.files.locked.with(|all| all.remove(&descriptor));
        if let Some(written) = program.machine.written.with(|all| all.remove(&descriptor)) {
            program.note_file(Verb::Closes, written.file);
        }
    }
    // SAFETY: the system call has the same contract.
    unsafe { libc::syscall(libc::SYS_close, descriptor) as c_int }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn rename(from: *const c_char, to: *const c_char) -> c_int {
    // SAFETY: the caller passes C strings.
    if let Some((old, new)) = unsafe { Named::new(from).zip(Named::new(to)) } {
        new.program.pause(|| format!("before it renamed {} to {}", old.name, new.name));
        if old.path.exists() {
            let file = File { name: new.name, ..old.file() };
            old.program.note_file(Verb::Renames(old.name), file);
        } else {
            old.program.note_file(Verb::Misses, old.file());
        }
    }
    // SAFETY: this function has the same contract.
    unsafe { libc::renameat(AT_FDCWD, from, AT_FDCWD, to) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn unlink(path: *const c_char) -> c_int {
    // SAFETY: the caller passes a C string.
    if let Some(named) = unsafe { Named::new(path) } {
        named.program.pause(|| format!("before it removed {}", named.name));
        if named.path.exists() {
            named.program.note_file(Verb::Removes, named.file());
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
    let Some(program) = watched_program() else { return lock(operation) };
    program.machine.files.locked.with(|all| all.insert(descriptor, program.who));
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
