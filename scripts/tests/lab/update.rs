//! Checks the command line of `lab update`. The package `handout` tests the update itself.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use handout::{checkout, git};

/// Creates a class's repository and a student's workspace, and returns their folders.
fn class_and_student(top: &Path) -> [PathBuf; 2] {
    let [class, student] = ["class", "student"].map(|name| top.join(name));
    let record = r#"{"year": 2024, "labs": ["raft"], "with_solution": [], "kit": {}}"#;
    for (folder, code) in [(&class, "skeleton"), (&student, "mine")] {
        for (name, text) in
            [(".handout.json", record), ("Cargo.toml", "[workspace]\n"), ("raft/src/lib.rs", code)]
        {
            checkout::write(&folder.join(name), text.as_bytes(), false).unwrap();
        }
    }
    git::create(&class, "Start").unwrap();
    [class, student]
}

#[test]
fn update_uses_the_address_and_keeps_the_files_that_a_release_has_saved() {
    let top = tempfile::tempdir().unwrap();
    let [class, student] = class_and_student(top.path());
    let address = include_str!("../releases/9c8ef891/lab-update/address");
    let saved = include_str!("../releases/9c8ef891/lab-update/1/raft/src/lib.rs");
    let state = student.join(".lab-update");
    let address = address.replace("/class", class.to_str().unwrap());
    checkout::write(&state.join("address"), address.as_bytes(), false).unwrap();
    checkout::write(&state.join("1/raft/src/lib.rs"), saved.as_bytes(), false).unwrap();
    fs::write(student.join("raft/src/lib.rs"), "later").unwrap();
    let mut lab = Command::new(env!("CARGO_BIN_EXE_lab"));
    lab.env("SCRIPTS_WORKSPACE", &student).args(["update", "--take", "raft", "--force"]);
    let output = lab.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    for (number, code) in [("1", "mine"), ("2", "later")] {
        assert_eq!(fs::read_to_string(state.join(number).join("raft/src/lib.rs")).unwrap(), code);
    }
}

#[test]
fn update_remembers_the_address_and_passes_on_its_options() {
    let top = tempfile::tempdir().unwrap();
    let [_, student] = class_and_student(top.path());
    for (folder, arguments, message, code) in [
        ("", "update", "add the ADDRESS of your class's repository", "mine"),
        ("raft", "update ../../class", "Up to date", "mine"),
        ("", "update --take raft", "has not released a solution", "mine"),
        ("", "update --take raft --force", "are in .lab-update/1", "skeleton"),
    ] {
        let mut lab = Command::new(env!("CARGO_BIN_EXE_lab"));
        lab.env("SCRIPTS_WORKSPACE", &student).current_dir(student.join(folder));
        let output = lab.args(arguments.split(' ')).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(text.contains(message), "{arguments}: {text}");
        assert_eq!(fs::read_to_string(student.join("raft/src/lib.rs")).unwrap(), code);
    }
}
