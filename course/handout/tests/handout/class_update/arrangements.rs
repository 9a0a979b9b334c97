//! Checks that an update respects how students and instructors have arranged their files.

use std::fs;

use super::fixture::class_and_student;
use super::{RAFT, TEST};

#[test]
fn a_package_of_the_instructor_is_a_lab() {
    let (_top, class, student) = class_and_student();
    let sources = ["extra/gossip/src/message.rs", "extra/gossip/src/node.rs"];
    class.write("extra/gossip/Cargo.toml", "");
    sources.iter().for_each(|name| class.write(name, "skeleton"));
    class.commit();
    student.update("../class");
    student.write(sources[1], "mine");
    sources.iter().for_each(|name| class.write(name, "solution"));
    class.commit();
    assert!(student.update("../class").contains("extra/gossip: kept your code"));
    assert_eq!(sources.map(|name| student.read(name)), ["skeleton", "mine"]);
    student.update("../class --take extra/gossip");
    assert_eq!(student.differences(&class), "");
}

#[test]
fn moved_and_deleted_files_stay_so_unless_they_are_provided() {
    let (_top, class, _) = class_and_student();
    class.write("raft/scenarios/mine/example.scenario", "");
    class.publish(2023, &[]);
    class.write(".vscode/settings.json", "");
    class.commit();
    let student = class.clone_as("clone");
    let own = ".vscode/settings.json raft/scenarios/mine/example.scenario raft/tests/raft/mine.rs \
               staff/notes";
    student.git(&format!("rm {own} .github/ci.yml {TEST}"));
    student.write("raft/tests/raft/mine/mod.rs", "mine");
    student.commit();
    let text = student.update("../class");
    let restored = format!("Restored the missing .github/ci.yml, {TEST} Updated 2");
    assert!(text.contains(&restored), "{text}");
    assert!(own.split(' ').all(|name| !student.has(name)));

    student.remove(TEST);
    student.write("raft/tests/raft/election/mod.rs", "mine");
    student.git("remote remove origin");
    student.refuses("../class", "your raft/tests/raft/election/mod.rs is in the way");
}

#[test]
fn a_file_that_the_class_brings_back_or_a_lab_without_files_is_no_deletion() {
    let (_top, class, student) = class_and_student();
    class.remove(RAFT);
    class.commit();
    student.update("../class");
    class.write(RAFT, "back");
    class.commit();
    student.remove("kvraft");
    student.update("../class");
    assert_eq!(student.differences(&class), "");
}

#[test]
fn a_pointer_of_git_lfs_is_skipped_with_a_warning() {
    let (_top, class, student) = class_and_student();
    let pointer = "version https://git-lfs.github.com/spec/v1\noid sha256:12\nsize 9\n";
    class.write("staff/notes", pointer);
    class.commit();
    let text = student.update("../class");
    assert_eq!(text, "warning: an update cannot copy the class's staff/notes Up to date.");
}

#[test]
fn a_file_stays_if_its_name_changes_only_in_case() {
    let (_top, class, student) = class_and_student();
    class.git("mv staff/notes staff/Notes");
    class.commit();
    // Unless the file system ignores case, second names make it look like one that does.
    for (name, other) in [(".handout.json", ".HANDOUT.JSON"), ("staff/notes", "staff/Notes")] {
        if !student.has(other) {
            fs::hard_link(student.path(name), student.path(other)).unwrap();
        }
    }
    assert_eq!(student.update("../class"), "Up to date.");
    class.write("staff/Notes", "new");
    class.commit();
    student.update("../class");
    assert_eq!(student.read("staff/Notes"), "new");
}

#[test]
fn the_settings_of_the_students_repository_apply_to_the_fetch() {
    let (_top, class, student) = class_and_student();
    student.git("init");
    student.git(&format!("config url.{}.insteadOf unreachable::labs", class.root.display()));
    assert_eq!(student.update("unreachable::labs"), "Up to date.");
}
