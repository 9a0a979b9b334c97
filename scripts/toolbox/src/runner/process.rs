//! A child process that can be killed with all processes that it started.
//!
//! Each child has its own group of processes. So Ctrl-C at the terminal reaches only dstest,
//! which then ends its children. dstest kills the whole group, so the helper processes of
//! a hanging test end with the test.

use std::io;
use std::process::{Command, ExitStatus};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use crate::platform::ProcessGroup;

/// A running child.
#[derive(Debug)]
pub struct Process {
    group: ProcessGroup,
    started: Instant,
    /// When the child has ended, this channel gets a message or closes.
    exit_receiver: Receiver<()>,
}

/// How a child ended, and the time that it used.
#[derive(Clone, Copy, Debug)]
pub struct ExitInfo {
    pub status: ExitStatus,
    pub wall_time: Duration,
    pub user_time: Duration,
    pub system_time: Duration,
}

impl Process {
    /// Starts a command as the leader of a group.
    pub fn start(command: &mut Command) -> io::Result<Self> {
        let started = Instant::now();
        let group = ProcessGroup::start(command)?;
        let await_end = group.exit_waiter();
        let (sender, ended) = channel();
        std::thread::spawn(move || {
            await_end();
            // Ignore an error: `kill_and_reap` may have dropped the receiver.
            let _ = sender.send(());
        });
        Ok(Process { group, started, exit_receiver: ended })
    }

    /// Returns the id of the child, which is also the id of its group.
    pub fn id(&self) -> u32 {
        self.group.id()
    }

    /// Waits up to `timeout` and returns whether the child has ended.
    pub fn wait(&self, timeout: Duration) -> bool {
        use std::sync::mpsc::RecvTimeoutError::Timeout;
        self.exit_receiver.recv_timeout(timeout) != Err(Timeout)
    }

    /// Kills the remaining processes of the group.
    pub fn kill_and_reap(self) -> ExitInfo {
        let wall_time = self.started.elapsed();
        let (status, [user_time, system_time]) = self.group.kill_and_reap();
        ExitInfo { status, wall_time, user_time, system_time }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;

    fn shell(script: &str) -> Process {
        Process::start(Command::new("sh").args(["-c", script])).unwrap()
    }

    #[test]
    fn the_status_of_a_child_is_returned() {
        let process = shell("sleep 0.05; exit 7");
        assert!(process.wait(Duration::from_mins(1)));
        let ended = process.kill_and_reap();
        assert_eq!(ended.status.code(), Some(7));
        assert!(ended.wall_time >= Duration::from_millis(50), "{ended:?}");
    }

    #[test]
    fn a_kill_reaches_the_whole_group() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("id");
        let process = shell(&format!("sleep 100 & echo $! > {}; wait", file.display()));
        let helper = loop {
            let text = std::fs::read_to_string(&file).unwrap_or_default();
            if let Ok(id) = text.trim().parse::<libc::pid_t>() {
                break id;
            }
            assert!(!process.wait(Duration::from_millis(10)));
        };
        let ended = process.kill_and_reap();
        assert_eq!(ended.status.signal(), Some(libc::SIGKILL));
        // The helper has a new parent, which may need a moment to reap it. So wait.
        for _ in 0..500 {
            // SAFETY: signal 0 only checks whether the process exists.
            if unsafe { libc::kill(helper, 0) } == -1 || is_zombie(helper) {
                return;
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        panic!("process {helper} is still running");
    }

    /// Returns whether a process is a zombie. In a container, ended orphans may stay zombies.
    fn is_zombie(id: libc::pid_t) -> bool {
        let state = std::fs::read_to_string(format!("/proc/{id}/stat")).unwrap_or_default();
        state.contains(") Z ")
    }
}
