//! Implements process groups, symlinks and local time on Linux and macOS.

use std::io;
use std::mem::MaybeUninit;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitStatus};
use std::time::{Duration, SystemTime};

use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

pub use std::os::unix::fs::symlink;

/// The signals with which a user stops a program.
pub(crate) const STOP_SIGNALS: [i32; 3] = [SIGINT, SIGTERM, SIGHUP];

/// The variable that names the folder for temporary files.
pub(crate) const TEMP_VARIABLE: &str = "TMPDIR";

/// Returns whether a signal to stop, such as that of Ctrl-C, has ended a process.
pub fn is_ended_by_user(status: ExitStatus) -> bool {
    status.signal().is_some_and(|signal| STOP_SIGNALS.contains(&signal))
}

pub fn shield_from_ctrl_c(command: &mut Command) -> &mut Command {
    command.process_group(0)
}

/// A child with all processes that it starts: a process group. Do not call `wait` on the
/// child, because [`ProcessGroup::kill_and_reap`] reaps it.
#[derive(Debug)]
pub(crate) struct ProcessGroup(Child);

impl ProcessGroup {
    /// Starts a command. Ctrl-C at the terminal does not reach it.
    pub(crate) fn start(command: &mut Command) -> io::Result<Self> {
        shield_from_ctrl_c(command).spawn().map(ProcessGroup)
    }

    pub(crate) fn id(&self) -> u32 {
        self.0.id()
    }

    /// Returns a function that waits until the child has ended.
    pub(crate) fn exit_waiter(&self) -> impl FnOnce() + Send + use<> {
        let id = self.id();
        move || wait_for_exit(id)
    }

    /// Kills the remaining processes. Returns the child's status, and the user and system time.
    pub(crate) fn kill_and_reap(self) -> (ExitStatus, [Duration; 2]) {
        let id = self.id().cast_signed();
        // SAFETY: this system call accesses no memory. The child is not reaped yet, so no
        // other process or group can have its id.
        unsafe { libc::kill(-id, libc::SIGKILL) };
        let (status, usage) = reap(id);
        (status, [usage.ru_utime, usage.ru_stime].map(to_duration))
    }
}

/// Waits until a child has ended, without reaping it. Until the child is reaped, no
/// other process can get its id, so a kill cannot hit another process.
fn wait_for_exit(id: u32) {
    loop {
        let mut info = MaybeUninit::<libc::siginfo_t>::zeroed();
        let options = libc::WEXITED | libc::WNOWAIT;
        // SAFETY: `info` has room for what the call writes.
        let result = unsafe { libc::waitid(libc::P_PID, id, info.as_mut_ptr(), options) };
        if result == 0 || io::Error::last_os_error().kind() != io::ErrorKind::Interrupted {
            return;
        }
    }
}

fn reap(id: libc::pid_t) -> (ExitStatus, libc::rusage) {
    let mut status = 0;
    let mut usage = MaybeUninit::<libc::rusage>::zeroed();
    // SAFETY: both pointers have room for what the call writes.
    while unsafe { libc::wait4(id, &raw mut status, 0, usage.as_mut_ptr()) } == -1 {
        let error = io::Error::last_os_error();
        let interrupted = error.kind() == io::ErrorKind::Interrupted;
        assert!(interrupted, "cannot reap a child that no other code reaps: {error}");
    }
    // SAFETY: zeroes are a valid `rusage`, and the call can only replace them with other
    // valid values.
    (ExitStatus::from_raw(status), unsafe { usage.assume_init() })
}

/// Converts a `timeval`, whose fields have different types on different systems.
fn to_duration(time: libc::timeval) -> Duration {
    let seconds = u64::try_from(time.tv_sec).unwrap_or_default();
    let micros = u64::try_from(time.tv_usec).unwrap_or_default();
    Duration::from_secs(seconds) + Duration::from_micros(micros)
}

/// Returns the year, month, day, hour, minute and second of the local time.
pub(crate) fn local_time() -> [i32; 6] {
    let now = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_secs());
    let now = libc::time_t::try_from(now).expect("the time fits time_t");
    // SAFETY: zeros are a valid `tm`, and both pointers are valid for the call. The call reads
    // the environment, which nothing in this process ever changes.
    let time = unsafe {
        let mut time = MaybeUninit::<libc::tm>::zeroed();
        libc::localtime_r(&raw const now, time.as_mut_ptr());
        time.assume_init()
    };
    [time.tm_year + 1900, time.tm_mon + 1, time.tm_mday, time.tm_hour, time.tm_min, time.tm_sec]
}
