//! Inspects this process's threads on Windows.
//!
//! Windows has no signal that would make a blocked thread describe itself. So the watchdog
//! suspends the thread, and reads its registers and its stack. Meanwhile it must not
//! allocate, because the thread may hold the allocator's lock.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ffi::CStr;
use std::os::windows::io::{AsRawHandle, HandleOrInvalid, HandleOrNull, OwnedHandle};
use std::ptr::null_mut;
use std::time::Duration;

use parking_lot::Mutex;
use windows_sys::Win32::System::Diagnostics::Debug::{
    CONTEXT, CONTEXT_FULL_AMD64, GetThreadContext, RtlLookupFunctionEntry, RtlPcToFileHeader,
    RtlVirtualUnwind,
};
use windows_sys::Win32::System::Diagnostics::ToolHelp::{
    CreateToolhelp32Snapshot, TH32CS_SNAPTHREAD, THREADENTRY32, Thread32First, Thread32Next,
};
use windows_sys::Win32::System::LibraryLoader::{GetModuleHandleA, GetProcAddress};
use windows_sys::Win32::System::Threading::{
    GetCurrentThreadId, OpenThread, ResumeThread, SuspendThread, THREAD_ALL_ACCESS,
};

use super::{Snapshot, windows};
use crate::overflow::report::LineBuffer;
use crate::real::activity::Activity;
use crate::sim::{self, Sim};

/// The library through which a thread enters the kernel.
const NTDLL: &CStr = c"ntdll.dll";

/// The system calls behind std's `sleep`. Its locks and channels use a different one.
const SLEEP_SYSCALLS: [&CStr; 3] =
    [c"NtDelayExecution", c"NtWaitForSingleObject", c"NtWaitForMultipleObjects"];

/// The size of a system call stub, in bytes.
const SYSCALL_STUB_SIZE: usize = 32;

const MAX_FRAMES: usize = 128;

/// For each thread that has run a simulation, the address of its [`sim::CURRENT`].
static SIMULATIONS: Mutex<BTreeMap<u32, usize>> = Mutex::new(BTreeMap::new());

/// A thread of this process, by its id.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct OsThread(pub(crate) u32);

/// The entry of a thread in [`SIMULATIONS`].
struct Registration(u32);

impl Drop for Registration {
    fn drop(&mut self) {
        SIMULATIONS.lock().remove(&self.0);
    }
}

impl OsThread {
    pub(crate) fn current() -> Self {
        thread_local! {
            static REGISTRATION: Registration = {
                // SAFETY: the call only returns the caller's own id.
                let id = unsafe { GetCurrentThreadId() };
                let current = sim::CURRENT.with(|current| current.as_ptr().expose_provenance());
                SIMULATIONS.lock().insert(id, current);
                Registration(id)
            };
        }
        OsThread(REGISTRATION.with(|entry| entry.0))
    }

    pub(crate) fn all() -> Vec<Self> {
        let mut threads = Vec::new();
        let size = size_of::<THREADENTRY32>() as u32;
        let mut entry = THREADENTRY32 { dwSize: size, ..THREADENTRY32::default() };
        // SAFETY: the handle is new, and `entry` has room for what the calls write.
        unsafe {
            let list = CreateToolhelp32Snapshot(TH32CS_SNAPTHREAD, 0);
            let list = OwnedHandle::try_from(HandleOrInvalid::from_raw_handle(list));
            let Ok(list) = list else { return threads };
            let mut found = Thread32First(list.as_raw_handle(), &mut entry);
            while found != 0 {
                if entry.th32OwnerProcessID == std::process::id() {
                    threads.push(OsThread(entry.th32ThreadID));
                }
                found = Thread32Next(list.as_raw_handle(), &mut entry);
            }
        }
        threads
    }

    pub(crate) fn cpu_time(self) -> Duration {
        self.times().into_iter().sum()
    }

    pub(crate) fn system_time(self) -> Duration {
        self.times()[0]
    }

    fn times(self) -> [Duration; 2] {
        self.open().map_or_default(|it| windows::times_of_thread(it.as_raw_handle()))
    }

    /// Returns whether the thread is in a system call, or `None` if it has exited.
    pub(crate) fn is_waiting(self) -> Option<bool> {
        let instruction = self.while_suspended(|registers| registers.Rip)?;
        // SAFETY: the calls only look up addresses.
        Some(unsafe {
            RtlPcToFileHeader(instruction as *const _, &mut null_mut())
                == GetModuleHandleA(NTDLL.as_ptr().cast())
        })
    }

    /// Whether the thread is in a system call that only sleeps.
    pub(crate) fn is_in_sleep(self) -> bool {
        let instruction = self.while_suspended(|registers| registers.Rip as usize).unwrap_or(0);
        // SAFETY: the calls only look up addresses, and the names are NUL-terminated.
        let address = |name: &&CStr| unsafe {
            GetProcAddress(GetModuleHandleA(NTDLL.as_ptr().cast()), name.as_ptr().cast())
        };
        let mut calls = SLEEP_SYSCALLS.iter().filter_map(address).map(|call| call as usize);
        calls.any(|call| (call..call + SYSCALL_STUB_SIZE).contains(&instruction))
    }

    fn open(self) -> Option<OwnedHandle> {
        // SAFETY: the handle is new.
        let thread =
            unsafe { HandleOrNull::from_raw_handle(OpenThread(THREAD_ALL_ACCESS, 0, self.0)) };
        thread.try_into().ok()
    }

    /// Calls `inspect` with the registers of the thread, which must not be the caller.
    fn while_suspended<R>(self, inspect: impl FnOnce(&mut CONTEXT) -> R) -> Option<R> {
        #[repr(C, align(16))]
        struct AlignedContext(CONTEXT);

        // Two threads must not suspend each other.
        static SUSPEND_LOCK: Mutex<()> = Mutex::new(());
        let (_guard, thread) = (SUSPEND_LOCK.lock(), self.open()?);
        let mut registers =
            AlignedContext(CONTEXT { ContextFlags: CONTEXT_FULL_AMD64, ..CONTEXT::default() });
        // SAFETY: the handle is valid, and `registers` has room for what the call writes.
        unsafe {
            SuspendThread(thread.as_raw_handle());
            let is_known = GetThreadContext(thread.as_raw_handle(), &mut registers.0) != 0;
            let result = is_known.then(|| inspect(&mut registers.0));
            ResumeThread(thread.as_raw_handle());
            result
        }
    }
}

/// Only waits. Without signals, the threads go on at full speed.
pub(crate) fn pause(_threads: &[OsThread]) {
    std::thread::sleep(Duration::from_millis(50));
}

pub(crate) fn simulated_name(thread: OsThread) -> String {
    snapshot(thread, true).thread
}

pub(crate) fn snapshot_of(thread: OsThread, name: &str, _: bool) -> Option<Snapshot> {
    Some(snapshot(thread, true)).filter(|snapshot| snapshot.thread == name)
}

/// Takes a snapshot of a thread. Its [`Activity`] is thread-local, so only the id is filled in.
pub(crate) fn snapshot(thread: OsThread, _is_computing: bool) -> Snapshot {
    let mut calls = Vec::with_capacity(MAX_FRAMES);
    let mut label = LineBuffer::EMPTY;
    // The lock keeps the thread from ending.
    let simulations = SIMULATIONS.lock();
    let simulated = thread.while_suspended(|registers| {
        walk_stack(registers, &mut calls);
        let current = std::ptr::with_exposed_provenance::<Cell<*const Sim>>;
        // SAFETY: the thread is alive and suspended, so this is what `sim::current` would
        // return in a signal handler.
        let sim = unsafe { (*current(*simulations.get(&thread.0)?)).get().as_ref() }?;
        Some((sim.write_current_label(&mut label)?, sim.try_now()?))
    });
    drop(simulations);
    let activity = Activity { label: format!("thread {}", thread.0), ..Activity::default() };
    let mut snapshot =
        Snapshot { frames: super::symbols::format_frames(&calls), activity, ..Snapshot::default() };
    if let Some((site, nanos)) = simulated.flatten() {
        snapshot.description = format!("{} spawned at {site}", label.text());
        snapshot.thread = label.text().to_owned();
        snapshot.time = Duration::from_nanos(nanos);
    }
    snapshot
}

/// Adds the return addresses of a suspended thread to `calls`, until it is full.
fn walk_stack(registers: &mut CONTEXT, calls: &mut Vec<u64>) {
    // The innermost address is not a return address, so it does not point past its instruction.
    calls.push(registers.Rip + 1);
    while calls.len() < calls.capacity() {
        let (instruction, mut image) = (registers.Rip, 0);
        // SAFETY: the registers are those of a stack that does not change.
        unsafe {
            let function = RtlLookupFunctionEntry(instruction, &mut image, null_mut());
            if !function.is_null() {
                let (data, frame) = (&mut null_mut(), &mut 0);
                RtlVirtualUnwind(
                    0,
                    image,
                    instruction,
                    function,
                    registers,
                    data,
                    frame,
                    null_mut(),
                );
            } else if calls.len() == 1 {
                // A function without unwind information is a leaf that has pushed nothing.
                registers.Rip = *(registers.Rsp as *const u64);
                registers.Rsp += 8;
            }
        }
        if registers.Rip == 0 || registers.Rip == instruction {
            return;
        }
        calls.push(registers.Rip);
    }
}
