//! Checks that bad input gets one error that names its cause, and changes no file.

use super::fixture::{Folder, MANIFEST, class_and_student};
use super::{RAFT, TEST};

#[test]
fn a_wrong_repository_or_lab_is_refused() {
    let (top, class, student) = class_and_student();
    student.refuses("../typo", "typo' does not exist");
    student.refuses("../class --take paxos", "no lab `paxos`: choose from kvraft, raft");
    student.write("Cargo.toml", "[workspace\n");
    student.refuses("../class", "Cargo.toml:1: ");
    let other = Folder::at(top.path("other"));
    other.write("notes", "");
    other.git("init");
    student.refuses("../other", "not the repository of a class");
    other.commit();
    student.refuses("../other --force", "not the repository of a class");
    class.publish(2024, &[]);
    student.refuses("../class --force", "labs of 2024, but your workspace has those of 2023");
    class.write(".handout.json", "<<<<<<<");
    class.commit();
    student.refuses("../class", "the class's .handout.json is damaged");
    class.remove("Cargo.toml");
    class.publish(2023, &[]);
    student.refuses("../class", "not the repository of a class");
}

#[test]
fn unresolved_conflicts_are_refused() {
    let (_top, class, _) = class_and_student();
    let student = class.clone_as("clone");
    for (folder, text) in [(&class, "new"), (&student, "mine")] {
        folder.write(RAFT, text);
        folder.commit();
    }
    student.try_git("pull --no-rebase").exits(1);
    student.refuses("../class", "raft/src/raft.rs has an unresolved conflict");

    // The workspace is a subfolder of the repository.
    let outer = Folder::at(student.root.with_file_name("outer"));
    outer.write("notes", "");
    class.git("clone . ../outer/labs");
    outer.remove("labs/.git");
    outer.git("init --initial-branch=first");
    outer.commit();
    for (command, text) in [("switch --create second", "one"), ("switch first", "other")] {
        outer.git(command);
        outer.write(&format!("labs/{RAFT}"), text);
        outer.commit();
    }
    outer.try_git("merge second").exits(1);
    let inner = Folder::at(outer.path("labs"));
    inner.refuses("../../class", "raft/src/raft.rs has an unresolved conflict");
}

#[test]
fn a_file_in_the_way_is_refused() {
    let (_top, class, student) = class_and_student();
    class.remove("staff/notes");
    for name in ["shardkv/Cargo.toml", "raft/tests/raft/new.rs", "staff/notes/2", "staff/plan"] {
        class.write(name, "");
    }
    class.publish(2023, &[]);
    for (own, obstacle) in [
        (".lab-update", ".lab-update"),
        ("shardkv", "shardkv"),
        ("shardkv/src/lib.rs", "shardkv"),
        ("raft/tests/raft/new.rs", "raft/tests/raft/new.rs"),
        ("staff/notes", "staff/notes"),
        ("staff/plan/mine", "staff/plan"),
    ] {
        student.write(own, "mine");
        student.refuses("../class", &format!("your {obstacle} is in the way"));
        student.remove(own);
    }
}

#[cfg(unix)]
#[test]
fn nothing_is_written_through_a_link() {
    use std::fs;
    use std::os::unix::fs::symlink;

    let (top, class, student) = class_and_student();
    class.write(TEST, "new");
    class.commit();
    let outside = top.path("outside");
    fs::create_dir(student.path(".lab-update")).unwrap();
    for name in [TEST, "raft/tests", "raft", ".lab-update"] {
        let link = student.path(name);
        fs::rename(&link, &outside).unwrap();
        symlink(&outside, &link).unwrap();
        student.refuses("../class", &format!("error: {name} is a link"));
        student.remove(name);
        fs::rename(&outside, &link).unwrap();
    }
    fs::write(&outside, "mine").unwrap();
    symlink(&outside, student.path("raft/tests/raft/.election.rs.unfinished")).unwrap();
    student.update("../class");
    assert_eq!(fs::read_to_string(outside).unwrap(), "mine");
}

#[test]
fn an_address_is_never_an_option() {
    let (_top, class, student) = class_and_student();
    // The colon keeps this address from becoming an absolute path.
    student.refuses("--upload-pack=:", "strange hostname '--upload-pack=' blocked");
    class.git("clone --bare . ../student/-class");
    assert_eq!(student.update("-class"), "Up to date.");
}

#[test]
fn no_message_or_tracked_file_has_the_token() {
    let (_top, class, student) = class_and_student();
    for (arguments, cause) in [
        ("file:///no/class?key=s3cret", "the address has a query"),
        ("s3cret@no/class", "does not exist"),
        ("../class file://me:s3cret@/class", "unexpected argument"),
        ("../class --take file://s3cret@/class", "has no lab"),
    ] {
        let text = student.refuses(arguments, cause);
        assert!(!text.contains("s3cret"), "{text}");
    }
    class.write(TEST, "new");
    class.commit();
    student.git("init");
    let text = student.update(&format!("file://me:s3cret@{}", class.root.display()));
    student.git("add --all");
    assert!(!text.contains("s3cret") && student.read(".lab-update/address").contains("s3cret"));
    assert_eq!(student.try_git("grep --cached s3cret").status, Some(1));
}

#[test]
fn a_commit_that_lacks_a_package_or_a_source_is_refused() {
    let packages = ["shardkv/Cargo.toml", "shardkv/src", "util/Cargo.toml"];
    for forgotten in packages.into_iter().chain(["raft/tests/raft/new.rs", "raft/src/log.rs"]) {
        let (_top, class, student) = class_and_student();
        class.write("Cargo.toml", MANIFEST.replace("\"]", "\", \"shardkv\", \"extra/*\"]"));
        for name in ["shardkv/Cargo.toml", "raft/tests/raft/new.rs", "raft/src/log.rs"] {
            class.write(name, "");
        }
        class.write("raft/src/lib.rs", "mod log;");
        class.write("raft/Cargo.toml", "[dependencies]\nutil = { path = '../util' }\n");
        class.publish(2023, &[]);
        for name in ["shardkv/src/lib.rs", "util/Cargo.toml", "util/src/lib.rs"] {
            class.write(name, "");
        }
        class.git("add --all");
        class.git(&format!("rm -r --cached {forgotten}"));
        class.git("commit --amend --no-edit");
        let text = student.refuses("../class", &format!("latest commit lacks {forgotten}, "));
        assert!(text.contains("your instructor") && text.contains("git add --all"), "{text}");
        class.commit();
        assert!(student.update("../class").contains("git add --all"));
    }
}
