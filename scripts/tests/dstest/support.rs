//! Runs dstest as a process, on a small package whose tests fail on purpose.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use serde_json::Value;

pub(crate) use crate::common::{CommandExt, Folder, Output};

/// The folder that Cargo provides for files of tests.
const TARGET_TMPDIR: &str = env!("CARGO_TARGET_TMPDIR");

/// Writes the fake lab, once per process, and returns its `Cargo.toml`. It has the name of a real
/// lab and no dependencies, and compiles with a warning.
pub(crate) fn fake_lab() -> PathBuf {
    static MANIFEST_PATH: OnceLock<PathBuf> = OnceLock::new();
    let write = || {
        let folder = Path::new(TARGET_TMPDIR).join("bad-lab");
        let files = [
            ("Cargo.toml", "[package]\nname = 'raft'\nedition = '2024'\n[workspace]\n"),
            ("src/lib.rs", "fn never_used() {}\n\n#[test]\nfn small_2A() {}\n"),
            ("tests/raft.rs", include_str!("lab/raft.rs")),
            ("tests/apart.rs", "#[test]\nfn apart_2025() {}\n"),
        ];
        write_if_changed(&folder, &files);
        folder.join("Cargo.toml")
    };
    MANIFEST_PATH.get_or_init(write).clone()
}

/// Writes only files that have changed, so that Cargo does not build a package again each time.
pub(crate) fn write_if_changed(folder: &Path, files: &[(&str, &str)]) {
    for (name, text) in files {
        if !std::fs::read_to_string(folder.join(name)).is_ok_and(|old| old == *text) {
            Folder::at(folder).write(name, text);
        }
    }
}

/// Returns the target folder of the package.
pub(crate) fn fake_lab_target() -> PathBuf {
    Path::new(TARGET_TMPDIR).join("bad-lab-target")
}

impl Folder {
    /// Returns the command that runs dstest outside of any workspace.
    pub(crate) fn bare_command(&self, arguments: &str) -> Command {
        self.command(env!("CARGO_BIN_EXE_dstest"), arguments)
    }

    /// Returns the command that runs dstest on the fake lab, by default with two workers and logs
    /// in `out`.
    pub(crate) fn dstest(&self, arguments: &str) -> Command {
        let mut command = self.bare_command(&format!("-o out -p 2 {arguments} --manifest-path"));
        command.arg(fake_lab()).env("CARGO_TARGET_DIR", fake_lab_target());
        command
    }

    /// Runs dstest on the fake lab to completion.
    pub(crate) fn run(&self, arguments: &str) -> Output {
        self.dstest(arguments).run()
    }

    pub(crate) fn merge(&self, arguments: &str) -> Output {
        self.bare_command(&format!("merge {arguments}")).run()
    }

    /// Returns the names of the logs that were kept.
    pub(crate) fn logs(&self) -> Vec<String> {
        self.names("out").into_iter().filter(|name| name.ends_with(".log")).collect()
    }
}

/// Runs dstest on the fake lab, in a new folder.
pub(crate) fn dstest(arguments: &str) -> Output {
    Folder::new(&[]).run(arguments)
}

impl Output {
    /// Returns the cells of a test's row in the table.
    #[track_caller]
    pub(crate) fn row(&self, test: &str) -> Vec<&str> {
        let mut lines = self.stdout.lines().filter(|line| line.starts_with('│'));
        let line = lines.find(|line| line.split_whitespace().nth(1) == Some(test));
        let line = line.unwrap_or_else(|| panic!("no row for {test} in {self:#?}"));
        line.trim_matches('│').split('┆').map(str::trim).collect()
    }
}

/// Returns the failed seeds of the first test in a JSON file, in order.
pub(crate) fn failed_seeds(results: &Value) -> Vec<u64> {
    let failures = results["tests"][0]["failures"].as_array().unwrap();
    let seed = |failure: &Value| {
        let text = failure["seed"].as_str().unwrap();
        u64::from_str_radix(text.strip_prefix("0x").unwrap(), 16).unwrap()
    };
    let mut seeds: Vec<u64> = failures.iter().map(seed).collect();
    seeds.sort_unstable();
    seeds
}

/// Returns whether a process runs. A zombie does not.
pub(crate) fn is_running(id: u32) -> bool {
    // SAFETY: signal 0 only checks whether the process exists.
    let there = unsafe { libc::kill(id.try_into().unwrap(), 0) } == 0;
    let state = std::fs::read_to_string(format!("/proc/{id}/stat")).unwrap_or_default();
    there && !state.contains(") Z ")
}
