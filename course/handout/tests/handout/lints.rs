//! Checks that Clippy flags real std items in a crate without labstd, and suggests the fix.

use std::fs;
use std::process::Command;

use crate::support::repo_root;

/// Uses an item of each list in `clippy.toml`.
const CODE_WITH_REAL_STD: &str = "
thread_local! {
    static COUNT: std::cell::Cell<u32> = const { std::cell::Cell::new(0) };
}

pub fn ported() {
    std::thread::spawn(|| COUNT.set(2));
    let _ = std::sync::Mutex::new(0);
}
";

#[test]
fn clippy_flags_real_std_items_and_suggests_labstd() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    write("Cargo.toml", "[package]\nname = \"ported\"\nedition = \"2024\"\n[workspace]\n");
    write("clippy.toml", &fs::read_to_string(repo_root().join("clippy.toml")).unwrap());
    fs::create_dir(folder.path().join("src")).unwrap();
    write("src/lib.rs", CODE_WITH_REAL_STD);
    let mut cargo = Command::new(env!("CARGO"));
    cargo.arg("clippy").current_dir(folder.path());
    // These variables would send the output to the kit's own folder, or change the lints.
    for variable in ["CARGO_TARGET_DIR", "RUSTFLAGS", "CLIPPY_CONF_DIR"] {
        cargo.env_remove(variable);
    }
    let output = cargo.output().unwrap();
    let text = String::from_utf8_lossy(&output.stderr);
    for item in
        ["macro `std::thread_local`", "method `std::thread::spawn`", "type `std::sync::Mutex`"]
    {
        assert!(text.contains(&format!("use of a disallowed {item}")), "{item}: {text}");
    }
    assert!(text.contains("add the line `#[macro_use] extern crate labstd as std;`"), "{text}");
}
