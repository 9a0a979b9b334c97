//! Measures CPU time and handles stack overflow signals on Linux and macOS.

use std::mem::DropGuard;
use std::mem::MaybeUninit;
use std::sync::OnceLock;
use std::time::Duration;

/// Linux reports an access to a guard page as SIGSEGV, macOS as SIGBUS.
const FAULT_SIGNALS: [libc::c_int; 2] = [libc::SIGSEGV, libc::SIGBUS];

/// The size of the fault handler's stack. std's may be only 8 KiB, and the registers that the
/// kernel saves take up to half of that. An unoptimised handler needs more than the remainder.
const SIGNAL_STACK_SIZE: usize = 96 * 1024;

/// The argument of [`on_fault`], and the handlers of [`FAULT_SIGNALS`] that it has replaced.
static HANDLERS: OnceLock<Handlers> = OnceLock::new();

type Handlers = (fn(usize, bool), [libc::sigaction; 2]);

pub(crate) fn thread_cpu() -> Duration {
    cpu_clock(libc::CLOCK_THREAD_CPUTIME_ID)
}

pub(crate) fn process_cpu() -> Duration {
    cpu_clock(libc::CLOCK_PROCESS_CPUTIME_ID)
}

/// Returns the most bytes that the process has had in memory.
pub(crate) fn peak_memory() -> u64 {
    // SAFETY: zeros are a valid rusage, and the pointer points to our own.
    let usage = unsafe {
        let mut usage: libc::rusage = MaybeUninit::zeroed().assume_init();
        libc::getrusage(libc::RUSAGE_SELF, &mut usage);
        usage
    };
    usage.ru_maxrss as u64 * if cfg!(target_os = "macos") { 1 } else { 1024 }
}

/// Ends the process after this time, even if all of its threads hang.
pub(crate) fn end_process_after(time: Duration) {
    // SAFETY: the call uses no pointer.
    unsafe { libc::alarm(time.as_secs() as u32) };
}

fn cpu_clock(clock: libc::clockid_t) -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the pointer points to our own timespec.
    let status = unsafe { libc::clock_gettime(clock, &mut time) };
    assert_eq!(status, 0, "every unix has CPU clocks");
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// Returns the size of the guard region at the bottom of a stack.
pub(crate) fn guard_size() -> usize {
    // SAFETY: sysconf only reads a constant of the system.
    let size = unsafe { libc::sysconf(libc::_SC_PAGESIZE) };
    usize::try_from(size).expect("the size of a page is positive")
}

/// Installs `handle`, which receives the address of each memory fault, and whether it may allocate.
/// If it returns, the fault has its usual effect. Later calls of this function do nothing.
pub(crate) fn on_fault(handle: fn(usize, bool)) {
    extern "C" fn handler(signal: libc::c_int, info: &libc::siginfo_t, context: &libc::ucontext_t) {
        let Some((handle, previous)) = HANDLERS.get() else { return };
        // SAFETY: these signals have an address.
        handle(unsafe { info.si_addr() }.addr(), super::os::is_in_executable(context));
        // The fault happens again after the return, and the previous handler gets it.
        let previous = &previous[usize::from(signal == FAULT_SIGNALS[1])];
        // SAFETY: this was the handler of the signal before.
        unsafe { libc::sigaction(signal, previous, std::ptr::null_mut()) };
    }
    // SAFETY: the handler has the required signature.
    let set = |signal| unsafe { set_handler(signal, handler as *const (), libc::SA_ONSTACK) };
    HANDLERS.get_or_init(|| (handle, FAULT_SIGNALS.map(set)));
}

/// Sets the handler of a signal, and returns the previous one.
///
/// # Safety
///
/// `handler` must be a C function with the three arguments of `SA_SIGINFO`.
pub(super) unsafe fn set_handler(
    signal: libc::c_int,
    handler: *const (),
    flags: libc::c_int,
) -> libc::sigaction {
    // SAFETY: a sigaction of zeros is valid.
    unsafe {
        let mut action: libc::sigaction = MaybeUninit::zeroed().assume_init();
        let mut previous = action;
        action.sa_flags = libc::SA_SIGINFO | flags;
        action.sa_sigaction = handler.addr();
        libc::sigaction(signal, &action, &mut previous);
        previous
    }
}

/// Runs `work` with a signal stack that is large enough for the fault handler.
pub(crate) fn with_signal_stack<R>(work: impl FnOnce() -> R) -> R {
    let mut memory = Box::<[u8]>::new_uninit_slice(SIGNAL_STACK_SIZE);
    let stack =
        libc::stack_t { ss_sp: memory.as_mut_ptr().cast(), ss_flags: 0, ss_size: memory.len() };
    let mut previous = libc::stack_t { ss_flags: libc::SS_DISABLE, ..stack };
    // SAFETY: `_restore` is dropped before `memory`.
    unsafe { libc::sigaltstack(&stack, &mut previous) };
    // macOS checks the size even of a stack that is switched off.
    previous.ss_size = previous.ss_size.max(libc::MINSIGSTKSZ);
    let _restore = DropGuard::new(previous, |previous| {
        // SAFETY: this was the thread's signal stack, and std frees it only when the thread ends.
        unsafe { libc::sigaltstack(&previous, std::ptr::null_mut()) };
    });
    work()
}
