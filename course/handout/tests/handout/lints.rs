//! Checks that Clippy flags real std items in a crate without labstd, and suggests the fix.

use crate::support::{CommandExt, Folder, repo_root};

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
    let folder = Folder::new(&[("src/lib.rs", CODE_WITH_REAL_STD)]);
    folder.write("Cargo.toml", "[package]\nname = \"ported\"\nedition = \"2024\"\n[workspace]\n");
    folder.write("clippy.toml", Folder::at(repo_root()).read("clippy.toml"));
    let mut cargo = folder.command(env!("CARGO"), "clippy");
    // These variables would send the output to the kit's own folder, or change the lints.
    for variable in ["CARGO_TARGET_DIR", "RUSTFLAGS", "CLIPPY_CONF_DIR"] {
        cargo.env_remove(variable);
    }
    let text = cargo.run().stderr;
    for item in
        ["macro `std::thread_local`", "method `std::thread::spawn`", "type `std::sync::Mutex`"]
    {
        assert!(text.contains(&format!("use of a disallowed {item}")), "{item}: {text}");
    }
    assert!(text.contains("add the line `#[macro_use] extern crate labstd as std;`"), "{text}");
}
