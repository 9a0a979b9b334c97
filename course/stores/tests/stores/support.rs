//! A program and the folder of its cluster.

use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use labrt::thread;
use labrt::time::{Duration, Instant};
use tempfile::TempDir;

pub(crate) const KVRAFT: &str = env!("CARGO_BIN_EXE_kvraft-cluster");
pub(crate) const KVRAFT1: &str = env!("CARGO_BIN_EXE_kvraft1-cluster");
pub(crate) const SHARDKV: &str = env!("CARGO_BIN_EXE_shardkv-cluster");

/// A program with a new folder. Dropping it stops its cluster.
pub(crate) struct Store {
    pub(crate) program: &'static str,
    /// The library that replaces the system's calls.
    pub(crate) preload: Option<PathBuf>,
    folder: TempDir,
}

impl Store {
    pub(crate) fn new(program: &'static str) -> Self {
        Store { program, preload: None, folder: tempfile::tempdir().unwrap() }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new(self.program);
        // The machine may be busy. Only a test that fails waits so long.
        command.args(["--timeout", "60", "--data"]).arg(self.folder.path());
        command.args(line.split_whitespace()).env_remove("CLUSTER_TOKEN");
        command.envs(self.preload.iter().map(|library| ("LD_PRELOAD", library)));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs the program with a script as its input. Returns its output, or its errors if it fails.
    pub(crate) fn script(&self, line: &str, script: &str) -> Result<String, String> {
        let mut child = self.command(line).spawn().unwrap();
        child.stdin.take().unwrap().write_all(script.as_bytes()).unwrap();
        let output = child.wait_with_output().unwrap();
        let folder = format!("{}{}", self.folder.path().display(), std::path::MAIN_SEPARATOR);
        let text = |bytes| String::from_utf8(bytes).unwrap().replace(&folder, "");
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }

    #[track_caller]
    pub(crate) fn ok(&self, line: &str) -> String {
        self.script(line, "").unwrap()
    }

    #[track_caller]
    pub(crate) fn error(&self, line: &str) -> String {
        self.script(line, "").unwrap_err()
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        let _ = self.script("stop", "");
    }
}

/// Waits until a condition holds, for at most a minute.
#[track_caller]
pub(crate) fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let begin = Instant::now();
    while !holds() {
        assert!(begin.elapsed() < Duration::from_secs(60), "expected that {what}");
        thread::sleep(Duration::from_millis(50));
    }
}
