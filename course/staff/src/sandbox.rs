//! Runs untrusted code with resource limits, isolated from the host's files and network.
//!
//! The limits always apply. The OS enforces some for each process (`setrlimit`). The others cover a
//! process with all its descendants; the caller polls [`Confinement::exceeded_limit`]. The isolation
//! needs bubblewrap (`bwrap`). Without it, a different user and a seccomp filter can stand in.
//! `docs/sandbox.md` says what each of them prevents.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use toolbox::runner::process::Process;
use toolbox::runner::sandbox::{Confinement, KILLED_MESSAGE};

use crate::platform::{self, KillReason};

/// The program that isolates other programs.
const BUBBLEWRAP: &str = "bwrap";

/// The system paths that every program needs. Some hosts lack some of them.
const SYSTEM_PATHS: [&str; 8] = [
    "/usr",
    "/bin",
    "/sbin",
    "/lib",
    "/lib64",
    "/etc/alternatives",
    "/etc/ld.so.cache",
    "/etc/ld.so.conf",
];

/// Resource limits. Keep the names: the `Debug` output is part of a stored grade's fingerprint.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// CPU time in seconds.
    pub(crate) cpu: u64,
    /// Resident memory in MiB. Memory that is only reserved, such as thread stacks, does not count.
    pub(crate) memory: u64,
    /// The size of a file in MiB. With bubblewrap, also the size of all temporary files.
    pub(crate) files: u64,
    /// The number of processes at a time.
    pub(crate) processes: usize,
}

/// Whether bubblewrap isolates a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Isolation {
    None,
    /// Before version 0.7.0, bubblewrap cannot limit the size of a folder in memory.
    NoTmpfsLimit,
    Full,
}

/// How a program is limited and isolated.
#[derive(Clone, Debug)]
pub(crate) struct Sandbox {
    pub(crate) limits: Limits,
    pub(crate) isolation: Isolation,
    /// The user and group id to run as, if different from this process's.
    pub(crate) user: Option<u32>,
    /// Whether a seccomp filter denies all sockets but Unix sockets.
    pub(crate) denies_network: bool,
    /// Whether the program runs at low priority, so that real-time tests get the cores.
    pub(crate) is_low_priority: bool,
    /// The folders that the program may read, in addition to those of the system, each with the
    /// path at which an isolated program sees it.
    pub(crate) readable: Vec<[PathBuf; 2]>,
    /// The files and folders that the program may change.
    pub(crate) writable: Vec<PathBuf>,
    /// A folder to hide from an isolated program, even if it is under a system path.
    pub(crate) hidden_folder: Option<PathBuf>,
}

impl Sandbox {
    /// Returns a sandbox without isolation.
    pub(crate) fn new(limits: Limits, user: Option<u32>) -> Self {
        Sandbox {
            limits,
            isolation: Isolation::None,
            user,
            denies_network: false,
            is_low_priority: false,
            readable: Vec::new(),
            writable: Vec::new(),
            hidden_folder: None,
        }
    }

    /// Uses bubblewrap if it works with all our options. The error says why it does not.
    pub(crate) fn enable_isolation(&mut self) -> Result<()> {
        let mut reason = String::new();
        for isolation in [Isolation::Full, Isolation::NoTmpfsLimit] {
            let mut probe = Sandbox { isolation, ..self.clone() }.wrap(&Command::new("true"));
            let output =
                probe.stdin(Stdio::null()).output().map_err(|error| match error.kind() {
                    io::ErrorKind::NotFound => anyhow!(
                        "bubblewrap (bwrap) is missing: install it, as docs/sandbox.md describes"
                    ),
                    _ => anyhow!(error).context("cannot start bubblewrap (bwrap)"),
                })?;
            if output.status.success() {
                self.isolation = isolation;
                return Ok(());
            }
            reason = String::from_utf8_lossy(&output.stderr).trim().to_owned();
        }
        Err(anyhow!(
            "bubblewrap is installed, but does not work here ({reason}); AppArmor or a container \
             may block it: see docs/sandbox.md"
        ))
    }

    /// Takes the network from a program that bubblewrap does not isolate.
    pub(crate) fn deny_network(&mut self) -> Result<()> {
        self.denies_network = true;
        let problem = "cannot install the seccomp filter that takes the network from a submission";
        let status = self.wrap(&Command::new("true")).status().context(problem)?;
        ensure!(status.success(), "{problem}: {status}");
        Ok(())
    }

    pub(crate) fn is_isolated(&self) -> bool {
        self.isolation != Isolation::None
    }

    /// Checks that the sandbox's user may enter a folder. In a container, the toolchain is often
    /// below `/root`, which only root may enter.
    pub(crate) fn check_access(&self, folder: &Path) -> Result<()> {
        let Some(user) = self.user else { return Ok(()) };
        let mut closed = None;
        for path in folder.ancestors().filter(|path| path.exists()) {
            if self.may_open(user, path)? {
                break;
            }
            closed = Some(path);
        }
        let Some(closed) = closed else { return Ok(()) };
        bail!(
            "the user {user} needs {}, but may not enter {}; with --user-id, set CARGO_TARGET_DIR, \
             CARGO_HOME and RUSTUP_HOME to folders that all users can read",
            folder.display(),
            closed.display()
        )
    }

    /// Checks that the sandbox's user may not open a file or folder. Without bubblewrap, only the
    /// permissions keep a program from reading it.
    pub(crate) fn check_closed(&self, path: &Path) -> Result<()> {
        let Some(user) = self.user else { return Ok(()) };
        // A pipe has no real path, and nobody else can open it.
        let Ok(real) = path.canonicalize() else { return Ok(()) };
        ensure!(
            !self.may_open(user, &real)?,
            "a submission could read {} as the user {user}: close it with `chmod o=`, and keep \
             CARGO_TARGET_DIR outside of it",
            path.display()
        );
        Ok(())
    }

    /// Returns whether a user may enter a folder, or read a file.
    fn may_open(&self, user: u32, path: &Path) -> Result<bool> {
        let mut test = Command::new("test");
        test.arg(if path.is_dir() { "-x" } else { "-r" }).arg(path);
        let status = Sandbox::new(self.limits, Some(user)).wrap(&test).status();
        let problem = || format!("cannot run as the user {user}; --user-id is for root");
        Ok(status.with_context(problem)?.success())
    }

    /// Returns a copy of the sandbox in which `path` is writable too.
    pub(crate) fn with_writable(&self, path: &Path) -> io::Result<Self> {
        self.user.map_or(Ok(()), |user| platform::chown_all(path, user))?;
        let mut sandbox = self.clone();
        sandbox.writable.push(path.to_owned());
        Ok(sandbox)
    }

    /// Returns a command that runs another command in this sandbox. The program gets only
    /// the environment variables that were set on `inner`, and PATH. The caller sets
    /// the standard streams.
    pub(crate) fn wrap(&self, inner: &Command) -> Command {
        let mut command = if self.is_isolated() {
            let mut command = Command::new(BUBBLEWRAP);
            self.add_isolation(&mut command);
            if let Some(folder) = inner.get_current_dir() {
                command.arg("--chdir").arg(folder);
            }
            command.arg("--").arg(inner.get_program());
            command
        } else {
            Command::new(inner.get_program())
        };
        command.args(inner.get_args()).env_clear();
        command.envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        command.envs(inner.get_envs().filter_map(|(name, value)| Some((name, value?))));
        if self.is_isolated() || self.user.is_some() {
            command.env("TMPDIR", "/tmp");
        }
        if let Some(folder) = inner.get_current_dir().filter(|_| !self.is_isolated()) {
            command.current_dir(folder);
        }
        // Add slack, so that `exceeded_limit`, which sums all processes, hits the CPU limit first.
        let limits = [self.limits.cpu + 2, self.limits.files << 20];
        platform::set_limits(&mut command, limits, self.user, self.is_low_priority);
        if self.denies_network {
            platform::deny_network(&mut command);
        }
        command
    }

    /// Adds the options for bubblewrap: new namespaces, in which the program sees only
    /// some files, its own processes and no network.
    fn add_isolation(&self, command: &mut Command) {
        command.args(["--unshare-all", "--die-with-parent", "--new-session"]);
        // As an ordinary user, the program cannot open the files of root in /proc.
        command.args(["--uid", "1000", "--gid", "1000"]);
        for path in SYSTEM_PATHS {
            command.args(["--ro-bind-try", path, path]);
        }
        command.args(["--proc", "/proc", "--dev", "/dev"]);
        if self.isolation == Isolation::Full {
            command.args(["--size", &(self.limits.files << 20).to_string()]);
        }
        command.args(["--tmpfs", "/tmp"]);
        // Containers often have their project in /usr/src.
        let is_seen =
            |secret: &&PathBuf| SYSTEM_PATHS.iter().any(|system| secret.starts_with(system));
        let covered = self.hidden_folder.as_ref().filter(is_seen);
        if let Some(secret) = covered {
            command.arg("--tmpfs").arg(secret);
        }
        for paths in &self.readable {
            command.arg("--ro-bind").args(paths);
        }
        for path in &self.writable {
            command.arg("--bind").args([path, path]);
        }
        // All other folders are in memory, so the program must not write to them.
        command.args(["--remount-ro", "/dev", "--remount-ro", "/"]);
        if let Some(secret) = covered {
            command.arg("--remount-ro").arg(secret);
        }
    }
}

impl Confinement for Sandbox {
    fn confine(&self, inner: &Command, report: &Path) -> io::Result<Command> {
        Ok(self.with_writable(report)?.wrap(inner))
    }

    fn exceeded_limit(&self, process: &Process) -> Option<String> {
        let Limits { cpu, memory, processes, .. } = self.limits;
        let usage = platform::resource_usage(process.id());
        if usage.cpu_time > Duration::from_secs(cpu) {
            Some(format!("used more than {cpu} s of CPU time"))
        } else if usage.memory_bytes > memory << 20 {
            Some(format!("used more than {memory} MiB of memory"))
        } else if usage.processes > processes {
            Some(format!("started more than {processes} processes"))
        } else {
            None
        }
    }

    fn kill_reason(&self, status: ExitStatus) -> Option<String> {
        let Limits { cpu, files, .. } = self.limits;
        Some(match platform::kill_reason(status)? {
            KillReason::CpuLimit => format!("used more than {cpu} s of CPU time"),
            KillReason::FileSizeLimit => format!("wrote a file of more than {files} MiB"),
            KillReason::System => KILLED_MESSAGE.to_owned(),
        })
    }

    fn inner_status(&self, status: ExitStatus) -> ExitStatus {
        // If a signal has killed the program, bubblewrap ends with its number plus 128.
        let signal = status.code().filter(|code| self.is_isolated() && *code > 128);
        signal.map_or(status, |code| platform::status_from_signal(code - 128))
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use toolbox::runner::sandbox::{OutputCapture, is_resource_shortage};

    use super::*;

    /// Runs a script without isolation, and returns the limit that has ended it and its output.
    fn run(script: &str) -> (Option<String>, String) {
        let sandbox = Sandbox::new(Limits { cpu: 60, memory: 16, files: 1, processes: 9 }, None);
        let folder = tempfile::tempdir().unwrap();
        let mut command =
            sandbox.wrap(Command::new("sh").args(["-c", script]).current_dir(&folder));
        let capture = OutputCapture::attach(&mut command).unwrap();
        let status = command.status().unwrap();
        drop(command);
        (sandbox.kill_reason(status), String::from_utf8(capture.finish()).unwrap())
    }

    #[test]
    fn long_output_is_truncated_without_killing_the_process() {
        let (limit, output) = run("echo first; head -c 20000000 /dev/zero; echo last >&2");
        assert!(
            output.starts_with("first\n") && output.ends_with("last\n") && output.len() < 300_000
        );
        assert_eq!(limit, None);
    }

    #[test]
    fn a_folder_that_the_user_cannot_enter_is_named() {
        let home = tempfile::tempdir().unwrap();
        platform::set_world_access(home.path(), false).unwrap();
        let toolchain = home.path().join(".rustup");
        std::fs::create_dir(&toolchain).unwrap();
        let sandbox =
            Sandbox::new(Limits { cpu: 60, memory: 16, files: 1, processes: 9 }, Some(54_322));
        let error = sandbox.check_access(&toolchain).unwrap_err().to_string();
        if std::os::unix::fs::MetadataExt::uid(&toolchain.metadata().unwrap()) == 0 {
            // The temporary folder may itself be below a private one.
            let (_, closed) = error.split_once("may not enter ").expect(&error);
            assert!(home.path().starts_with(closed.split_once(';').unwrap().0), "{error}");
            sandbox.check_access(Path::new("/usr/bin")).unwrap();
            sandbox.check_closed(&toolchain).unwrap();
            for open in ["/usr/bin", "/etc/passwd"] {
                assert!(sandbox.check_closed(Path::new(open)).is_err(), "{open}");
            }
        } else {
            assert!(error.ends_with("--user-id is for root"), "{error}");
        }
    }

    /// `dd` reserves its buffer, as a thread does its stack, but never touches it.
    #[test]
    fn unused_memory_does_not_count() {
        assert_eq!(run("dd if=/dev/null of=/dev/null bs=100M status=none; echo $?").1, "0\n");
    }

    #[test]
    fn a_kill_by_the_os_reports_its_reason() {
        assert_eq!(
            run("exec head -c 2000000 /dev/zero >a").0.unwrap(),
            "wrote a file of more than 1 MiB"
        );
        assert!(is_resource_shortage(&run("kill -9 $$").0.unwrap()));
    }

    #[test]
    fn a_folder_under_a_system_path_can_be_hidden() {
        let mut sandbox = Sandbox::new(Limits { cpu: 9, memory: 16, files: 1, processes: 9 }, None);
        if let Err(reason) = sandbox.enable_isolation() {
            assert!(std::env::var_os("DENY_SKIPS").is_none(), "{reason}");
            return printing::to_stderr(format!("warning: not tested: {reason}\n"));
        }
        let folder = tempfile::tempdir().unwrap();
        sandbox.hidden_folder = Some("/usr/share".into());
        sandbox.readable = vec![[folder.path().to_owned(), "/usr/share/bench".into()]];
        let script = "touch /usr/share/new; ls /usr/share";
        let output = sandbox.wrap(Command::new("sh").args(["-c", script])).output().unwrap();
        assert_eq!(output.stdout, b"bench\n", "{output:?}");
    }
}
