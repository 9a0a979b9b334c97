//! Checks which workspace dstest and the other tools choose.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::common::repo_root;
use crate::support::{CommandExt, Folder, fake_lab, fake_lab_target};

/// Returns the root of the package whose tests fail on purpose.
fn lab_root() -> PathBuf {
    fake_lab().parent().unwrap().canonicalize().unwrap()
}

/// The arguments of a run that fails.
fn failing_args(sandbox: &Folder) -> String {
    format!("-n 1 --seed-start 7 fails_2B -o {}", sandbox.path("out").display())
}

#[test]
fn dstest_tests_the_workspace_around_the_current_folder() {
    let sandbox = Folder::new(&[]);
    let mut dstest = sandbox.bare_command(&failing_args(&sandbox));
    dstest.current_dir(lab_root().join("src"));
    let output = dstest.env("CARGO_TARGET_DIR", fake_lab_target()).run();
    output.assert(1, &["1 run, 1 failed", "LAB_SEED=0x7 cargo test -p raft fails_2B"]);
    let line = format!("workspace: {}\n", lab_root().display());
    assert!(output.stderr.starts_with(&line), "{output:#?}");
}

#[test]
fn every_program_names_the_workspace_around_the_current_folder() {
    let sandbox = Folder::new(&[("Cargo.toml", "[workspace]\n"), ("below/file", "")]);
    let top = sandbox.root.display().to_string();
    for (program, argument, cause) in [
        (env!("CARGO_BIN_EXE_lab"), "status", "is not a workspace from scripts/handout"),
        (env!("CARGO_BIN_EXE_dstest"), "2A", "has no labs"),
        (env!("CARGO_BIN_EXE_test-mr"), "quiet", "has no lab mapreduce"),
        (env!("CARGO_BIN_EXE_test-mr-many"), "1", "has no lab mapreduce"),
    ] {
        let output = sandbox.command(program, argument).current_dir(sandbox.path("below")).run();
        let lines: Vec<&str> = output.stderr.lines().collect();
        let [first, error] = lines[..] else { panic!("{program}: {output:#?}") };
        assert_eq!(first, format!("workspace: {top}"));
        assert!(error.contains(&top) && error.contains(cause), "{program}: {error}");
        assert_ne!(output.status, Some(0));
    }
}

#[test]
fn dstest_needs_a_workspace() {
    let error = "error: run this program inside a workspace with labs: could not find `Cargo.toml`";
    assert!(Folder::new(&[]).bare_command("2A").run().error().starts_with(error));
}

/// Writes a workspace with the kit's launcher and aliases, and with these settings for Cargo. Its
/// dstest only prints its workspace and its arguments.
fn add_launcher(top: &Folder, settings: &str) {
    let kit = Folder::at(repo_root());
    let manifest =
        "[package]\nname = 'scripts'\nedition = '2024'\n[features]\ndstest = []\n[workspace]";
    let program = r#"fn main() {
        let workspace = std::env::var("SCRIPTS_WORKSPACE").unwrap_or_default();
        print!("{workspace} {:?}", Vec::from_iter(std::env::args().skip(1)));
        std::process::exit(1)
    }"#;
    top.write("scripts/dstest", kit.read("scripts/dstest"));
    top.write("scripts/launch.sh", kit.read("scripts/launch.sh"));
    top.write(".cargo/config.toml", kit.read(".cargo/config.toml") + settings);
    top.write("Cargo.toml", manifest);
    top.write("src/bin/dstest.rs", program);
}

#[test]
fn launchers_and_aliases_work_wherever_cargo_builds() {
    let top = Folder::new(&[]).enter("my labs");
    let host = Command::new("rustc").args(["--print", "host-tuple"]).run().stdout;
    add_launcher(&top, &format!("[build]\ntarget-dir = 'built'\ntarget = '{}'", host.trim()));
    let start = |program: &str, first: &Path, from: &Path| {
        let mut command = Command::new(program);
        command.arg(first).args(["--help", "a b"]).current_dir(from);
        command.env_remove("CARGO_TARGET_DIR").env_remove("CARGO_BUILD_TARGET_DIR").run()
    };
    let launch = |from: &Path| start("sh", &top.path("scripts/dstest"), from);
    let printed = format!(r#"{} ["--help", "a b"]"#, top.root.display());

    let first = launch(&top.path("src"));
    first.assert(1, &[&printed]);
    assert!(first.stderr.contains("Compiling") && !top.has("target"), "{first:#?}");
    // Any other Cargo on this machine can make this one wait.
    let again = launch(&top.root).stderr;
    assert!(again.lines().all(|line| line.contains("Blocking waiting for file lock")), "{again}");
    start("cargo", "dstest".as_ref(), &top.path("src")).assert(1, &[r#" ["--help", "a b"]"#]);
    launch(top.root.parent().unwrap()).assert(1, &[&printed]);

    top.write("src/bin/dstest.rs", "no Rust");
    launch(&top.root).assert(2, &[]);
}

#[test]
fn a_redirected_launcher_prints_during_the_build() {
    let top = Folder::new(&[]);
    add_launcher(&top, "");
    let waits_for_output = r#"fn main() {
        assert!((0..3000).any(|_| {
            std::thread::sleep(std::time::Duration::from_millis(20));
            std::fs::read_to_string("log").unwrap().contains("Compiling")
        }));
    }"#;
    top.write("build.rs", waits_for_output);
    let mut shell = top.command("sh", "-c");
    shell.arg("sh scripts/dstest 2>log").env("CARGO_TARGET_DIR", "target").run().assert(1, &["[]"]);
}

#[test]
fn a_launcher_keeps_its_own_workspace() {
    let sandbox = Folder::new(&[]);
    let launch = |from: &Path| {
        let mut dstest = sandbox.bare_command(&failing_args(&sandbox));
        dstest.env("SCRIPTS_WORKSPACE", lab_root()).env("CARGO_TARGET_DIR", fake_lab_target());
        dstest.current_dir(from).run()
    };

    let inside = launch(&lab_root());
    inside.assert(1, &["cargo test -p raft fails_2B"]);
    assert!(!inside.stderr.contains("workspace: "), "{inside:#?}");

    sandbox.write("Cargo.toml", "[workspace]\n");
    let outside = launch(&sandbox.root);
    outside.assert(1, &["cargo test --manifest-path ", "bad-lab/Cargo.toml"]);
    let line = format!("workspace: {}\n", lab_root().display());
    assert!(outside.stderr.starts_with(&line), "{outside:#?}");
}
