//! Inspects this process's threads on macOS, through the Mach API.

use std::ffi::{CStr, CString, c_char, c_ulong, c_void};
use std::mem::MaybeUninit;
use std::time::Duration;

#[cfg(target_arch = "aarch64")]
use mach2::{
    structs::arm_thread_state64_t as Registers, thread_status::ARM_THREAD_STATE64 as STATE_FLAVOR,
};
#[cfg(target_arch = "x86_64")]
use mach2::{
    structs::x86_thread_state64_t as Registers, thread_status::x86_THREAD_STATE64 as STATE_FLAVOR,
};
use mach2::{task::task_threads, thread_act::thread_get_state, traps::mach_task_self};

/// A thread of this process, by its Mach port.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct OsThread(pub(crate) u32);

fn duration(time: libc::time_value_t) -> Duration {
    Duration::new(time.seconds as u64, time.microseconds as u32 * 1000)
}

impl OsThread {
    pub(crate) fn current() -> Self {
        // SAFETY: the calls only return ids of the caller.
        OsThread(unsafe { libc::pthread_mach_thread_np(libc::pthread_self()) })
    }

    /// Leaks the list and the port references: only a test that hangs or fills the memory calls this.
    pub(crate) fn all() -> Vec<Self> {
        let (mut ports, mut count) = (std::ptr::null_mut(), 0);
        // SAFETY: if the call succeeds, `ports` points to `count` ports.
        unsafe {
            if task_threads(mach_task_self(), &mut ports, &mut count) != libc::KERN_SUCCESS {
                return Vec::new();
            }
            std::slice::from_raw_parts(ports, count as usize)
                .iter()
                .map(|&id| OsThread(id))
                .collect()
        }
    }

    pub(crate) fn cpu_time(self) -> Duration {
        let used = self.info().map(|info| duration(info.user_time) + duration(info.system_time));
        used.unwrap_or_default()
    }

    pub(crate) fn system_time(self) -> Duration {
        self.info().map_or_default(|info| duration(info.system_time))
    }

    /// Returns whether the thread waits in the kernel, or `None` if it has ended.
    pub(crate) fn is_waiting(self) -> Option<bool> {
        let state = self.info()?.run_state;
        Some(matches!(state, libc::TH_STATE_WAITING | libc::TH_STATE_UNINTERRUPTIBLE))
    }

    /// Whether the thread is in the system call behind `nanosleep`.
    pub(crate) fn is_in_sleep(self) -> bool {
        if self.is_waiting() != Some(true) {
            return false;
        }
        let (mut registers, mut count) = (Registers::new(), Registers::count());
        // SAFETY: both output buffers are large enough. A name from `dladdr` is NUL-terminated.
        unsafe {
            let mut symbol = MaybeUninit::<libc::Dl_info>::zeroed().assume_init();
            thread_get_state(self.0, STATE_FLAVOR, (&raw mut registers).cast(), &mut count);
            #[cfg(target_arch = "aarch64")]
            let instruction = registers.__pc;
            #[cfg(target_arch = "x86_64")]
            let instruction = registers.__rip;
            libc::dladdr(instruction as *const c_void, &mut symbol);
            !symbol.dli_sname.is_null() && CStr::from_ptr(symbol.dli_sname) == c"__semwait_signal"
        }
    }

    /// Sends a signal, which must have a handler.
    pub(super) fn signal(self, signal: libc::c_int) {
        // SAFETY: macOS looks a thread up before it uses it. If the thread has ended, the
        // calls only return errors.
        unsafe { libc::pthread_kill(libc::pthread_from_mach_thread_np(self.0), signal) };
    }

    fn info(self) -> Option<libc::thread_basic_info> {
        let mut info = MaybeUninit::<libc::thread_basic_info>::zeroed();
        let (kind, mut count) = (libc::THREAD_BASIC_INFO as u32, libc::THREAD_BASIC_INFO_COUNT);
        // SAFETY: `info` has room for `count` numbers, and zeros are valid in it.
        unsafe {
            let status = libc::thread_info(self.0, kind, info.as_mut_ptr().cast(), &mut count);
            (status == libc::KERN_SUCCESS).then(|| info.assume_init())
        }
    }
}

/// Names the calling thread.
pub(crate) fn name_this_thread(name: &str) {
    if let Ok(name) = CString::new(name) {
        // SAFETY: the call only reads the NUL-terminated string.
        unsafe { libc::pthread_setname_np(name.as_ptr()) };
    }
}

unsafe extern "C" {
    /// The linker puts this symbol at the start of the program.
    static _mh_execute_header: u8;

    fn getsegmentdata(header: *const u8, name: *const c_char, size: *mut c_ulong) -> *const u8;
}

/// Returns whether a signal has interrupted the program's own code, and not a shared library.
pub(super) fn is_in_executable(context: &libc::ucontext_t) -> bool {
    let mut size = 0;
    // SAFETY: the call only reads the program's header. The kernel passes valid registers.
    let (start, registers) = unsafe {
        let code = getsegmentdata(&raw const _mh_execute_header, c"__TEXT".as_ptr(), &mut size);
        (code.addr() as u64, &(*context.uc_mcontext).__ss)
    };
    #[cfg(target_arch = "aarch64")]
    let instruction = registers.__pc;
    #[cfg(target_arch = "x86_64")]
    let instruction = registers.__rip;
    (start..start + size).contains(&instruction)
}

/// Returns the frame that a signal has interrupted. On ARM, the signal trampoline has no unwind
/// information for it, so a backtrace in the handler continues at its caller.
#[cfg(target_arch = "aarch64")]
pub(super) fn interrupted_frame(context: &libc::ucontext_t) -> String {
    // SAFETY: the kernel passes valid registers.
    let instruction = unsafe { (*context.uc_mcontext).__ss.__pc };
    // The resolver expects a return address, and looks up the byte before it.
    super::symbols::format_frames(&[instruction + 1])
}
