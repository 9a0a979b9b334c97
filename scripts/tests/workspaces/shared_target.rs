//! Tests that the build script of `printing` lets two workspaces share one target folder.

use std::fs;
use std::path::Path;
use std::process::Command;

/// The manifest of the workspace and of its lab.
const MANIFEST: &str = r#"
[package]
name = "raft"
edition = "2024"

[dependencies]
printing = { path = "printing" }

[workspace]
"#;

/// Writes a workspace whose library and test both know its name.
fn write_workspace(folder: &Path, name: &str) {
    let script = include_str!("../../../kit/printing/build.rs");
    let test = format!(r#"#[test] fn x() {{ println!("{name} tests {{}}", raft::NAME) }}"#);
    for (file, text) in [
        ("Cargo.toml", MANIFEST),
        ("printing/Cargo.toml", "[package]\nname = \"printing\"\nedition = \"2024\"\n"),
        ("printing/build.rs", script),
        ("printing/src/lib.rs", ""),
        ("src/lib.rs", &format!("pub const NAME: &str = {name:?};")),
        ("tests/raft.rs", &test),
    ] {
        let path = folder.join(name).join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
}

#[test]
fn each_workspace_runs_its_own_code_and_names_the_other() {
    let scratch = tempfile::tempdir().unwrap();
    let folder = scratch.path().canonicalize().unwrap();
    // All sources are older than the first build, so their times give no reason to rebuild.
    write_workspace(&folder, "alice");
    write_workspace(&folder, "bob");
    let cargo = |name: &str, arguments: &str| {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(arguments.split(' ')).current_dir(folder.join(name));
        let output = cargo.env("CARGO_TARGET_DIR", folder.join("target")).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.success(), "{text}");
        text
    };
    let test = |name: &str| {
        let text = cargo(name, "test --test raft -- --nocapture");
        assert!(text.contains(&format!("{name} tests {name}\n")), "{name}: {text}");
        text
    };
    let warning = |other: &str| format!("target folder with {}, ", folder.join(other).display());

    assert!(!test("alice").contains("warning"));
    assert!(!test("alice").contains("Compiling"), "one workspace alone builds only once");
    assert!(test("bob").contains(&warning("alice")));
    assert!(test("alice").contains(&warning("bob")));
    // Only the library is now from the other workspace.
    cargo("bob", "build");
    test("alice");
}
