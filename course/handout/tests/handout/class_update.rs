//! Tests `handout --update --from`, whose code `scripts/lab update` shares.

mod arrangements;
mod bad_input;
mod fixture;
mod logins;
mod other_work;
mod retired;

use fixture::{Folder, MANIFEST, class_and_student};

use crate::support::Workspace;

const RAFT: &str = "raft/src/raft.rs";
const TEST: &str = "raft/tests/raft/election.rs";

#[test]
fn unedited_and_missing_files_follow_the_class() {
    let (_top, class, student) = class_and_student();
    // The instructor's own commit leaves the record as it is.
    class.write(RAFT, "second\n");
    class.commit();
    student.update("../class");
    for name in ["raft/tests/raft/old.rs", "kvraft/src/client.rs", "staff/notes"] {
        class.remove(name);
    }
    for name in [RAFT, "Cargo.lock", "staff/notes/week 2 é.md", "shardkv/Cargo.toml"] {
        class.write(name, "# third\n");
    }
    class.publish(2023, &[]);
    student.remove(TEST);
    student.write("raft/src/.#raft.rs", "of an editor");
    let text = student.update("../class");
    assert!(text.ends_with("The earlier files are in .lab-update/2."), "{text}");
    assert_eq!(student.differences(&class), "raft/src/.#raft.rs");

    let before = student.files("");
    assert_eq!(student.update("../class"), "Up to date.");
    assert_eq!(student.files(""), before);
}

#[test]
fn any_edit_of_its_code_keeps_a_whole_lab() {
    for edited in
        ["raft/src/lib.rs", "raft/src/log/mod.rs", "raft/Cargo.toml", "raft/build.rs", "a deletion"]
    {
        let (_top, class, student) = class_and_student();
        match edited {
            "a deletion" => student.remove("raft/src/lib.rs"),
            _ => student.write(edited, "# mine\n"),
        }
        student.write("kvraft/src/notes.txt", "is not code");
        let mut expected = student.files("raft/src");
        for name in [RAFT, "raft/src/new.rs", "raft/src/bin/tool.rs", "kvraft/src/server.rs"] {
            class.write(name, "new");
        }
        class.write("raft/Cargo.toml", "[dev-dependencies]\nlibc.workspace = true\n");
        class.publish(2023, &[]);

        let text = student.update("../class");
        expected.insert("raft/src/bin/tool.rs".into(), "new".into());
        assert_eq!(student.files("raft/src"), expected);
        assert!(student.read("raft/Cargo.toml").contains("libc.workspace = true"));
        assert_eq!(student.read("kvraft/src/server.rs"), "new");
        let note = "raft: kept your code. The class has changed raft/src/new.rs, raft/src/raft.rs ";
        assert!(text.contains(note) && !text.contains("--take"), "{text}");
    }
}

#[test]
fn of_the_other_edited_files_only_provided_ones_are_replaced() {
    let (_top, class, student) = class_and_student();
    let kept = ".github/ci.yml Cargo.lock README.md raft/tests/raft/mine.rs staff/notes";
    for name in kept.split(' ').chain([TEST, "raft/src/bin/tool.rs"]) {
        student.write(name, "mine");
        class.write(name, "new");
    }
    student.write("staff/own", "mine");
    student.write(".cargo/config.toml", "[alias]\nlab = 'mine'\n");
    class.write(".cargo/config.toml", "[alias]\nlab = 'new'\nmore = 'new'\n");
    class.write(RAFT, "new");
    class.publish(2023, &[]);

    let text = student.update("../class");
    assert_eq!(student.differences(&class), format!(".cargo/config.toml {kept} staff/own"));
    assert!(kept.split(' ').all(|name| student.read(name) == "mine"));
    assert_eq!(student.read(".cargo/config.toml"), "[alias]\nlab = 'mine'\nmore = 'new'\n");
    assert!(text.contains("Added the class's missing lines to .cargo/config.toml"), "{text}");
    assert!(text.contains("class's changes: .github/ci.yml, README.md, raft/tests"), "{text}");
    assert!(text.contains(&format!("provided files: raft/src/bin/tool.rs, {TEST}")), "{text}");
}

#[test]
fn the_top_manifest_keeps_own_members_and_dependencies() {
    let (_top, class, student) = class_and_student();
    let own = "# Mine.\nutil = { path = \"util\" }\n";
    student.write("util/Cargo.toml", "");
    student.write("Cargo.toml", &(MANIFEST.replacen("\"]", "\", \"util\"]", 1) + own));
    // The class drops a package and a dependency, and adds another dependency.
    let new = MANIFEST.replace(", \"kvraft\"", "").replace("libc", "bytes");
    class.write("Cargo.toml", &new);
    class.git("rm -r kvraft");
    class.publish(2023, &[]);
    let expected = new.replace("\"]", "\", \"util\"]") + own;
    assert!(!student.update("../class").contains("replaced your edits"));
    assert_eq!(student.read("Cargo.toml"), expected);
    assert_eq!(student.update("../class"), "Up to date.");

    student.write("Cargo.toml", format!("{expected}[profile.dev]\ndebug = true\n"));
    assert!(student.update("../class").starts_with("Cargo.toml: replaced your edits, except"));
    assert_eq!(student.read("Cargo.toml"), expected);

    // The class drops a dependency that the student's lab uses.
    student.write("raft/Cargo.toml", "[dependencies]\nbytes.workspace = true\n");
    class.write("Cargo.toml", new.replace("bytes = \"0.2\"\n", ""));
    class.publish(2023, &[]);
    student.update("../class");
    assert_eq!(student.read("Cargo.toml"), expected);
}

#[test]
fn only_a_released_solution_is_suggested_and_taken() {
    let (_top, class, student) = class_and_student();
    let own = [RAFT, "raft/src/log.rs", "kvraft/src/server.rs", "raft/tests/raft/mine.rs"];
    own.iter().for_each(|name| student.write(name, "mine"));
    student.refuses("../class --take raft", "has not released a solution of raft");
    class.write(RAFT, "solution");
    class.publish(2023, &["raft"]);
    student.refuses("../class --take raft --take kvraft", "has not released a solution of kvraft");
    assert!(student.update("../class").contains("scripts/lab update --take raft"));
    assert_eq!(student.read(RAFT), "mine");

    student.update("../class --take raft/");
    assert_eq!(student.differences(&class), "kvraft/src/server.rs raft/tests/raft/mine.rs");
    class.write(RAFT, "fixed solution");
    class.commit();
    student.update("../class");
    assert_eq!(student.read(RAFT), "fixed solution");
    student.update("../class --take kvraft --force");
    assert_eq!(student.differences(&class), "raft/tests/raft/mine.rs");
}

#[test]
fn line_endings_are_no_edit_but_scripts_are_repaired() {
    let (_top, class, student) = class_and_student();
    class.write("scripts/lab", "#!/bin/sh\n");
    class.write("scripts/dstest", "#!/bin/sh\n");
    class.write(RAFT, "new\n");
    class.commit();
    student.write("scripts/lab", "#!/bin/sh\n");
    for (name, text) in student.files("") {
        student.write(&name, text.replace('\n', "\r\n"));
    }
    student.write("scripts/dstest", "#!/bin/sh\n");
    student.update("../class");
    assert_eq!(student.files("scripts"), class.files("scripts"));
    assert_eq!(student.read(RAFT), "new\n");
    assert_eq!(student.read("raft/src/lib.rs"), "raft/src/lib.rs\r\n");
    #[cfg(unix)]
    assert!(student.command("scripts/dstest").status().unwrap().success());
}

#[test]
fn work_that_git_cannot_commit_stays() {
    let (_top, class, _) = class_and_student();
    let student = class.clone_as("clone");
    student.git("config user.useConfigOnly true");
    student.write(RAFT, "staged");
    student.git("add --all");
    student.write(RAFT, "a week of work");
    student.write("raft/src/log.rs", "untracked");
    class.write(RAFT, "new");
    class.write(TEST, "new");
    class.publish(2023, &[]);
    student.update("../class");
    assert_eq!(student.differences(&class), "raft/src/log.rs raft/src/raft.rs");
    assert_eq!(student.read(RAFT), "a week of work");
    assert!(!student.git("status --porcelain").contains(".lab-update"));
}

#[test]
fn a_rebase_onto_a_teammates_work_keeps_the_lab() {
    let (_top, class, _) = class_and_student();
    let teammate = class.clone_as("teammate");
    teammate.write("raft/src/lib.rs", "a renamed field");
    teammate.commit();
    let student = teammate.clone_as("clone");
    teammate.write("raft/src/log.rs", "more");
    teammate.commit();
    class.write(RAFT, "a method that uses the old name");
    class.publish(2023, &[]);
    student.update("../class");
    student.commit();
    student.git("pull --rebase");
    assert_eq!(student.files("raft"), teammate.files("raft"));
    assert_eq!(student.read(".handout.json"), class.read(".handout.json"));
}

#[test]
fn the_students_origin_gets_a_warning_and_is_not_remembered() {
    let (_top, class, _) = class_and_student();
    let student = class.clone_as("own").clone_as("clone");
    assert_eq!(student.update("../class"), "Up to date.");
    let address = student.read(".lab-update/address");
    for own in ["../own", "../own/.git/"] {
        let text = student.update(own);
        assert!(text.contains("may be your own copy") && !text.contains("Up to date"), "{text}");
        assert_eq!(student.read(".lab-update/address"), address);
    }
    student.refuses(".", "is your own workspace");

    // The suggested command must work without a remembered address.
    let student = class.clone_as("direct");
    student.write(RAFT, "mine");
    class.write(RAFT, "solution");
    class.publish(2023, &["raft"]);
    assert!(student.update("../class").contains("scripts/lab update ADDRESS --take raft"));
}

#[test]
fn a_rewritten_history_needs_force() {
    let (_top, class, student) = class_and_student();
    class.remove("raft/tests/raft/old.rs");
    class.write(RAFT, "new");
    class.write("Cargo.lock", "new");
    class.publish(2023, &[]);
    class.remove(".git");
    class.git("init --object-format=sha256");
    class.commit();
    student.write("raft/src/lib.rs", "mine");
    student.refuses("../class", "never had your version");
    assert!(student.update("../class --force").contains("has changed raft/src/raft.rs"));
    assert_eq!(student.differences(&class), format!("raft/src/lib.rs {RAFT}"));
}

#[test]
fn a_lab_that_the_student_has_added_from_the_kit_keeps_its_libraries() {
    let course = Workspace::new("--year 2026 --lab raft");
    Folder::at(&course.root).clone_as("class");
    course.update("--lab mapreduce");
    let student = Folder::at(&course.root);
    let before = ["mapreduce", "mrapps", "kit/tester-mapreduce"].map(|it| student.files(it));
    student.update("../class --force");
    assert_eq!(["mapreduce", "mrapps", "kit/tester-mapreduce"].map(|it| student.files(it)), before);
    course.cargo("metadata --no-deps");
}

/// A process that exceeds its limit of file sizes gets a fatal signal. Each larger limit lets the
/// update get further: it is killed while it saves, and then at each file that it writes.
#[cfg(unix)]
#[test]
fn a_killed_update_loses_nothing_and_can_be_repeated() {
    // Shells count in blocks of 512 or 1,024 bytes.
    let text_over = |blocks: usize| "x".repeat(blocks * 1024 + 1);
    for limit in [16, 64, 256, 1024] {
        let (_top, class, student) = class_and_student();
        student.write(RAFT, text_over(16));
        student.write("raft/src/log.rs", "mine");
        student.write("kvraft/src/client.rs", "mine");
        class.write("raft/src/lib.rs", text_over(64));
        class.write(RAFT, text_over(256));
        class.write("shardkv/Cargo.toml", "");
        class.write("shardkv/src/lib.rs", text_over(1024));
        class.publish(2023, &["raft"]);
        let record = student.read(".handout.json");

        let script = format!("ulimit -c 0; ulimit -f {limit}; exec \"$0\" \"$@\"");
        let update = student.update_command("../class --take raft");
        let mut shell = student.command("sh");
        shell.args(["-c", &script]).arg(update.get_program()).args(update.get_args());
        let (status, text) = student.run(shell.env("TMPDIR", class.root.parent().unwrap()));
        assert_eq!((status, text.as_str()), (None, ""));
        assert_eq!(student.has("raft/src/log.rs"), limit == 16);
        assert_eq!(student.read(".handout.json"), record);
        student.update("../class --take raft");
        assert_eq!(student.differences(&class), "kvraft/src/client.rs");
    }
}

/// In 2020, the package `shardctrler` has the folder `shardmaster`.
#[test]
fn a_real_class_adds_a_lab_and_releases_a_solution() {
    let course = Workspace::new("--year 2020 --lab shardmaster");
    let class = Folder::at(&course.root);
    let student = class.clone_as("student");
    student.write(RAFT, "// mine\n");
    student.write("shardmaster/src/mine.rs", "// mine\n");
    course.update("--lab shardkv --with-solution shardmaster");
    class.commit();
    student.update("../labs --take shardmaster");
    assert_eq!(student.differences(&class), RAFT);
}
