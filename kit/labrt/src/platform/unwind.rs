//! Walks the calling thread's stack. std's backtraces hide their addresses.

/// Returns the return addresses of the innermost `count` calls.
#[cfg(any(windows, target_os = "macos"))]
pub(crate) fn return_addresses(count: usize) -> Vec<usize> {
    let mut addresses = Vec::with_capacity(count);
    ::backtrace::trace(|frame| {
        addresses.push(frame.ip().addr());
        addresses.len() < count
    });
    addresses
}

/// Returns the return addresses of the innermost `count` calls. This calls the unwinder that std
/// links, because the crate `backtrace` would lengthen each student's first build.
#[cfg(target_os = "linux")]
pub(crate) fn return_addresses(count: usize) -> Vec<usize> {
    use std::ffi::{c_int, c_void};

    type Visit = extern "C" fn(*mut c_void, &mut Vec<usize>) -> c_int;

    #[expect(improper_ctypes, reason = "the unwinder only passes the list on")]
    unsafe extern "C" {
        fn _Unwind_Backtrace(visit: Visit, addresses: &mut Vec<usize>) -> c_int;
        fn _Unwind_GetIP(frame: *mut c_void) -> usize;
    }

    /// Any result other than 0 ends the walk.
    extern "C" fn visit(frame: *mut c_void, addresses: &mut Vec<usize>) -> c_int {
        // SAFETY: the unwinder has passed this frame.
        addresses.push(unsafe { _Unwind_GetIP(frame) });
        c_int::from(addresses.len() == addresses.capacity())
    }

    let mut addresses = Vec::with_capacity(count);
    // SAFETY: the unwinder calls `visit` only during this call, with the same list.
    unsafe { _Unwind_Backtrace(visit, &mut addresses) };
    addresses
}
