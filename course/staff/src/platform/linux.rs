//! Measures and limits the resource usage of sandboxed processes on Linux.

use std::collections::BTreeSet;
use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use procfs::process::{Stat, all_processes};

use super::{KillReason, ResourceUsage};

/// A timestamped cache of all processes. Reading them takes milliseconds, so the runs share it.
static PROCESS_CACHE: Mutex<Option<(Instant, Vec<Stat>)>> = Mutex::new(None);

const CACHE_LIFETIME: Duration = Duration::from_millis(100);

/// Measures the process that leads a process group, the other processes of this group,
/// and the descendants of all these.
pub(crate) fn resource_usage(leader: u32) -> ResourceUsage {
    let mut latest = PROCESS_CACHE.lock().expect("no holder panics");
    latest.take_if(|(time, _)| time.elapsed() > CACHE_LIFETIME);
    let (_, stats) = latest.get_or_insert_with(|| {
        let stats = all_processes().into_iter().flatten();
        // Ignore errors: a process may end at any time.
        let stats = stats.filter_map(|process| process.ok()?.stat().ok()).collect();
        (Instant::now(), stats)
    });
    let in_group =
        stats.iter().filter(|stat| stat.pgrp == leader.cast_signed()).map(|stat| stat.pid);
    let mut family: BTreeSet<i32> = in_group.collect();
    let mut size = 0;
    while size < family.len() {
        size = family.len();
        let children = stats.iter().filter(|stat| family.contains(&stat.ppid));
        family.extend(children.map(|stat| stat.pid).collect::<Vec<_>>());
    }
    let mut usage = ResourceUsage::default();
    for stat in stats.iter().filter(|stat| family.contains(&stat.pid)) {
        // The CPU time of a reaped child is accounted to its parent.
        let children = stat.cutime.max(0).cast_unsigned() + stat.cstime.max(0).cast_unsigned();
        let ticks = stat.utime + stat.stime + children;
        usage.processes += 1;
        usage.memory_bytes += stat.rss * procfs::page_size();
        usage.cpu_time += Duration::from_secs_f64(ticks as f64 / procfs::ticks_per_second() as f64);
    }
    usage
}

/// Limits the CPU seconds and the file size in bytes of each process of a command. Optionally
/// changes its user and lowers its priority.
pub(crate) fn set_limits(
    command: &mut Command,
    [cpu, files]: [u64; 2],
    user: Option<u32>,
    is_low_priority: bool,
) {
    if let Some(user) = user {
        command.uid(user).gid(user);
    }
    let limits = [(libc::RLIMIT_CPU, cpu), (libc::RLIMIT_FSIZE, files), (libc::RLIMIT_CORE, 0)];
    let set = move || {
        for (resource, limit) in limits {
            let mut current = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
            // SAFETY: `current` has room for what the call writes.
            let mut result = unsafe { libc::getrlimit(resource, &raw mut current) };
            // Only root may raise a limit. Keep the hard limit above the soft one, because the hard
            // CPU limit sends SIGKILL, which would not say why the process was killed.
            let [rlim_cur, rlim_max] = [limit, limit + 1].map(|limit| limit.min(current.rlim_max));
            let new = libc::rlimit { rlim_cur, rlim_max };
            if result == 0 {
                // SAFETY: the call only reads `new`.
                result = unsafe { libc::setrlimit(resource, &raw const new) };
            }
            if result != 0 {
                return Err(io::Error::last_os_error());
            }
        }
        if is_low_priority {
            // SAFETY: the call accesses no memory. If it fails, the priority is unchanged.
            unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, 10) };
        }
        Ok(())
    };
    // SAFETY: between fork and exec a program may make these system calls. The closure calls
    // nothing else.
    unsafe { command.pre_exec(set) };
}

/// Changes the owner and group of a file, or of a folder and its contents.
pub(crate) fn chown_all(path: &Path, user: u32) -> io::Result<()> {
    let data = path.symlink_metadata()?;
    if std::os::unix::fs::MetadataExt::uid(&data) != user {
        std::os::unix::fs::lchown(path, Some(user), Some(user))?;
    }
    if data.is_dir() {
        path.read_dir()?.try_for_each(|entry| chown_all(&entry?.path(), user))?;
    }
    Ok(())
}

/// Grants or denies other users access to a folder.
pub(crate) fn set_world_access(folder: &Path, may_enter: bool) -> io::Result<()> {
    let mode = if may_enter { 0o755 } else { 0o700 };
    std::fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(mode))
}

/// Returns the limit whose signal has ended a process.
pub(crate) fn kill_reason(status: ExitStatus) -> Option<KillReason> {
    match status.signal()? {
        libc::SIGXCPU => Some(KillReason::CpuLimit),
        libc::SIGXFSZ => Some(KillReason::FileSizeLimit),
        libc::SIGKILL => Some(KillReason::System),
        _ => None,
    }
}

/// Returns the status of a process that this signal has killed.
pub(crate) fn status_from_signal(signal: i32) -> ExitStatus {
    ExitStatus::from_raw(signal)
}

#[cfg(test)]
mod tests {
    use super::*;
    use toolbox::runner::process::Process;

    #[test]
    fn children_are_counted() {
        let script = "sleep 100 & (while :; do :; done) & wait";
        let process = Process::start(Command::new("sh").args(["-c", script])).unwrap();
        while resource_usage(process.id()).cpu_time < Duration::from_millis(50) {
            assert!(!process.wait(Duration::from_millis(10)), "the shell waits for its children");
        }
        let usage = resource_usage(process.id());
        process.kill_and_reap();
        assert_eq!(usage.processes, 3);
        assert!(usage.memory_bytes > 100_000, "{usage:?}");
    }
}
