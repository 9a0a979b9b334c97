//! Records a job's file operations in the trace, so that `LAB_GREP` can find them.
//!
//! The code under test uses `std::fs`, so this module replaces functions of glibc at link time. They
//! only observe, and a run is the same on platforms without them.

use std::ffi::{CStr, c_char, c_int};
use std::fs;

use tester::unstable::note_detail;

use crate::harness::FOLDER_PREFIX;

// The lab does not depend on the crate `libc`. These values are the same on all Linux targets.
const AT_FDCWD: c_int = -100;
const O_ACCMODE: c_int = 3;
const O_RDONLY: c_int = 0;

unsafe extern "C" {
    fn openat64(folder: c_int, path: *const c_char, flags: c_int, ...) -> c_int;
    fn renameat(folder: c_int, from: *const c_char, target: c_int, to: *const c_char) -> c_int;
    fn unlinkat(folder: c_int, path: *const c_char, flags: c_int) -> c_int;
}

/// Returns the name and the current size of a job's file, if the run is recorded.
///
/// # Safety
///
/// `path` is a C string.
unsafe fn describe(path: *const c_char) -> Option<String> {
    // SAFETY: see above.
    let path = unsafe { CStr::from_ptr(path) }.to_str().ok()?;
    let (_, rest) = path.split_once(FOLDER_PREFIX)?;
    let (_, name) = rest.split_once('/')?;
    labrt::trace::is_recorded().then(|| match fs::metadata(path) {
        Ok(metadata) => format!("{name} ({} bytes)", metadata.len()),
        Err(_) => format!("{name} (does not exist)"),
    })
}

/// The original is variadic, but on Linux `mode` is passed like a fixed argument.
#[unsafe(no_mangle)]
unsafe extern "C" fn open64(path: *const c_char, flags: c_int, mode: c_int) -> c_int {
    // SAFETY: the caller passes a C string.
    if let Some(file) = unsafe { describe(path) } {
        let purpose = if flags & O_ACCMODE == O_RDONLY { "reading" } else { "writing" };
        note_detail(|| format!("opens {file} for {purpose}"));
    }
    // SAFETY: this function has the same contract.
    unsafe { openat64(AT_FDCWD, path, flags, mode) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn rename(from: *const c_char, to: *const c_char) -> c_int {
    // SAFETY: the caller passes C strings.
    let files = unsafe { [describe(from), describe(to)] };
    if files.iter().any(Option::is_some) {
        let [old, new] = files.map(|file| file.unwrap_or_else(|| "an outside file".to_owned()));
        note_detail(|| format!("renames {old} to {new}"));
    }
    // SAFETY: this function has the same contract.
    unsafe { renameat(AT_FDCWD, from, AT_FDCWD, to) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn unlink(path: *const c_char) -> c_int {
    // SAFETY: the caller passes a C string.
    if let Some(file) = unsafe { describe(path) } {
        note_detail(|| format!("removes {file}"));
    }
    // SAFETY: this function has the same contract.
    unsafe { unlinkat(AT_FDCWD, path, 0) }
}

#[test]
#[cfg_attr(false, ignore = "in a workspace")]
fn a_search_finds_file_operations() {
    let body = |_: &tester::Context| {
        let folder = crate::harness::job_folder();
        let [old, new] = ["file-old", "file-new"].map(|name| folder.path().join(name));
        fs::write(&old, "abc").unwrap();
        fs::rename(&old, &new).unwrap();
        assert_eq!(fs::read(&old).unwrap_err().kind(), std::io::ErrorKind::NotFound);
        fs::remove_file(&new).unwrap();
    };
    let child = tester::ChildTest::new().env("LAB_GREP", "file-");
    let Some(output) = child.run(|| tester::test("Test: a search", body)) else { return };
    output.assert_contains(&[
        "4 matches",
        "opens file-old (does not exist) for writing",
        "renames file-old (3 bytes) to file-new (does not exist)",
        "opens file-old (does not exist) for reading",
        "removes file-new (3 bytes)",
    ]);
}
