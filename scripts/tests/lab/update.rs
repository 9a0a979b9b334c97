//! Checks the command line of `lab update`. The package `handout` tests the update itself.

use std::fs;
use std::process::Command;

use handout::{checkout, git};

#[test]
fn update_remembers_the_address_and_passes_on_its_options() {
    let top = tempfile::tempdir().unwrap();
    let [class, student] = ["class", "student"].map(|name| top.path().join(name));
    let record = r#"{"year": 2024, "labs": ["raft"], "with_solution": [], "kit": {}}"#;
    for (folder, code) in [(&class, "skeleton"), (&student, "mine")] {
        for (name, text) in
            [(".handout.json", record), ("Cargo.toml", "[workspace]\n"), ("raft/src/lib.rs", code)]
        {
            checkout::write(&folder.join(name), text.as_bytes(), false).unwrap();
        }
    }
    git::create(&class, "Start").unwrap();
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
