//! Checks which workspace dstest and the other tools choose.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::{ChildOutput, Sandbox, fake_lab, fake_lab_target};

fn run(command: &mut Command) -> ChildOutput {
    ChildOutput::new(command.output().unwrap())
}

/// Returns the root of the package whose tests fail on purpose.
fn lab_root() -> PathBuf {
    fake_lab().parent().unwrap().canonicalize().unwrap()
}

/// The arguments of a run that fails.
fn failing_args(sandbox: &Sandbox) -> String {
    format!("-n 1 --seed-start 7 fails_2B -o {}", sandbox.path("out").display())
}

#[test]
fn dstest_tests_the_workspace_around_the_current_folder() {
    let sandbox = Sandbox::new();
    let mut dstest = sandbox.bare_command(&failing_args(&sandbox));
    let output =
        run(dstest.current_dir(lab_root().join("src")).env("CARGO_TARGET_DIR", fake_lab_target()));
    output.assert(1, &["1 run, 1 failed", "LAB_SEED=0x7 cargo test -p raft fails_2B"]);
    assert!(
        output.stderr.starts_with(&format!("workspace: {}\n", lab_root().display())),
        "{output:#?}"
    );
}

#[test]
fn every_program_names_the_workspace_around_the_current_folder() {
    let sandbox = Sandbox::new();
    fs::write(sandbox.path("Cargo.toml"), "[workspace]\n").unwrap();
    fs::create_dir(sandbox.path("below")).unwrap();
    let top = sandbox.folder.path().canonicalize().unwrap().display().to_string();
    for (program, argument, cause) in [
        (env!("CARGO_BIN_EXE_lab"), "status", "is not a workspace from scripts/handout"),
        (env!("CARGO_BIN_EXE_dstest"), "2A", "has no labs"),
        (env!("CARGO_BIN_EXE_test-mr"), "quiet", "has no lab mapreduce"),
        (env!("CARGO_BIN_EXE_test-mr-many"), "1", "has no lab mapreduce"),
    ] {
        let output = run(Command::new(program).arg(argument).current_dir(sandbox.path("below")));
        let lines: Vec<&str> = output.stderr.lines().collect();
        let [first, error] = lines[..] else { panic!("{program}: {output:#?}") };
        assert_eq!(first, format!("workspace: {top}"));
        assert!(error.contains(&top) && error.contains(cause), "{program}: {error}");
        assert_ne!(output.status, Some(0));
    }
}

#[test]
fn dstest_needs_a_workspace() {
    let output = run(&mut Sandbox::new().bare_command("2A"));
    output.assert(2, &[]);
    let error = "error: run this program inside a workspace with labs: could not find `Cargo.toml`";
    assert!(output.stderr.starts_with(error) && output.stderr.lines().count() == 1, "{output:#?}");
}

/// Writes a workspace with the kit's launcher and aliases, and with these settings for Cargo. Its
/// dstest only prints its workspace and its arguments.
#[cfg(unix)]
fn add_launcher(top: &Path, settings: &str) {
    let kit = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let kit_file = |name| (name, fs::read_to_string(kit.join(name)).unwrap());
    let (name, aliases) = kit_file(".cargo/config.toml");
    let manifest =
        "[package]\nname = 'scripts'\nedition = '2024'\n[features]\ndstest = []\n[workspace]";
    let program = r#"fn main() {
        let workspace = std::env::var("SCRIPTS_WORKSPACE").unwrap_or_default();
        print!("{workspace} {:?}", Vec::from_iter(std::env::args().skip(1)));
        std::process::exit(1)
    }"#;
    for (name, text) in [
        kit_file("scripts/dstest"),
        kit_file("scripts/launch.sh"),
        (name, aliases + settings),
        ("Cargo.toml", manifest.to_owned()),
        ("src/bin/dstest.rs", program.to_owned()),
    ] {
        fs::create_dir_all(top.join(name).parent().unwrap()).unwrap();
        fs::write(top.join(name), text).unwrap();
    }
}

#[test]
#[cfg(unix)]
fn launchers_and_aliases_work_wherever_cargo_builds() {
    let sandbox = Sandbox::new();
    let top = sandbox.folder.path().canonicalize().unwrap().join("my labs");
    let host = run(Command::new("rustc").args(["--print", "host-tuple"])).stdout;
    add_launcher(&top, &format!("[build]\ntarget-dir = 'built'\ntarget = '{}'", host.trim()));
    let start = |program: &str, first: &Path, from: &Path| {
        let mut command = Command::new(program);
        command.arg(first).args(["--help", "a b"]).current_dir(from);
        run(command.env_remove("CARGO_TARGET_DIR").env_remove("CARGO_BUILD_TARGET_DIR"))
    };
    let launch = |from: &Path| start("sh", &top.join("scripts/dstest"), from);
    let printed = format!(r#"{} ["--help", "a b"]"#, top.display());

    let first = launch(&top.join("src"));
    first.assert(1, &[&printed]);
    assert!(first.stderr.contains("Compiling") && !top.join("target").exists(), "{first:#?}");
    // Any other Cargo on this machine can make this one wait.
    let again = launch(&top).stderr;
    assert!(again.lines().all(|line| line.contains("Blocking waiting for file lock")), "{again}");
    start("cargo", "dstest".as_ref(), &top.join("src")).assert(1, &[r#" ["--help", "a b"]"#]);
    launch(sandbox.folder.path()).assert(1, &[&printed]);

    fs::write(top.join("src/bin/dstest.rs"), "no Rust").unwrap();
    launch(&top).assert(2, &[]);
}

#[test]
#[cfg(unix)]
fn a_redirected_launcher_prints_during_the_build() {
    let top = tempfile::tempdir().unwrap();
    add_launcher(top.path(), "");
    let waits_for_output = r#"fn main() {
        assert!((0..3000).any(|_| {
            std::thread::sleep(std::time::Duration::from_millis(20));
            std::fs::read_to_string("log").unwrap().contains("Compiling")
        }));
    }"#;
    fs::write(top.path().join("build.rs"), waits_for_output).unwrap();
    let mut shell = Command::new("sh");
    shell.args(["-c", "sh scripts/dstest 2>log"]).env("CARGO_TARGET_DIR", "target");
    run(shell.current_dir(&top)).assert(1, &["[]"]);
}

#[test]
fn a_launcher_keeps_its_own_workspace() {
    let sandbox = Sandbox::new();
    let launch = |from: &Path| {
        let mut dstest = sandbox.bare_command(&failing_args(&sandbox));
        dstest.env("SCRIPTS_WORKSPACE", lab_root()).env("CARGO_TARGET_DIR", fake_lab_target());
        run(dstest.current_dir(from))
    };

    let inside = launch(&lab_root());
    inside.assert(1, &["cargo test -p raft fails_2B"]);
    assert!(!inside.stderr.contains("workspace: "), "{inside:#?}");

    fs::write(sandbox.path("Cargo.toml"), "[workspace]\n").unwrap();
    let outside = launch(sandbox.folder.path());
    outside.assert(1, &["cargo test --manifest-path ", "bad-lab/Cargo.toml"]);
    let line = format!("workspace: {}\n", lab_root().display());
    assert!(outside.stderr.starts_with(&line), "{outside:#?}");
}
