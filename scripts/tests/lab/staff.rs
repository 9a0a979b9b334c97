//! `lab` hands the commands for instructors over to the kit's grader.

use std::process::Command;

/// A grader that prints its arguments.
const GRADER: &str = r#"fn main() {
    print!("{:?}", Vec::from_iter(std::env::args().skip(1)));
    std::process::exit(1)
}"#;

#[test]
fn the_grader_gets_the_arguments_and_decides_the_status() {
    let kit = tempfile::tempdir().unwrap();
    let manifest = "[package]\nname = 'staff'\nedition = '2024'\n[workspace]";
    for (name, text) in [("Cargo.toml", manifest), ("src/bin/grader.rs", GRADER)] {
        handout::checkout::write(&kit.path().join(name), text.as_bytes(), false).unwrap();
    }
    let lab = |arguments: &[&str]| {
        let mut lab = Command::new(env!("CARGO_BIN_EXE_lab"));
        lab.env("SCRIPTS_WORKSPACE", kit.path()).env("CARGO_TARGET_DIR", kit.path().join("target"));
        let output = lab.args(arguments).output().unwrap();
        (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    };
    let (status, error) = lab(&["grade", "."]);
    assert!(status == Some(2) && error.contains("this workspace is for students"), "{error}");

    std::fs::create_dir_all(kit.path().join("course/starter")).unwrap();
    for arguments in
        [&["grade", "a b", "--all"][..], &["check"], &["merge", "-h"], &["help", "gradescope"]]
    {
        assert_eq!(lab(arguments), (Some(1), format!("{arguments:?}")));
    }
    let (_, help) = lab(&["--help"]);
    assert!(help.contains("\n  gradescope  Write the archive"), "{help}");
}
