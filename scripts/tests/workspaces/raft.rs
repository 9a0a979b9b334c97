//! Runs dstest on the Raft of this repository, with the real tester.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::process::Command;

use crate::repo_root;

/// Runs a batch that must pass and keep no log. Returns its output. `temporary` is the name
/// of the folder for temporary files.
fn dstest(arguments: &str, temporary: &[u8]) -> String {
    let folder = tempfile::tempdir().unwrap();
    let (logs, temporary) =
        (folder.path().join("out"), folder.path().join(OsStr::from_bytes(temporary)));
    std::fs::create_dir(&temporary).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_dstest"));
    command.args(arguments.split(' ')).arg("-o").arg(&logs);
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("LAB_")) {
        command.env_remove(name);
    }
    // As the launcher does. The tester inherits this variable, and must accept it.
    let output =
        command.env("SCRIPTS_WORKSPACE", repo_root()).env("TMPDIR", temporary).output().unwrap();
    assert!(output.status.success() && !logs.exists(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_part_of_raft_passes() {
    let text = dstest("-n 20 -s 2A TestInitialElection3A -t", b"tmp");
    for part in ["60 runs, 0 failed", "Go s", "System"] {
        assert!(text.contains(part), "{part:?} is missing in {text}");
    }
    let row = text.lines().find(|line| line.starts_with("│ initial_election_2A ")).unwrap();
    let cells: Vec<&str> = row.split('┆').map(str::trim).collect();
    assert_eq!(cells[1..3], ["0", "20"]);
    assert!(cells[3].contains(" ± "), "{row}");
}

#[test]
fn temporary_files_may_have_any_name() {
    let text = dstest("-n 3 initial_election_2A", b"not utf-8 \xff");
    assert!(text.contains("3 runs, 0 failed"), "{text}");
}
