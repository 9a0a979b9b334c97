//! For wrong input, `lab` prints one line that names the mistake.

use crate::lab;

#[test]
fn invalid_input_prints_one_error_line() {
    for (arguments, message) in [
        (vec!["submit", "2A"], "is not a workspace from scripts/handout"),
        (vec!["explain", "figure_9_2C"], "the nearest names: figure_8_2C"),
        (vec!["explain", "2A", "--seed", "0xg"], "a seed is a 64-bit number"),
        (vec!["grades"], "unrecognized subcommand 'grades'"),
    ] {
        let output = lab(&arguments);
        let stderr = String::from_utf8(output.stderr).unwrap();
        let errors: Vec<_> = stderr.lines().filter(|line| !line.starts_with("warning")).collect();
        assert_eq!((output.status.code(), errors.len()), (Some(2), 1), "{arguments:?}: {stderr}");
        assert!(errors[0].contains(message), "{arguments:?}: {stderr}");
    }
}

/// The rejection comes before the build, which would succeed on macOS and Windows.
#[test]
fn submit_rejects_a_file_name_with_the_wrong_case() {
    let folder = tempfile::tempdir().unwrap();
    let record = r#"{"year": 2024, "labs": ["kvsrv"], "with_solution": [], "kit": {}}"#;
    for (name, text) in [
        (".handout.json", record),
        ("Cargo.toml", "[workspace]"),
        ("kvsrv/src/lib.rs", "mod common;"),
        ("kvsrv/src/Common.rs", ""),
    ] {
        handout::checkout::write(&folder.path().join(name), text.as_bytes(), false).unwrap();
    }
    let mut lab = std::process::Command::new(env!("CARGO_BIN_EXE_lab"));
    let output =
        lab.args(["submit", "2"]).env("SCRIPTS_WORKSPACE", folder.path()).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    assert!(stderr.contains("Common.rs must have the name"), "{stderr}");
}

/// Nothing in this workspace compiles, so the messages come from the manifests.
#[test]
fn submit_and_status_name_a_forbidden_crate() {
    let folder = tempfile::tempdir().unwrap();
    let record = r#"{"year": 2024, "labs": ["kvsrv"], "with_solution": [], "kit": {}}"#;
    let manifest = "package.name = 'kvsrv'\n[dependencies]\nparking-lot = '0.12'\n\
                    iter-tools = '1'\nunused = '1'\n[dev-dependencies]\nfor_tests = '1'";
    for (name, text) in [
        (".handout.json", record),
        ("Cargo.toml", "[workspace]"),
        ("kit/originals/kvsrv.toml", "[dependencies]\nparking_lot.workspace = true"),
        ("kvsrv/Cargo.toml", manifest),
        ("kvsrv/src/lib.rs", "use {for_tests::A, iter_tools::B, parking_lot::C}; mod unused_d {}"),
    ] {
        handout::checkout::write(&folder.path().join(name), text.as_bytes(), false).unwrap();
    }
    for (arguments, status) in [("submit 2", 2), ("status", 0)] {
        let mut lab = std::process::Command::new(env!("CARGO_BIN_EXE_lab"));
        lab.args(arguments.split(' ')).env("SCRIPTS_WORKSPACE", folder.path());
        let output = lab.output().unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(status), "{stderr}");
        assert_eq!(stderr.matches("cargo remove").count(), 1, "{stderr}");
        assert!(stderr.contains("`cargo remove -p kvsrv iter-tools`"), "{stderr}");
    }
}
