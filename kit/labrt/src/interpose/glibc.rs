//! Overrides glibc's `clock_gettime`, `getrandom` and `syscall` at link time. Outside a simulation,
//! and inside the scheduler, the overrides call the originals.

use std::ffi::{CStr, c_int, c_long, c_uint, c_void};
use std::mem::transmute;
use std::sync::atomic::{AtomicPtr, Ordering::Relaxed};
use std::time::Duration;

use libc::{clockid_t, timespec};

use super::{LAST_CLOCK_READING, MAY_ACCESS_SIM};
use crate::sim::{self, Sim};
use crate::time::START_DATE;

fn accessible_sim() -> Option<&'static Sim> {
    if MAY_ACCESS_SIM.get() {
        sim::current().filter(|sim| !sim.is_scheduler_borrowed())
    } else {
        None
    }
}

fn virtual_time() -> Option<Duration> {
    let Some(sim) = accessible_sim() else { return crate::time::read_frozen_clock() };
    // Locks and allocators read the clock nondeterministically, so do not count this as a reading.
    sim.read_clock(false);
    Some(Duration::from_nanos(sim.last_unique_nanos()))
}

/// Returns `None` if the caller should get the host's value of this clock.
fn read_virtual_clock(clock: clockid_t) -> Option<Duration> {
    let start = match clock {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => START_DATE,
        // parking_lot keeps instants in a global table. One in the machine's future would make the
        // locks of real threads unfair, so these clocks start at zero.
        libc::CLOCK_MONOTONIC
        | libc::CLOCK_MONOTONIC_COARSE
        | libc::CLOCK_MONOTONIC_RAW
        | libc::CLOCK_BOOTTIME => Duration::ZERO,
        _ => return None,
    };
    let time = virtual_time()?;
    LAST_CLOCK_READING.set(Some(time));
    Some(start + time)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, to: *mut timespec) -> c_int {
    type Original = unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int;
    static ORIGINAL: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
    if let Some(time) = read_virtual_clock(clock) {
        // SAFETY: the caller has room for the result.
        unsafe { to.write(to_timespec(time)) };
        return 0;
    }
    // SAFETY: this is glibc's function of the same name and signature.
    unsafe {
        transmute::<*mut c_void, Original>(dlsym_next(c"clock_gettime", &ORIGINAL))(clock, to)
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(to: *mut u8, length: usize, flags: c_uint) -> isize {
    // SAFETY: the system call has the same contract.
    unsafe { syscall(libc::SYS_getrandom, to as usize, length, flags as usize, 0, 0, 0) as isize }
}

/// rand 0.8 takes its seed through this function. Stable Rust cannot define a variadic one, but
/// on Linux such arguments are passed like fixed ones.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: usize,
    b: usize,
    c: usize,
    d: usize,
    e: usize,
    f: usize,
) -> c_long {
    type Original = unsafe extern "C" fn(c_long, ...) -> c_long;
    static ORIGINAL: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
    if number == libc::SYS_getrandom
        && let Some(sim) = accessible_sim()
    {
        for index in 0..b {
            let byte = sim.with_streams(|streams| streams.getrandom.next_u64()) as u8;
            // SAFETY: the caller has room for `b` bytes at `a`.
            unsafe { (a as *mut u8).add(index).write(byte) };
        }
        return b as c_long;
    }
    let is_timed = number == libc::SYS_futex
        && b as c_int & !libc::FUTEX_PRIVATE_FLAG == libc::FUTEX_WAIT_BITSET
        && d != 0;
    // SAFETY: for this operation, `d` points to the deadline.
    let deadline = if is_timed { to_host_time(unsafe { *(d as *const timespec) }) } else { None };
    let d = deadline.as_ref().map_or(d, |deadline| std::ptr::from_ref(deadline) as usize);
    // SAFETY: this is glibc's function of the same name and signature.
    unsafe {
        transmute::<*mut c_void, Original>(dlsym_next(c"syscall", &ORIGINAL))(
            number, a, b, c, d, e, f,
        )
    }
}

/// Converts a deadline from virtual time to host time. std's timed waits pass an absolute deadline
/// to the kernel, and would otherwise expire immediately.
fn to_host_time(deadline: timespec) -> Option<timespec> {
    let remaining =
        to_duration(deadline).saturating_sub(Duration::from_nanos(accessible_sim()?.now()));
    let mut now = to_timespec(Duration::ZERO);
    // SAFETY: the pointer points to our own timespec.
    super::outside(|| unsafe { clock_gettime(libc::CLOCK_MONOTONIC, &mut now) });
    Some(to_timespec(to_duration(now).saturating_add(remaining)))
}

fn to_duration(time: timespec) -> Duration {
    Duration::new(time.tv_sec.max(0).cast_unsigned(), time.tv_nsec as u32)
}

fn to_timespec(time: Duration) -> timespec {
    let tv_sec = time.as_secs().try_into().unwrap_or(i64::MAX);
    timespec { tv_sec, tv_nsec: time.subsec_nanos().into() }
}

/// Returns the address of glibc's function. A `OnceLock` cannot cache it, as it calls `syscall`.
fn dlsym_next(name: &CStr, cache: &AtomicPtr<c_void>) -> *mut c_void {
    if cache.load(Relaxed).is_null() {
        // SAFETY: dlsym only reads the name.
        cache.store(unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) }, Relaxed);
    }
    cache.load(Relaxed)
}
