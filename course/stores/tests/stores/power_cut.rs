//! A library for `LD_PRELOAD` that turns a kill into a power cut.
//!
//! The system's cache survives SIGKILL. So this library keeps the writes to a journal in the
//! memory of the process until it syncs the file, and a rename until it syncs the folder. A sync
//! is slow and writes its pieces in any order, so that a kill can tear it. Files beside the
//! journal switch faults on: `sync-hangs`, `sync-fails` and `is-full`. Beside any file,
//! `sync-is-unsupported` makes its syncs fail as on a network share.

use std::ffi::{CStr, c_char, c_int, c_void};
use std::hash::{BuildHasher, RandomState};
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Duration;

unsafe extern "C" {
    fn dlsym(handle: *mut c_void, name: *const c_char) -> *mut c_void;
    fn lseek64(fd: c_int, offset: i64, whence: c_int) -> i64;
    fn pwrite64(fd: c_int, bytes: *const u8, count: usize, offset: i64) -> isize;
    fn __errno_location() -> *mut c_int;
}

/// Returns the system's function with this name and type.
macro_rules! real {
    ($name:literal: $type:ty) => {
        unsafe { std::mem::transmute::<_, $type>(dlsym(-1_isize as *mut c_void, $name.as_ptr())) }
    };
}

/// The pieces that are not synced: the file, the offset and the bytes.
static WRITES: Mutex<Vec<(c_int, i64, Vec<u8>)>> = Mutex::new(Vec::new());

/// The journal whose new name is not synced.
static RENAME: Mutex<Option<std::ffi::CString>> = Mutex::new(None);

/// Returns the path of an open file, if it is a journal.
fn journal(fd: c_int) -> Option<PathBuf> {
    let path = std::fs::read_link(format!("/proc/self/fd/{fd}")).ok()?;
    path.file_name()?.to_str()?.starts_with("journal").then_some(path)
}

fn fail(errno: c_int) -> c_int {
    unsafe { *__errno_location() = errno };
    -1
}

#[unsafe(no_mangle)]
extern "C" fn write(fd: c_int, bytes: *const u8, count: usize) -> isize {
    match journal(fd) {
        None => real!(c"write": extern "C" fn(c_int, *const u8, usize) -> isize)(fd, bytes, count),
        Some(path) if path.with_file_name("is-full").exists() => fail(28) as isize,
        Some(_) => {
            let start = unsafe { lseek64(fd, count as i64, 1) } - count as i64;
            let size = (count / 4).next_multiple_of(512).max(512);
            let pieces = unsafe { std::slice::from_raw_parts(bytes, count) }.chunks(size);
            let pieces = (start..).step_by(size).zip(pieces);
            WRITES.lock().unwrap().extend(pieces.map(|(at, piece)| (fd, at, piece.to_vec())));
            count as isize
        }
    }
}

#[unsafe(no_mangle)]
extern "C" fn rename(from: *const c_char, to: *const c_char) -> c_int {
    let name = unsafe { CStr::from_ptr(to) };
    if !name.to_bytes().ends_with(b"/journal") {
        return real!(c"rename": extern "C" fn(*const c_char, *const c_char) -> c_int)(from, to);
    }
    *RENAME.lock().unwrap() = Some(name.to_owned());
    0
}

#[unsafe(no_mangle)]
extern "C" fn fsync(fd: c_int) -> c_int {
    let file = std::fs::read_link(format!("/proc/self/fd/{fd}")).unwrap();
    if file.with_file_name("sync-is-unsupported").exists() {
        return fail(95);
    }
    let Some(path) = journal(fd) else {
        // After the rename, a node syncs the folder before any other file.
        let Some(to) = RENAME.lock().unwrap().take() else { return 0 };
        let from = [to.to_bytes(), b".new\0"].concat();
        let rename = real!(c"rename": extern "C" fn(*const u8, *const c_char) -> c_int);
        return rename(from.as_ptr(), to.as_ptr());
    };
    let has = |fault: &str| path.with_file_name(fault).exists();
    while has("sync-hangs") {
        std::thread::sleep(Duration::from_millis(10));
    }
    if has("sync-fails") {
        return fail(5);
    }
    let mut pieces: Vec<_> = WRITES.lock().unwrap().extract_if(.., |it| it.0 == fd).collect();
    let order = RandomState::new();
    pieces.sort_by_key(|(_, offset, _)| order.hash_one(offset));
    for half in pieces.chunks(pieces.len().div_ceil(2).max(1)) {
        std::thread::sleep(Duration::from_millis(1));
        for (fd, offset, bytes) in half {
            let written = unsafe { pwrite64(*fd, bytes.as_ptr(), bytes.len(), *offset) };
            assert_eq!(written, bytes.len() as isize);
        }
    }
    0
}

#[unsafe(no_mangle)]
extern "C" fn fdatasync(fd: c_int) -> c_int {
    fsync(fd)
}
