//! Runs bughunt as a process, on a small workspace with its own catalogue.

use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use tempfile::TempDir;

/// The lab. There are many lines between its functions, so that patches of two
/// functions do not affect each other.
const LAB_SOURCE: &str = "\
pub fn majority(servers: usize) -> usize {
    servers / 2 + 1
}

pub fn grants(voted: bool) -> bool {
    !voted
}

pub fn heartbeats() -> u64 {
    10
}
";

/// The lab's tests. They do not use the tester, so each process makes only one run.
const LAB_TESTS: &str = "\
fn seed() -> u64 {
    let seed = std::env::var(\"LAB_SEED\").unwrap();
    u64::from_str_radix(seed.trim_start_matches(\"0x\"), 16).unwrap()
}

#[test]
fn majority_2A() {
    assert_eq!(raft::majority(3), 2, \"two leaders\");
}

#[test]
fn votes_once_X() {
    assert!(seed() < 3 || !raft::grants(true), \"two | votes\\nin one term\");
}

#[test]
fn untagged() {
    panic!(\"nobody selects this test\");
}
";

/// A workspace with a lab, a catalogue and a Git repository, and a folder for copies.
pub(crate) struct Sandbox {
    folder: TempDir,
}

impl Sandbox {
    /// Creates the workspace with these bugs: name, kind, old code, new code.
    pub(crate) fn new(bugs: &[(&str, &str, &str, &str)]) -> Self {
        let sandbox = Sandbox { folder: tempfile::tempdir().unwrap() };
        std::fs::create_dir(sandbox.scratch()).unwrap();
        sandbox.write("Cargo.toml", "[workspace]\nresolver = \"3\"\nmembers = [\"raft\"]\n");
        sandbox.write("raft/Cargo.toml", "[package]\nname = \"raft\"\nedition = \"2024\"\n");
        sandbox.write("raft/src/lib.rs", LAB_SOURCE);
        sandbox.write("raft/tests/raft.rs", LAB_TESTS);
        sandbox.write(".gitignore", "/target\n/ignored\n");
        sandbox.git("init --quiet");
        sandbox.git("add --all");
        for (name, kind, old, new) in bugs {
            sandbox.write("raft/src/lib.rs", &LAB_SOURCE.replace(old, new));
            let diff = sandbox.git("diff -U1");
            let header = format!(
                "Title: the bug {name}\nBreaks: the promise of {name}\nSource: section 5\n\
                 Mistake: a student\nKind: {kind}\nCause: votes\n"
            );
            sandbox.write(&format!("course/bugs/raft/{name}.patch"), &format!("{header}\n{diff}"));
        }
        sandbox.write("raft/src/lib.rs", LAB_SOURCE);
        sandbox.git("add --all");
        sandbox.git("-c user.name=a -c user.email=a commit --quiet --message a");
        sandbox
    }

    pub(crate) fn root(&self) -> PathBuf {
        self.folder.path().join("labs")
    }

    /// Returns the folder for temporary files.
    pub(crate) fn scratch(&self) -> PathBuf {
        self.folder.path().join("scratch")
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        let path = self.root().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    pub(crate) fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.root().join(name)).unwrap()
    }

    pub(crate) fn git(&self, arguments: &str) -> String {
        let mut git = Command::new("git");
        let output = git.args(arguments.split(' ')).current_dir(self.root()).output().unwrap();
        assert!(output.status.success(), "{arguments}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Returns the command that runs bughunt on the workspace.
    pub(crate) fn bughunt(&self, arguments: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_bughunt"));
        command.args(arguments.split_whitespace()).current_dir(self.root()).stdin(Stdio::null());
        command.args(["--manifest-path", "Cargo.toml"]).env("TMPDIR", self.scratch());
        command.env_remove("CARGO_TARGET_DIR");
        command
    }

    /// Runs bughunt, and checks that it changes no source and leaves no temporary file.
    #[track_caller]
    pub(crate) fn run(&self, status: i32, arguments: &str) -> ChildOutput {
        let before = self.git("status --porcelain");
        let output = ChildOutput::new(&self.bughunt(arguments).output().unwrap());
        assert_eq!(output.status, Some(status), "{output:#?}");
        self.assert_clean(&before);
        output
    }

    #[track_caller]
    pub(crate) fn assert_clean(&self, status: &str) {
        assert_eq!(self.git("status --porcelain"), status);
        assert_eq!(file_names(&self.scratch()), [] as [&str; 0], "temporary files are left");
    }
}

pub(crate) fn file_names(folder: &Path) -> Vec<String> {
    let name = |entry: std::io::Result<std::fs::DirEntry>| {
        entry.unwrap().file_name().into_string().unwrap()
    };
    let mut names: Vec<String> = std::fs::read_dir(folder).unwrap().map(name).collect();
    names.sort();
    names
}

/// Exit status and output of a bughunt process.
#[derive(Debug)]
pub(crate) struct ChildOutput {
    pub(crate) status: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl ChildOutput {
    pub(crate) fn new(output: &Output) -> Self {
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
        ChildOutput {
            status: output.status.code(),
            stdout: text(&output.stdout),
            stderr: text(&output.stderr),
        }
    }
}
