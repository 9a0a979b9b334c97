//! Starts the program and reads the workspace that it writes.

use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

/// The top of this repository.
pub(crate) fn kit() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap()
}

/// Runs the program. Returns its status and its messages.
pub(crate) fn handout(folder: &Path, arguments: &str) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_handout"));
    let output = command.arg(folder).args(arguments.split_whitespace()).output().unwrap();
    (output.status.code(), String::from_utf8(output.stderr).unwrap())
}

/// Runs the program without a folder, and returns what it prints.
pub(crate) fn handout_output(arguments: &str) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_handout"));
    String::from_utf8(command.args(arguments.split(' ')).output().unwrap().stdout).unwrap()
}

/// A workspace for students in a temporary folder.
pub(crate) struct Workspace {
    folder: TempDir,
}

impl Workspace {
    /// Writes a workspace with these options.
    #[track_caller]
    pub(crate) fn new(arguments: &str) -> Self {
        let workspace = Workspace { folder: tempfile::tempdir().unwrap() };
        assert_eq!(handout(&workspace.root(), arguments), (Some(0), String::new()));
        workspace
    }

    /// Updates the workspace with these options, and returns what the program prints.
    #[track_caller]
    pub(crate) fn update(&self, arguments: &str) -> String {
        let mut command = Command::new(env!("CARGO_BIN_EXE_handout"));
        command.arg("--update").arg(self.root()).args(arguments.split_whitespace());
        let output = command.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    pub(crate) fn root(&self) -> PathBuf {
        self.folder.path().join("labs")
    }

    pub(crate) fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.root().join(name)).unwrap()
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        std::fs::write(self.root().join(name), text).unwrap();
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.root().join(name).exists()
    }

    pub(crate) fn git(&self, arguments: &str) -> String {
        let mut git = Command::new("git");
        let output = git.args(arguments.split(' ')).current_dir(self.root()).output().unwrap();
        assert!(output.status.success(), "{arguments}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }
}
