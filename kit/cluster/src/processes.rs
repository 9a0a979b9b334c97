//! The processes of the nodes that this program has started.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use anyhow::{Context, Result};

use crate::home::{Home, cannot};
use crate::identity::{WRONG_DISK, advice};
use crate::layout::Layout;
use crate::options::TOKEN;

/// The processes of a cluster. A node ends when its standard input does, so none outlives this
/// program.
pub(crate) struct Processes {
    program: PathBuf,
    layout: Layout,
    home: Home,
    max_raft_state: Option<u32>,
    /// `None` for a node that a command has killed.
    children: Vec<Option<Child>>,
    /// The nodes on one side of the partition, which a restart does not end.
    pub(crate) side: Vec<usize>,
}

/// Returns the path of this program.
pub(crate) fn program() -> Result<PathBuf> {
    std::env::current_exe().context("cannot find this program")
}

impl Processes {
    /// Prepares the processes, and starts none.
    pub(crate) fn new(layout: &Layout, home: &Home, max_raft_state: Option<u32>) -> Result<Self> {
        for log in layout.nodes().map(|node| home.log(&layout.name(node))) {
            labdisk::create_file(&log)?;
        }
        let children = layout.nodes().map(|_| None).collect();
        let (layout, home) = (layout.clone(), home.clone());
        Ok(Processes {
            program: program()?,
            layout,
            home,
            max_raft_state,
            children,
            side: Vec::new(),
        })
    }

    /// Kills nodes at the same moment, and waits until they are gone.
    pub(crate) fn kill(&mut self, nodes: &[usize]) {
        let mut children: Vec<_> =
            nodes.iter().filter_map(|&it| self.children[it].take()).collect();
        // These calls fail only for a process that has ended.
        children.iter_mut().for_each(|child| _ = child.kill());
        children.iter_mut().for_each(|child| _ = child.wait());
    }

    /// Kills nodes if they run, and starts them. Does not wait until they are ready.
    pub(crate) fn restart(&mut self, nodes: &[usize]) -> Result<()> {
        self.kill(nodes);
        let peers: Vec<_> = self.layout.addresses.iter().map(ToString::to_string).collect();
        for &node in nodes {
            let (name, mut command) = (self.layout.name(node), Command::new(&self.program));
            command.args([
                "node",
                &name,
                "--supervised",
                "--no-advice",
                "--peers",
                &peers.join(","),
            ]);
            command.arg(format!("--servers={}", self.layout.servers));
            command.args(self.max_raft_state.map(|size| format!("--max-raft-state={size}")));
            command.args(self.side.iter().map(|node| format!("--side={node}")));
            command.envs(self.layout.token.iter().map(|token| (TOKEN, token)));
            let child = spawn(command.stdin(Stdio::piped()), &self.home, &name)?;
            self.children[node] = Some(child);
        }
        Ok(())
    }

    pub(crate) fn is_killed(&self, node: usize) -> bool {
        self.children[node].is_none()
    }

    /// Says why a node has ended by itself, if it has.
    pub(crate) fn failure(&mut self, node: usize) -> Option<String> {
        let status = self.exit_status(node)?;
        let name = self.layout.name(node);
        let reason = reason(status, &self.home.log(&name));
        if status.code() != Some(WRONG_DISK) {
            return Some(reason);
        }
        let group = self.layout.group_of(node);
        let mut intact = Vec::from_iter(self.layout.members(group));
        // A node that a signal has ended has no code, and can start again.
        intact.retain(|&peer| self.exit_status(peer).is_none_or(|status| status.code().is_none()));
        let has_majority = self.layout.is_majority(group, &intact);
        Some(format!("{reason}: {}", advice(&name, Some(has_majority))))
    }

    fn exit_status(&mut self, node: usize) -> Option<ExitStatus> {
        self.children[node].as_mut()?.try_wait().ok()?
    }
}

/// Starts this program on a folder, with its output in the log of this name.
pub(crate) fn spawn(command: &mut Command, home: &Home, name: &str) -> Result<Child> {
    let path = home.log(name);
    if !path.exists() {
        labdisk::create_file(&path)?;
    }
    let log = || File::options().append(true).open(&path).with_context(|| cannot("open", &path));
    let mut data = std::ffi::OsString::from("--data=");
    data.push(&home.0);
    let child = command.arg(data).stdout(log()?).stderr(log()?).spawn();
    child.with_context(|| cannot("start", Path::new(command.get_program())))
}

/// Says why a process has ended: the last error in its log, if it has stopped itself.
pub(crate) fn reason(status: ExitStatus, log: &Path) -> String {
    let last_error = || {
        let (mut file, mut tail) = (File::open(log).ok()?, Vec::new());
        file.seek(SeekFrom::Start(file.metadata().ok()?.len().saturating_sub(1 << 16))).ok()?;
        file.read_to_end(&mut tail).ok()?;
        let tail = String::from_utf8_lossy(&tail);
        tail.lines().rev().find_map(|line| line.strip_prefix("error: ")).map(str::to_owned)
    };
    let error = matches!(status.code(), Some(1 | WRONG_DISK)).then(last_error).flatten();
    error.unwrap_or_else(|| format!("{status}; see {}", log.display()))
}
