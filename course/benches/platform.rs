//! Measures what a child process has used. This needs Linux.

use std::process::Child;
use std::time::Duration;

/// Waits for a process and returns its CPU time and its peak memory in kB. The
/// process must succeed.
#[cfg(target_os = "linux")]
pub(crate) fn reap_one(child: Child) -> (Duration, i64) {
    let id = libc::pid_t::try_from(child.id()).expect("a process id fits into a pid_t");
    let mut status = 0;
    let mut usage = std::mem::MaybeUninit::<libc::rusage>::zeroed();
    // SAFETY: both pointers have room for what the call writes, and no other code
    // waits for this child.
    let reaped = unsafe { libc::wait4(id, &raw mut status, 0, usage.as_mut_ptr()) };
    assert_eq!((reaped, status), (id, 0), "a program failed");
    // SAFETY: the call has written the usage.
    let usage = unsafe { usage.assume_init() };
    let time = |time: libc::timeval| {
        Duration::from_secs(time.tv_sec as u64) + Duration::from_micros(time.tv_usec as u64)
    };
    (time(usage.ru_utime) + time(usage.ru_stime), usage.ru_maxrss)
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn reap_one(_: Child) -> (Duration, i64) {
    panic!("this benchmark needs Linux: use WSL or a virtual machine")
}
