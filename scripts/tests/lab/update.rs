//! Checks the command line of `lab update`. The package `handout` tests the update itself.

use crate::common::{CommandExt, Folder, assert_snapshot, str};
use crate::workspace;

/// Creates a class's repository and a student's workspace.
fn class_and_student() -> [Folder; 2] {
    let [class, student] = [workspace(2024, "raft"), workspace(2024, "raft")];
    class.write("raft/src/lib.rs", "skeleton");
    student.write("raft/src/lib.rs", "mine");
    handout::git::create(&class.root, "Start").unwrap();
    [class, student]
}

#[test]
fn update_uses_the_address_and_keeps_the_files_that_a_release_has_saved() {
    let [class, student] = class_and_student();
    let address = include_str!("../releases/9c8ef891/lab-update/address");
    let saved = include_str!("../releases/9c8ef891/lab-update/1/raft/src/lib.rs");
    student.write(".lab-update/address", address.replace("/class", class.root.to_str().unwrap()));
    student.write(".lab-update/1/raft/src/lib.rs", saved);
    student.write("raft/src/lib.rs", "later");
    student.lab("update --take raft --force").exits(0);
    assert_eq!(student.read(".lab-update/1/raft/src/lib.rs"), "mine");
    assert_eq!(student.read(".lab-update/2/raft/src/lib.rs"), "later");
}

#[test]
fn update_remembers_the_address_and_passes_on_its_options() {
    let [class, student] = class_and_student();
    let relative = format!("update ../../{}", class.root.file_name().unwrap().display());
    let mut messages = student.lab("update").exits(2).stderr;
    messages += &student.lab(&relative).current_dir(student.path("raft")).exits(0).stdout;
    messages += &student.lab("update --take raft").exits(2).stderr;
    assert_eq!(student.read("raft/src/lib.rs"), "mine");
    student.lab("update --take raft --force").run().assert(0, &[" .lab-update/1"]);
    assert_eq!(student.read("raft/src/lib.rs"), "skeleton");
    let snapshot = str![[r#"
error: no address is remembered: add the ADDRESS of your class's repository
Up to date.
error: the class has not released a solution of raft: to replace your code with the skeleton, add --force
"#]];
    assert_snapshot(&messages, snapshot);
}
