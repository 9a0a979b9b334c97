//! Spawns, kills and monitors the node processes of a local cluster.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use anyhow::{Context, Result};

use crate::data_dir::{DataDir, io_context};
use crate::identity::{EXIT_WRONG_DISK, repair_hint};
use crate::layout::Layout;
use crate::options::TOKEN_VAR;

/// The node processes. Each exits when its stdin closes, so none outlives this process.
pub(crate) struct Processes {
    binary: PathBuf,
    layout: Layout,
    data_dir: DataDir,
    max_raft_state: Option<u32>,
    /// `None` for a node that a command has killed.
    children: Vec<Option<Child>>,
    /// The nodes on one side of the partition, which persists across restarts.
    pub(crate) partition_side: Vec<usize>,
}

pub(crate) fn current_exe() -> Result<PathBuf> {
    std::env::current_exe().context("cannot find this program")
}

impl Processes {
    /// Creates the log files, without starting any process.
    pub(crate) fn new(
        layout: &Layout,
        data_dir: &DataDir,
        max_raft_state: Option<u32>,
    ) -> Result<Self> {
        for log in layout.nodes().map(|node| data_dir.log_path(&layout.name(node))) {
            labdisk::create_file(&log)?;
        }
        let children = layout.nodes().map(|_| None).collect();
        let (layout, data_dir) = (layout.clone(), data_dir.clone());
        Ok(Processes {
            binary: current_exe()?,
            layout,
            data_dir,
            max_raft_state,
            children,
            partition_side: Vec::new(),
        })
    }

    /// Kills nodes at the same moment, and waits until they are gone.
    pub(crate) fn kill(&mut self, nodes: &[usize]) {
        let mut children: Vec<_> =
            nodes.iter().filter_map(|&it| self.children[it].take()).collect();
        // These calls fail only if the process has already exited.
        children.iter_mut().for_each(|child| _ = child.kill());
        children.iter_mut().for_each(|child| _ = child.wait());
    }

    /// Starts nodes, first killing any that are running. Does not wait until they are ready.
    pub(crate) fn restart(&mut self, nodes: &[usize]) -> Result<()> {
        self.kill(nodes);
        let peers: Vec<_> = self.layout.addresses.iter().map(ToString::to_string).collect();
        for &node in nodes {
            let (name, mut command) = (self.layout.name(node), Command::new(&self.binary));
            command.args([
                "node",
                &name,
                "--supervised",
                "--no-advice",
                "--peers",
                &peers.join(","),
            ]);
            command.arg(format!("--servers={}", self.layout.group_size));
            command.args(self.max_raft_state.map(|size| format!("--max-raft-state={size}")));
            command.args(self.partition_side.iter().map(|node| format!("--side={node}")));
            command.envs(self.layout.token.iter().map(|token| (TOKEN_VAR, token)));
            let child = spawn(command.stdin(Stdio::piped()), &self.data_dir, &name)?;
            self.children[node] = Some(child);
        }
        Ok(())
    }

    pub(crate) fn is_killed(&self, node: usize) -> bool {
        self.children[node].is_none()
    }

    /// Returns the cause if the node's process exited without a `kill` command.
    pub(crate) fn crash_reason(&mut self, node: usize) -> Option<String> {
        let status = self.exit_status(node)?;
        let name = self.layout.name(node);
        let reason = exit_reason(status, &self.data_dir.log_path(&name));
        if status.code() != Some(EXIT_WRONG_DISK) {
            return Some(reason);
        }
        let group = self.layout.group_of(node);
        let mut intact = Vec::from_iter(self.layout.members(group));
        // A node killed by a signal has no exit code, and can restart.
        intact.retain(|&peer| self.exit_status(peer).is_none_or(|status| status.code().is_none()));
        let has_majority = self.layout.is_majority(group, &intact);
        Some(format!("{reason}: {}", repair_hint(&name, Some(has_majority))))
    }

    fn exit_status(&mut self, node: usize) -> Option<ExitStatus> {
        self.children[node].as_mut()?.try_wait().ok()?
    }
}

/// Spawns `command` with `--data`, and appends its output to `name`'s log.
pub(crate) fn spawn(command: &mut Command, data_dir: &DataDir, name: &str) -> Result<Child> {
    let path = data_dir.log_path(name);
    if !path.exists() {
        labdisk::create_file(&path)?;
    }
    let log =
        || File::options().append(true).open(&path).with_context(|| io_context("open", &path));
    let mut data = std::ffi::OsString::from("--data=");
    data.push(&data_dir.0);
    let child = command.arg(data).stdout(log()?).stderr(log()?).spawn();
    child.with_context(|| io_context("start", Path::new(command.get_program())))
}

/// Explains why a process exited, using the last error in its log if it stopped itself.
pub(crate) fn exit_reason(status: ExitStatus, log: &Path) -> String {
    let last_error = || {
        let (mut file, mut tail) = (File::open(log).ok()?, Vec::new());
        file.seek(SeekFrom::Start(file.metadata().ok()?.len().saturating_sub(1 << 16))).ok()?;
        file.read_to_end(&mut tail).ok()?;
        let tail = String::from_utf8_lossy(&tail);
        tail.lines().rev().find_map(|line| line.strip_prefix("error: ")).map(str::to_owned)
    };
    let error = matches!(status.code(), Some(1 | EXIT_WRONG_DISK)).then(last_error).flatten();
    error.unwrap_or_else(|| format!("{status}; see {}", log.display()))
}
