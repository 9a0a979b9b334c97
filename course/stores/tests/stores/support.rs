//! Test helpers that run a cluster binary on a temporary data folder.

use std::fs;
use std::io::{Seek, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use labrt::thread;
use labrt::time::{Duration, Instant};
use tempfile::TempDir;

pub(crate) const KVRAFT: &str = env!("CARGO_BIN_EXE_kvraft-cluster");
pub(crate) const KVRAFT1: &str = env!("CARGO_BIN_EXE_kvraft1-cluster");
pub(crate) const SHARDKV: &str = env!("CARGO_BIN_EXE_shardkv-cluster");

/// A cluster binary with a temporary data folder. Dropping it stops the cluster.
pub(crate) struct Store {
    pub(crate) program: &'static str,
    /// The `LD_PRELOAD` library that intercepts system calls.
    pub(crate) preload: Option<PathBuf>,
    /// The options of each command.
    pub(crate) options: String,
    pub(crate) token: Option<String>,
    folder: TempDir,
}

impl Store {
    pub(crate) fn new(program: &'static str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        Store { program, preload: None, options: String::new(), token: None, folder }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Deletes everything in the folder.
    pub(crate) fn wipe(&self) {
        remove(self.folder.path());
        fs::create_dir(self.folder.path()).unwrap();
    }

    /// Strips the data folder's path from `text`.
    pub(crate) fn shortened(&self, text: &str) -> String {
        text.replace(&format!("{}{}", self.folder.path().display(), std::path::MAIN_SEPARATOR), "")
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new(self.program);
        // The timeout is generous for busy machines. Only a failing test reaches it.
        command.args(["--timeout", "60", "--data"]).arg(self.folder.path());
        command.args(self.options.split_whitespace()).args(line.split_whitespace());
        command.env("CLUSTER_TOKEN", self.token.as_deref().unwrap_or_default());
        command.envs(self.preload.iter().map(|library| ("LD_PRELOAD", library)));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs the binary with `script` on stdin. Returns its stdout, or its stderr if it fails.
    pub(crate) fn script(&self, line: &str, script: &str) -> Result<String, String> {
        // With a pipe, a long script and a long output would wait for each other.
        let mut input = tempfile::tempfile().unwrap();
        input.write_all(script.as_bytes()).unwrap();
        input.rewind().unwrap();
        let output = self.command(line).stdin(input).output().unwrap();
        let text = |bytes| self.shortened(&String::from_utf8(bytes).unwrap());
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }

    #[track_caller]
    pub(crate) fn ok(&self, line: &str) -> String {
        self.script(line, "").unwrap()
    }

    /// Starts the cluster in the background, and returns the warnings.
    #[track_caller]
    pub(crate) fn start(&self) -> String {
        let output = self.command("start").output().unwrap();
        assert!(output.status.success(), "{output:?}");
        self.shortened(&String::from_utf8(output.stderr).unwrap())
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

/// Deletes a file or a folder, if it exists.
pub(crate) fn remove(path: &Path) {
    if path.is_dir() {
        fs::remove_dir_all(path).unwrap();
    } else if path.exists() {
        fs::remove_file(path).unwrap();
    }
}

/// Replaces a file or a folder by a copy of another one, with the modes of new files.
pub(crate) fn copy(from: &Path, to: &Path) {
    remove(to);
    if !from.is_dir() {
        return fs::write(to, fs::read(from).unwrap()).unwrap();
    }
    fs::create_dir(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        copy(&entry.path(), &to.join(entry.file_name()));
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
