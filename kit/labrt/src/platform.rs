//! All code that differs between operating systems.
//!
//! The schedule never depends on this module. It measures CPU time, allocates stacks, and lets the
//! watchdog inspect other threads.
//!
//! | item | purpose |
//! |---|---|
//! | [`OsThread`] | a thread of this process: its CPU time, and whether it waits |
//! | [`snapshot`], [`snapshot_of`], [`simulated_name`] | what another thread does |
//! | [`thread_cpu`], [`process_cpu`] | CPU time |
//! | [`peak_memory`], [`pause`] | a process that fills the memory |
//! | [`on_fault`], [`with_signal_stack`], [`guard_size`] | stack overflows |
//! | [`Stack`], [`mapping_limit`] | the memory of stacks |
//! | [`name_this_thread`] | names for debuggers |
//! | [`return_addresses`] | the caller of a helper that takes a lock |

#[cfg(target_os = "linux")]
mod linux;
#[cfg(target_os = "linux")]
mod linux_stack;
#[cfg(target_os = "macos")]
mod macos;
#[cfg(any(windows, all(target_os = "macos", target_arch = "aarch64")))]
mod symbols;
#[cfg(unix)]
mod unix;
#[cfg(unix)]
mod unix_snapshot;
mod unwind;
#[cfg(windows)]
mod windows;
#[cfg(windows)]
mod windows_threads;

use std::time::Duration;

use crate::real::activity::Activity;

#[cfg(target_os = "linux")]
use linux as os;
#[cfg(target_os = "macos")]
use macos as os;
#[cfg(unix)]
use unix as family;
#[cfg(windows)]
pub(crate) use windows_threads::{OsThread, pause, simulated_name, snapshot, snapshot_of};
#[cfg(unix)]
pub(crate) use {
    os::OsThread,
    unix_snapshot::{pause, simulated_name, snapshot, snapshot_of},
};
#[cfg(windows)]
use {windows as family, windows as os};

#[cfg(not(target_os = "linux"))]
pub(crate) use corosensei::stack::DefaultStack as Stack;
pub(crate) use family::{
    end_process_after, guard_size, on_fault, peak_memory, process_cpu, thread_cpu,
    with_signal_stack,
};
#[cfg(target_os = "linux")]
pub(crate) use linux_stack::Stack;
pub(crate) use os::name_this_thread;
pub(crate) use unwind::return_addresses;

/// The state of a thread at one instant. It is empty if the thread has exited.
#[derive(Default)]
pub(crate) struct Snapshot {
    /// The label and the spawn site of the thread, if it is simulated.
    pub(crate) description: String,
    /// The name of the thread, as in [`Failure::thread`](crate::Failure::thread).
    pub(crate) thread: String,
    pub(crate) time: Duration,
    /// All calls, in the format of std's backtraces.
    pub(crate) frames: String,
    /// What the thread does, if it is not simulated.
    pub(crate) activity: Activity,
}

/// Returns how many memory mappings a process may have. Only Linux has this limit.
pub(crate) fn mapping_limit() -> Option<usize> {
    std::fs::read_to_string("/proc/sys/vm/max_map_count").ok()?.trim().parse().ok()
}
