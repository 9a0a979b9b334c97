//! The system calls of the sandbox. Only Linux has them.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(target_os = "linux")]
mod seccomp;

use std::time::Duration;

use anyhow::{Result, bail};

#[cfg(target_os = "linux")]
pub(crate) use linux::*;
#[cfg(not(target_os = "linux"))]
pub(crate) use sandbox_stubs::*;
#[cfg(target_os = "linux")]
pub(crate) use seccomp::deny_network;

/// The combined resource usage of some processes.
#[derive(Debug, Default)]
pub(crate) struct ResourceUsage {
    /// The number of processes.
    pub(crate) processes: usize,
    pub(crate) memory_bytes: u64,
    pub(crate) cpu_time: Duration,
}

/// Why the OS killed a process.
#[derive(Debug)]
#[cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "only Linux has a sandbox"))]
pub(crate) enum KillReason {
    CpuLimit,
    FileSizeLimit,
    /// None of the process's own limits.
    System,
}

/// Returns an error if this OS cannot enforce the sandbox's limits.
pub(crate) fn require_sandbox_support() -> Result<()> {
    let line = "lab grade needs Linux to limit a submission: use WSL or a virtual machine";
    if cfg!(target_os = "linux") { Ok(()) } else { bail!(line) }
}

/// Stubs of the sandbox's functions. [`require_sandbox_support`] makes them unreachable.
#[cfg(not(target_os = "linux"))]
mod sandbox_stubs {
    use std::process::{Command, ExitStatus};

    pub(crate) fn resource_usage(_: u32) -> super::ResourceUsage {
        unreachable!("only Linux has a sandbox")
    }

    pub(crate) fn set_limits(_: &mut Command, _: [u64; 2], _: Option<u32>, _: bool) {
        unreachable!("only Linux has a sandbox")
    }

    pub(crate) fn deny_network(_: &mut Command) {
        unreachable!("only Linux has a sandbox")
    }

    pub(crate) fn chown_all(_: &std::path::Path, _: u32) -> std::io::Result<()> {
        unreachable!("only Linux has a sandbox")
    }

    pub(crate) fn set_world_access(_: &std::path::Path, _: bool) -> std::io::Result<()> {
        unreachable!("only Linux has a sandbox")
    }

    pub(crate) fn kill_reason(_: ExitStatus) -> Option<super::KillReason> {
        unreachable!("only Linux has a sandbox")
    }

    pub(crate) fn status_from_signal(_: i32) -> ExitStatus {
        unreachable!("only Linux has a sandbox")
    }
}
