//! Implements process groups, symlinks and local time on Windows.

use std::io;
use std::os::windows::io::{AsHandle, AsRawHandle, HandleOrNull, OwnedHandle};
use std::os::windows::process::CommandExt;
use std::process::{Child, Command, ExitStatus};
use std::ptr::{null, null_mut};
use std::time::Duration;

use signal_hook::consts::{SIGINT, SIGTERM};
use windows_sys::Win32::Foundation::SYSTEMTIME;
use windows_sys::Win32::System::JobObjects::{
    AssignProcessToJobObject, CreateJobObjectW, JOBOBJECT_BASIC_ACCOUNTING_INFORMATION,
    JobObjectBasicAccountingInformation, QueryInformationJobObject, TerminateJobObject,
};
use windows_sys::Win32::System::SystemInformation::GetLocalTime;
use windows_sys::Win32::System::Threading::{
    CREATE_NEW_PROCESS_GROUP, INFINITE, WaitForSingleObject,
};

pub use std::os::windows::fs::symlink_file as symlink;

/// The signals with which a user stops a program.
pub(crate) const STOP_SIGNALS: [i32; 2] = [SIGINT, SIGTERM];

/// The variable that names the folder for temporary files.
pub(crate) const TEMP_VARIABLE: &str = "TMP";

/// Returns false, because [`shield_from_ctrl_c`] takes effect together with the start of a process.
pub fn is_ended_by_user(_: ExitStatus) -> bool {
    false
}

pub fn shield_from_ctrl_c(command: &mut Command) -> &mut Command {
    command.creation_flags(CREATE_NEW_PROCESS_GROUP)
}

/// A child with all processes that it starts: a job object.
#[derive(Debug)]
pub(crate) struct ProcessGroup {
    child: Child,
    job: OwnedHandle,
}

impl ProcessGroup {
    /// Starts a command. Ctrl-C at the terminal does not reach it.
    pub(crate) fn start(command: &mut Command) -> io::Result<Self> {
        // SAFETY: the handle is new.
        let job = unsafe { HandleOrNull::from_raw_handle(CreateJobObjectW(null(), null())) };
        let job = OwnedHandle::try_from(job).map_err(|_| io::Error::last_os_error())?;
        let child = shield_from_ctrl_c(command).spawn()?;
        // SAFETY: both handles are open. The call fails if the child has ended already.
        unsafe { AssignProcessToJobObject(job.as_raw_handle(), child.as_raw_handle()) };
        Ok(ProcessGroup { child, job })
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Returns a function that waits until the child has ended.
    pub(crate) fn exit_waiter(&self) -> impl FnOnce() + Send + use<> {
        let child = self.child.as_handle().try_clone_to_owned().expect("the handle is open");
        // SAFETY: the handle is open.
        move || _ = unsafe { WaitForSingleObject(child.as_raw_handle(), INFINITE) }
    }

    /// Kills the remaining processes. Returns the child's status, and the user and system time.
    pub(crate) fn kill_and_reap(mut self) -> (ExitStatus, [Duration; 2]) {
        let job = self.job.as_raw_handle();
        // SAFETY: the handle is open.
        unsafe { TerminateJobObject(job, 1) };
        let status = self.child.kill().and(self.child.wait()).expect("no other code has the child");
        let mut used = JOBOBJECT_BASIC_ACCOUNTING_INFORMATION::default();
        let (kind, size) = (JobObjectBasicAccountingInformation, size_of_val(&used) as u32);
        // SAFETY: `used` has room for what the call writes.
        unsafe { QueryInformationJobObject(job, kind, (&raw mut used).cast(), size, null_mut()) };
        let duration = |units: i64| Duration::from_nanos(100 * units.cast_unsigned());
        (status, [used.TotalUserTime, used.TotalKernelTime].map(duration))
    }
}

/// Returns the year, month, day, hour, minute and second of the local time.
pub(crate) fn local_time() -> [i32; 6] {
    let mut now = SYSTEMTIME::default();
    // SAFETY: `now` has room for what the call writes.
    unsafe { GetLocalTime(&mut now) };
    [now.wYear, now.wMonth, now.wDay, now.wHour, now.wMinute, now.wSecond].map(i32::from)
}
