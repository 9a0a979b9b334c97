//! Checks that work outside the current branch keeps its lab, and that the class's commits do not.

use super::RAFT;
use super::fixture::{Folder, class_and_student};
use crate::support::{CommandExt, Workspace};

const HAS_WORK: &str = "raft: stash@{0} has your work.";

/// Runs Git commands that are separated by commas.
fn run_all(folder: &Folder, commands: &str) {
    commands.split_terminator(',').for_each(|command| _ = folder.git(command));
}

/// Releases Raft's solution, and checks that the student gets it and its fixes only after `--take`.
fn check_kept_until_taken(class: &Folder, student: &Folder, place: &str) {
    class.write(RAFT, "solution");
    class.write("kvraft/src/server.rs", "new");
    class.publish(2023, &["raft"]);
    let text = student.update("../class");
    assert!(text.contains(&format!("{place} has your work.")), "{text}");
    assert_eq!(student.differences(class), RAFT);

    student.update("../class --take raft");
    class.write(RAFT, "fixed solution");
    class.commit();
    student.update("../class");
    assert_eq!(student.read(RAFT), "fixed solution");
}

#[test]
fn work_in_a_stash_or_on_a_branch_keeps_its_lab_until_it_is_taken() {
    for (file, commands, place) in [
        (RAFT, "stash", "stash@{0}"),
        ("raft/src/log.rs", "stash --include-untracked", "stash@{0}"),
        (RAFT, "switch --create mine,commit --all --message Mine,switch -", "the branch mine"),
    ] {
        let (_top, class, _) = class_and_student();
        let student = class.clone_as("clone");
        student.git("remote remove origin");
        student.write(file, "mine");
        run_all(&student, commands);
        check_kept_until_taken(&class, &student, place);

        student.commit();
        student.write(RAFT, "later work");
        student.git("stash");
        class.write(RAFT, "fixed again");
        class.commit();
        assert!(student.update("../class").contains(HAS_WORK));
    }
}

#[test]
fn work_on_a_teammates_branch_keeps_its_lab() {
    for commands in ["switch --create elections", "", "rm raft/src/lib.rs,restore raft/src/raft.rs"]
    {
        let (_top, class, _) = class_and_student();
        let teammate = class.clone_as("teammate");
        let student = teammate.clone_as("clone");
        teammate.write(RAFT, "ours");
        run_all(&teammate, commands);
        teammate.commit();
        student.git("fetch");
        let branch = teammate.git("branch --show-current");
        check_kept_until_taken(&class, &student, &format!("the branch origin/{}", branch.trim()));
    }
}

#[test]
fn further_commits_and_branches_start_no_further_process() {
    let (top, class, _) = class_and_student();
    let student = class.clone_as("clone");
    student.update("../class");
    let mut processes = Vec::new();
    for branch in ["one", "two"] {
        student.git(&format!("switch --create {branch}"));
        student.write(RAFT, branch);
        student.commit();
        student.git("switch -");
        let trace = top.path(branch);
        let (status, _) = student.run(student.update_command("../class").env("GIT_TRACE", &trace));
        assert_eq!(status, Some(0));
        processes.push(std::fs::read_to_string(trace).unwrap().matches("built-in: ").count());
    }
    assert!(processes[0] > 0 && processes[0] == processes[1], "{processes:?}");
}

#[test]
fn work_in_another_worktree_keeps_its_lab() {
    for (file, commands) in [
        (RAFT, ""),
        (RAFT, "commit --all --message Mine"),
        ("raft/src/log/new é.rs", ""),
        ("notes", "mv raft/src/lib.rs raft/src/lib.txt"),
    ] {
        let (_top, class, _) = class_and_student();
        let student = class.clone_as("clone");
        run_all(&student, "remote remove origin,worktree add --detach ../other");
        run_all(&student, "worktree add ../deleted");
        std::fs::remove_dir_all(student.root.with_file_name("deleted")).unwrap();
        let other = Folder::at(student.root.with_file_name("other"));
        other.write(file, "mine");
        run_all(&other, commands);
        check_kept_until_taken(&class, &student, "/other");
    }
}

#[test]
fn commits_of_the_class_are_no_work() {
    let (_top, class, _) = class_and_student();
    let draft = |name: &str| {
        class.git(&format!("switch --create {name}"));
        class.write(RAFT, name);
        class.remove("raft/src/lib.rs");
        class.commit();
        class.git("switch -");
    };
    draft("copied");
    class.git("clone --bare . ../fork");
    class.git("clone ../fork ../clone");
    let student = Folder::at(class.root.with_file_name("clone"));
    draft("abandoned");
    class.write(RAFT, "solution");
    class.publish(2023, &["raft"]);
    run_all(&student, "remote add class ../class,fetch class,branch preview class/abandoned");
    student.git("worktree add --detach ../other origin/copied");
    class.git("branch -D abandoned");
    student.update("../class");
    assert_eq!(student.differences(&class), "");
}

/// The kit does not know the class's history, but each commit of an update has its record.
#[test]
fn an_update_from_the_kit_counts_only_edits_on_a_remote() {
    let course = Workspace::new("--lab kvraft");
    let class = Folder::at(&course.root);
    let student = class.clone_as("student");
    course.update("--with-solution kvraft");
    class.commit();
    for (file, is_work) in [("notes", false), (RAFT, true)] {
        class.write(file, "edited");
        class.commit();
        student.git("fetch");
        let mut update = student.command(env!("CARGO_BIN_EXE_handout"));
        let text = update.args(["--update", "."]).exits(0).stdout;
        assert_eq!(text.contains("has your work"), is_work, "{text}");
    }
}

#[test]
fn a_lab_stays_taken_after_the_take_of_a_release() {
    let (_top, class, _) = class_and_student();
    let student = class.clone_as("clone");
    student.write(RAFT, "mine");
    student.git("rm raft/src/lib.rs");
    student.git("stash");
    class.write(RAFT, "fixed solution");
    class.publish(2023, &["raft"]);
    assert!(student.update("../class").contains(HAS_WORK));
    let sample =
        include_str!("../../../../../scripts/tests/releases/ac362291/lab-update/raft.taken");
    student.write(".lab-update/raft.taken", sample);
    student.update("../class");
    assert_eq!(student.read(RAFT), "fixed solution");
}

#[test]
fn work_that_git_cannot_read_stops_the_update() {
    let (_top, class, _) = class_and_student();
    let student = class.clone_as("clone");
    run_all(&student, "remote remove origin,worktree add ../other");
    student.write(".git/worktrees/other/index", "damaged");
    student.refuses("../class", "cannot look for your work");

    let moved = Folder::at(student.root.with_file_name("moved"));
    student.remove(".git/worktrees/other/index");
    std::fs::rename(&student.root, &moved.root).unwrap();
    assert!(moved.refuses("../class", "`git worktree repair`").contains("/other: not a git"));
    moved.git("worktree repair");
    moved.update("../class");
}

#[test]
fn a_lab_gets_its_solution_when_the_stash_is_dropped() {
    let (_top, class, _) = class_and_student();
    let student = class.clone_as("clone");
    student.write(RAFT, "mine");
    student.git("stash");
    class.write("raft/src/log.rs", "only the solution has this file");
    class.publish(2023, &["raft"]);
    student.update("../class");
    assert_eq!(student.differences(&class), "raft/src/log.rs");
    student.git("stash drop");
    student.update("../class");
    assert_eq!(student.differences(&class), "");
}
