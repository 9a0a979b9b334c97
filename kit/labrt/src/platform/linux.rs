//! Inspects this process's threads on Linux, through `/proc`.

use std::ffi::CString;
use std::time::Duration;

/// A thread of this process, identified by its kernel thread id.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct OsThread(pub(crate) u32);

impl OsThread {
    pub(crate) fn current() -> Self {
        thread_local! {
            // SAFETY: the call only returns the caller's own id.
            static ID: u32 = unsafe { libc::gettid() }.cast_unsigned();
        }
        OsThread(ID.with(|id| *id))
    }

    pub(crate) fn all() -> Vec<Self> {
        let tasks = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
        tasks.filter_map(|task| task.file_name().to_str()?.parse().ok()).map(OsThread).collect()
    }

    pub(crate) fn cpu_time(self) -> Duration {
        Duration::from_nanos(self.read_proc_number("schedstat").unwrap_or(0))
    }

    pub(crate) fn system_time(self) -> Duration {
        // The unit is 10 ms on all common processors.
        Duration::from_millis(10) * self.read_stat_field(12).unwrap_or(0)
    }

    /// Returns whether the thread waits in the kernel, or `None` if it has ended.
    pub(crate) fn is_waiting(self) -> Option<bool> {
        Some(matches!(self.read_stat_field(0)?, 'S' | 'D'))
    }

    /// Reads a field that follows the thread's name. The name is in parentheses and may itself
    /// contain parentheses, so this searches for the last one.
    fn read_stat_field<T: std::str::FromStr>(self, index: usize) -> Option<T> {
        self.read_proc_file("stat")?.rsplit(')').next()?.split_whitespace().nth(index)?.parse().ok()
    }

    /// Whether the thread is in a system call that only sleeps.
    pub(crate) fn is_in_sleep(self) -> bool {
        let sleeps = [libc::SYS_nanosleep, libc::SYS_clock_nanosleep];
        self.read_proc_number("syscall").is_some_and(|call| sleeps.contains(&call))
    }

    /// Sends a signal, which must have a handler.
    pub(super) fn signal(self, signal: libc::c_int) {
        // SAFETY: if the thread has ended, the call only returns an error.
        unsafe { libc::syscall(libc::SYS_tgkill, libc::getpid(), self.0, signal) };
    }

    fn read_proc_file(self, file: &str) -> Option<String> {
        std::fs::read_to_string(format!("/proc/self/task/{}/{file}", self.0)).ok()
    }

    fn read_proc_number<T: std::str::FromStr>(self, file: &str) -> Option<T> {
        self.read_proc_file(file)?.split(' ').next()?.parse().ok()
    }
}

/// Names the calling thread. The kernel keeps the first 15 bytes.
pub(crate) fn name_this_thread(name: &str) {
    if let Ok(name) = CString::new(name) {
        // SAFETY: prctl only reads the NUL-terminated string.
        unsafe { libc::prctl(libc::PR_SET_NAME, name.as_ptr()) };
    }
}

unsafe extern "C" {
    // The linker puts these symbols around the machine code of the program.
    static __executable_start: u8;
    static etext: u8;
}

/// Returns whether a signal has interrupted the program's own code, and not a shared library.
pub(super) fn is_in_executable(context: &libc::ucontext_t) -> bool {
    let program = (&raw const __executable_start).addr()..(&raw const etext).addr();
    instruction_pointer(context).is_none_or(|address| program.contains(&address))
}

/// Returns the address of the interrupted instruction, if it is known for this processor.
#[allow(unreachable_code, unused_variables, reason = "each processor uses one line")]
fn instruction_pointer(context: &libc::ucontext_t) -> Option<usize> {
    #[cfg(target_arch = "x86_64")]
    return Some(context.uc_mcontext.gregs[libc::REG_RIP as usize] as usize);
    #[cfg(target_arch = "aarch64")]
    return Some(context.uc_mcontext.pc as usize);
    None
}
