//! Runs `handout` and inspects the workspace that it writes.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex, OnceLock};

pub(crate) use crate::common::{CommandExt, Folder, Output, repo_root};

/// Returns the command `handout`.
pub(crate) fn handout(arguments: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_handout"));
    // Background maintenance would modify a new repository while it is being copied.
    command.env("GIT_CONFIG_COUNT", "1");
    command.env("GIT_CONFIG_KEY_0", "maintenance.auto").env("GIT_CONFIG_VALUE_0", "false");
    // The default of Git 3.
    command.env("GIT_DEFAULT_HASH", "sha256").args(arguments.split_whitespace());
    command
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
pub(crate) struct Workspace(Folder);

impl std::ops::Deref for Workspace {
    type Target = Folder;

    fn deref(&self) -> &Folder {
        &self.0
    }
}

impl Workspace {
    /// Returns a workspace with these options. It is generated once, and later tests get a copy.
    pub(crate) fn new(arguments: &str) -> Self {
        static CACHE: Mutex<BTreeMap<String, Arc<OnceLock<FileTree>>>> =
            Mutex::new(BTreeMap::new());
        let workspace = Workspace(Folder::new(&[]).enter("labs"));
        let root = &workspace.root;
        let written = Arc::clone(CACHE.lock().unwrap().entry(arguments.to_owned()).or_default());
        let original = written.get_or_init(|| {
            assert_eq!(handout(arguments).arg(root).exits(0).stderr, "", "{arguments}");
            FileTree::read(root)
        });
        if !root.exists() {
            original.write(root);
            workspace.git("update-index --refresh");
        }
        workspace
    }

    pub(crate) fn try_update(&self, arguments: &str) -> Output {
        handout("--update").arg(&self.root).args(arguments.split_whitespace()).run()
    }

    /// Updates the workspace with these options, and returns stdout. Checks that stderr is empty.
    #[track_caller]
    pub(crate) fn update(&self, arguments: &str) -> String {
        let output = self.try_update(arguments).exits(0);
        assert_eq!(output.stderr, "");
        output.stdout
    }

    /// Runs Cargo, which must succeed, and returns its stdout.
    #[track_caller]
    pub(crate) fn cargo(&self, arguments: &str) -> String {
        self.command(env!("CARGO"), arguments).arg("--offline").exits(0).stdout
    }
}
