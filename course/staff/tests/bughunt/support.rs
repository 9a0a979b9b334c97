//! Runs bughunt as a process, on a small workspace with its own catalogue.

use std::path::PathBuf;
use std::process::Command;

use crate::common::{CommandExt, Folder, Output};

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

impl Folder {
    /// Creates a workspace with a lab, a Git repository and a catalogue of these bugs: name, kind,
    /// old code, new code.
    pub(crate) fn with_bugs(bugs: &[(&str, &str, &str, &str)]) -> Self {
        let sandbox = Folder::new(&[]).enter("labs");
        std::fs::create_dir(sandbox.scratch()).unwrap();
        sandbox.write("Cargo.toml", "[workspace]\nresolver = \"3\"\nmembers = [\"raft\"]\n");
        sandbox.write("raft/Cargo.toml", "[package]\nname = \"raft\"\nedition = \"2024\"\n");
        sandbox.write("raft/src/lib.rs", LAB_SOURCE);
        sandbox.write("raft/tests/raft.rs", LAB_TESTS);
        sandbox.write(".gitignore", "/target\n/ignored\n");
        sandbox.git("init --quiet");
        sandbox.git("add --all");
        for (name, kind, old, new) in bugs {
            sandbox.write("raft/src/lib.rs", LAB_SOURCE.replace(old, new));
            let diff = sandbox.git("diff -U1");
            let header = format!(
                "Title: the bug {name}\nBreaks: the promise of {name}\nSource: section 5\n\
                 Mistake: a student\nKind: {kind}\nCause: votes\n"
            );
            sandbox.write(&format!("course/bugs/raft/{name}.patch"), format!("{header}\n{diff}"));
        }
        sandbox.write("raft/src/lib.rs", LAB_SOURCE);
        sandbox.git("add --all");
        sandbox.git("commit --quiet --message a");
        sandbox
    }

    /// Returns the folder for temporary files.
    pub(crate) fn scratch(&self) -> PathBuf {
        self.root.with_file_name("scratch")
    }

    /// Returns the command that runs bughunt on the workspace.
    pub(crate) fn bughunt(&self, arguments: &str) -> Command {
        let mut command = self.command(env!("CARGO_BIN_EXE_bughunt"), arguments);
        command.args(["--manifest-path", "Cargo.toml"]).env("TMPDIR", self.scratch());
        command.env_remove("CARGO_TARGET_DIR");
        command
    }

    /// Runs bughunt, and checks that it changes no source and leaves no temporary file.
    #[track_caller]
    pub(crate) fn run(&self, status: i32, arguments: &str) -> Output {
        let before = self.git("status --porcelain");
        let output = self.bughunt(arguments).exits(status);
        self.assert_clean(&before);
        output
    }

    #[track_caller]
    pub(crate) fn assert_clean(&self, status: &str) {
        assert_eq!(self.git("status --porcelain"), status);
        assert!(self.has("../scratch"));
        assert_eq!(self.names("../scratch"), [] as [&str; 0], "temporary files are left");
    }
}
