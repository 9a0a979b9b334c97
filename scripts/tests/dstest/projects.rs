//! Checks that dstest agrees with `cargo test` on a project that is not a lab.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::support::{CommandExt, Folder, Output, write_if_changed};

const MANIFEST: &str = r#"
[package]
name = "votes"
version = "0.3.1"
edition = "2024"

[workspace]

[dependencies]
note.path = "note"

[features]
sim = []

[[test]]
name = "alone"
harness = false

[[test]]
name = "gated"
required-features = ["sim"]
"#;

const LIBRARY: &str = r#"
#[derive(note::Note)]
pub struct Vote;

#[test]
fn has_variables() {
    let variable = |name| std::env::var(name).expect(name);
    let found = ["CLUSTER_SIZE", "BUILT_BY", "CARGO_PKG_VERSION"].map(variable);
    assert_eq!(found, ["3", "script", "0.3.1"]);
}

#[test]
fn returns_an_error() -> Result<(), &'static str> {
    if std::env::var("LAB_SEED").unwrap() == "0x65" { Err("no quorum") } else { Ok(()) }
}

#[test]
#[ignore = "only at night"]
fn soak() {
    assert_ne!(std::env::var("LAB_SEED").unwrap(), "0x65", "tired");
}

#[test]
fn twin() {
    assert_ne!(std::env::var("LAB_SEED").unwrap(), "0x65", "apart");
}
"#;

/// A proc macro that prints. Its test binary cannot start without Cargo's library path.
const PROC_MACRO_SOURCE: &str = r#"
#[proc_macro_derive(Note)]
pub fn note(_: proc_macro::TokenStream) -> proc_macro::TokenStream {
    println!("deriving Note");
    proc_macro::TokenStream::new()
}

#[test]
fn twin() {}
"#;

const FILES: [(&str, &str); 9] = [
    ("Cargo.toml", MANIFEST),
    (".cargo/config.toml", "[env]\nCLUSTER_SIZE = '3'\n"),
    ("build.rs", r#"fn main() { println!("cargo::rustc-env=BUILT_BY=script") }"#),
    ("src/lib.rs", LIBRARY),
    ("src/main.rs", "fn main() {}\n#[test]\nfn of_program() {}\n"),
    ("tests/alone.rs", r#"fn main() { assert_ne!(std::env::var("LAB_SEED").unwrap(), "0x65") }"#),
    ("tests/gated.rs", "#[test]\nfn simulated() {}\n"),
    ("note/Cargo.toml", "[package]\nname = 'note'\nedition = '2024'\n[lib]\nproc-macro = true\n"),
    ("note/src/lib.rs", PROC_MACRO_SOURCE),
];

fn project() -> &'static Path {
    static PROJECT_FOLDER: OnceLock<PathBuf> = OnceLock::new();
    PROJECT_FOLDER.get_or_init(|| {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("project");
        write_if_changed(&folder, &FILES);
        folder
    })
}

fn run(command: &mut Command) -> Output {
    command.current_dir(project()).env("CARGO_TARGET_DIR", project().join("target")).run()
}

fn dstest(arguments: &str) -> Output {
    let sandbox = Folder::new(&[]);
    run(sandbox.bare_command(arguments).arg("-o").arg(sandbox.path("out")))
}

#[test]
fn all_tests_pass_that_pass_with_cargo() {
    let output = dstest("-n 2 --seed-start 0 all");
    output.assert(0, &["12 runs, 0 failed"]);
    for test in ["has_variables", "of_program", "alone", "votes:twin", "note:twin"] {
        assert_eq!(output.row(test)[1..3], ["0", "2"]);
    }
    assert!(output.stderr.contains("ignored: soak; --include-ignored runs them\n"), "{output:#?}");
}

#[test]
fn each_failure_has_its_message_and_a_command_that_repeats_it() {
    let output = dstest("-n 2 --seed-start 100 --include-ignored all");
    output
        .assert(1, &["14 runs, 4 failed", "1x Error: \"no quorum\"", "Failed test votes:twin - "]);
    let commands = output.stdout.lines().filter_map(|line| line.strip_prefix("    seed 0x65: "));
    let statuses = commands.map(|line| run(Command::new("sh").args(["-c", line])));
    let failed = statuses.filter(|again| again.status == Some(101));
    assert_eq!(failed.count(), 4, "{output:#?}");
}

#[test]
fn a_batch_without_tests_does_not_pass() {
    let output = dstest("soak");
    output.assert_stderr(2, &["no test is left to run; ignored: soak"]);
    dstest("-n 1 --seed-start 0 --ignored all").assert(0, &["1 run, 0 failed"]);
}

#[test]
fn features_choose_tests() {
    dstest("simulated").assert(2, &[]);
    dstest("-n 1 --features sim simulated").assert(0, &["1 run, 0 failed"]);
    let output = dstest("-n 1 --seed-start 101 --all-features alone");
    output.assert(1, &["cargo test --all-features -p votes --test alone"]);
}

/// One command for both labs would give Raft's dependency the feature that only kvraft asks for.
#[test]
fn each_lab_has_the_features_of_its_own_cargo_test() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("two-labs");
    let test =
        |expected| format!("#[test]\nfn same_X() {{ assert_eq!(kit::HAS_MORE, {expected}); }}");
    let lab = |name, features| {
        format!(
            "package.name = '{name}'\ndependencies.kit = {{ path = '../kit', features = {features} }}"
        )
    };
    let files = [
        ("Cargo.toml", "workspace = { members = ['raft', 'kvraft'], resolver = '3' }"),
        ("kit/Cargo.toml", "package.name = 'kit'\nfeatures.more = []"),
        ("kit/src/lib.rs", "pub const HAS_MORE: bool = cfg!(feature = \"more\");"),
        ("raft/Cargo.toml", &lab("raft", "[]")),
        ("raft/tests/raft.rs", &test(false)),
        ("kvraft/Cargo.toml", &lab("kvraft", "['more']")),
        ("kvraft/tests/kvraft.rs", &test(true)),
    ];
    write_if_changed(&folder, &files);
    let sandbox = Folder::new(&[]);
    let mut dstest = sandbox.bare_command("-n 1 same_X --manifest-path");
    dstest.arg(folder.join("Cargo.toml")).env("CARGO_TARGET_DIR", folder.join("target"));
    dstest.run().assert(0, &["2 runs, 0 failed"]);
}
