//! Measures CPU time and handles stack overflow exceptions on Windows.

use std::sync::OnceLock;
use std::time::Duration;

use windows_sys::Win32::Foundation::{EXCEPTION_STACK_OVERFLOW, FILETIME, HANDLE};
use windows_sys::Win32::System::Diagnostics::Debug::{
    AddVectoredExceptionHandler, EXCEPTION_CONTINUE_SEARCH, EXCEPTION_POINTERS,
};
use windows_sys::Win32::System::ProcessStatus::{K32GetProcessMemoryInfo, PROCESS_MEMORY_COUNTERS};
use windows_sys::Win32::System::Threading::{
    GetCurrentProcess, GetCurrentThread, GetProcessTimes, GetThreadTimes, SetThreadDescription,
};

/// The argument of [`on_fault`].
static HANDLE_FAULT: OnceLock<fn(usize, bool)> = OnceLock::new();

pub(crate) fn thread_cpu() -> Duration {
    // SAFETY: the call only returns a constant.
    times_of_thread(unsafe { GetCurrentThread() }).into_iter().sum()
}

/// Returns the CPU time of a thread in the kernel, and outside it.
pub(super) fn times_of_thread(thread: HANDLE) -> [Duration; 2] {
    // SAFETY: the pointers are valid. For a wrong handle, the call only returns an error.
    cpu_time(|[start, end, kernel, user]| unsafe {
        GetThreadTimes(thread, start, end, kernel, user)
    })
}

pub(crate) fn process_cpu() -> Duration {
    // SAFETY: the pointers are valid.
    cpu_time(|[start, end, kernel, user]| unsafe {
        GetProcessTimes(GetCurrentProcess(), start, end, kernel, user)
    })
    .into_iter()
    .sum()
}

/// Does nothing, because the fault handler takes no backtrace here, and so cannot hang.
pub(crate) fn end_process_after(_: Duration) {}

pub(crate) fn peak_memory() -> u64 {
    let mut counters = PROCESS_MEMORY_COUNTERS::default();
    let size = size_of_val(&counters) as u32;
    // SAFETY: the buffer has this size.
    unsafe { K32GetProcessMemoryInfo(GetCurrentProcess(), &mut counters, size) };
    counters.PeakWorkingSetSize as u64
}

/// Windows counts in units of 100 ns, and updates the counts 64 times per second.
fn cpu_time(read: impl FnOnce([&mut FILETIME; 4]) -> i32) -> [Duration; 2] {
    let mut times = [FILETIME::default(); 4];
    read(times.each_mut());
    let units =
        |time: FILETIME| u64::from(time.dwHighDateTime) << 32 | u64::from(time.dwLowDateTime);
    [times[2], times[3]].map(|time| Duration::from_nanos(100 * units(time)))
}

/// Returns the size of the guard region at the bottom of a stack: some guard pages, plus the space
/// that std reserves for fault handlers.
pub(crate) fn guard_size() -> usize {
    64 * 1024
}

/// Installs `handle`, which receives the address of each stack overflow. If it returns, the
/// overflow has its usual effect. Later calls of this function do nothing.
pub(crate) fn on_fault(handle: fn(usize, bool)) {
    unsafe extern "system" fn handler(pointers: *mut EXCEPTION_POINTERS) -> i32 {
        // SAFETY: the system passes a valid record.
        let record = unsafe { &*(*pointers).ExceptionRecord };
        if record.ExceptionCode == EXCEPTION_STACK_OVERFLOW
            && let Some(handle) = HANDLE_FAULT.get()
        {
            // The handler runs on the stack that has overflowed, just below the fault. There is no
            // room for a backtrace.
            handle((&raw const record).addr(), false);
        }
        EXCEPTION_CONTINUE_SEARCH
    }
    if HANDLE_FAULT.set(handle).is_ok() {
        // SAFETY: the handler does not unwind, and the process never unloads its code.
        unsafe { AddVectoredExceptionHandler(1, Some(handler)) };
    }
}

/// Just runs `work`: on Windows, each stack reserves space for the fault handler.
pub(crate) fn with_signal_stack<R>(work: impl FnOnce() -> R) -> R {
    work()
}

/// Names the calling thread.
pub(crate) fn name_this_thread(name: &str) {
    let name: Vec<u16> = name.encode_utf16().chain([0]).collect();
    // SAFETY: the call only reads the NUL-terminated string.
    unsafe { SetThreadDescription(GetCurrentThread(), name.as_ptr()) };
}
