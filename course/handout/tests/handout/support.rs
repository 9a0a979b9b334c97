//! Runs `handout` and inspects the workspace that it writes.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex, OnceLock};

use tempfile::TempDir;

pub(crate) fn repo_root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap()
}

/// Runs `handout`, and returns its exit status and stderr.
pub(crate) fn run_handout(folder: &Path, arguments: &str) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_handout"));
    // Background maintenance would modify a new repository while it is being copied.
    command.env("GIT_CONFIG_COUNT", "1");
    command.env("GIT_CONFIG_KEY_0", "maintenance.auto").env("GIT_CONFIG_VALUE_0", "false");
    // The default of Git 3.
    command.env("GIT_DEFAULT_HASH", "sha256");
    let output = command.arg(folder).args(arguments.split_whitespace()).output().unwrap();
    (output.status.code(), String::from_utf8(output.stderr).unwrap())
}

/// Runs `handout` without a folder, and returns its stdout.
pub(crate) fn handout_output(arguments: &str) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_handout"));
    String::from_utf8(command.args(arguments.split(' ')).output().unwrap().stdout).unwrap()
}

/// An in-memory file or folder. A shared folder on disk would never be cleaned up.
enum FileTree {
    File(Vec<u8>, Permissions),
    Folder(Vec<(PathBuf, FileTree)>),
}

impl FileTree {
    fn read(path: &Path) -> Self {
        if path.is_file() {
            return FileTree::File(fs::read(path).unwrap(), path.metadata().unwrap().permissions());
        }
        let mut entries = Vec::new();
        for entry in fs::read_dir(path).unwrap().map(Result::unwrap) {
            entries.push((entry.file_name().into(), FileTree::read(&entry.path())));
        }
        FileTree::Folder(entries)
    }

    fn write(&self, path: &Path) {
        match self {
            FileTree::File(contents, permissions) => {
                fs::write(path, contents).unwrap();
                fs::set_permissions(path, permissions.clone()).unwrap();
            }
            FileTree::Folder(entries) => {
                fs::create_dir(path).unwrap();
                entries.iter().for_each(|(name, entry)| entry.write(&path.join(name)));
            }
        }
    }
}

/// A workspace for students in a temporary folder.
pub(crate) struct Workspace {
    folder: TempDir,
}

impl Workspace {
    /// Returns a workspace with these options. It is generated once, and later tests get a copy.
    pub(crate) fn new(arguments: &str) -> Self {
        static CACHE: Mutex<BTreeMap<String, Arc<OnceLock<FileTree>>>> =
            Mutex::new(BTreeMap::new());
        let workspace = Workspace { folder: tempfile::tempdir().unwrap() };
        let root = workspace.root();
        let written = Arc::clone(CACHE.lock().unwrap().entry(arguments.to_owned()).or_default());
        let original = written.get_or_init(|| {
            assert_eq!(run_handout(&root, arguments), (Some(0), String::new()), "{arguments}");
            FileTree::read(&root)
        });
        if !root.exists() {
            original.write(&root);
            workspace.git("update-index --refresh");
        }
        workspace
    }

    /// Updates the workspace with these options, and returns the tool's stdout.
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
