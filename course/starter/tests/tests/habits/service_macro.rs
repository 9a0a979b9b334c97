//! The compiler's error for a method of `labrpc::service!` that is written as in a trait.

use std::fs;
use std::process::Command;

const MACRO: &str = include_str!("../../../../../labrpc/src/service_macro.rs");

#[test]
fn a_wrong_argument_list_gets_an_error_with_the_right_form() {
    let folder = tempfile::tempdir().unwrap();
    for arguments in ["args: u64", "&self, args: u64", "u64, u64"] {
        let service = format!("service! {{ service Adder {{ fn add({arguments}) -> u64; }} }}");
        fs::write(folder.path().join("lib.rs"), format!("{MACRO}{service}")).unwrap();
        let mut rustc = Command::new("rustc");
        rustc.args(["--edition=2024", "--crate-type=lib", "--error-format=short", "--out-dir"]);
        let output = rustc.arg(folder.path()).arg(folder.path().join("lib.rs")).output().unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(errors.contains("write each method as `fn name(Args) -> Reply;`"), "{errors}");
    }
}
