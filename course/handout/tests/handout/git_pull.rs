//! Tests the handbook's Git commands for pulling an update into a student's clone or copy.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::{Workspace, repo_root};
use crate::update::make_outdated;

/// Common Git settings that affect a plain `git pull`.
const GIT_CONFIGS: [&str; 3] = ["pull.rebase=true", "pull.ff=only", "color.ui=never"];

/// A file of the kit, to which a student has added a debug line.
const EDITED_TEST: &str = "raft/tests/raft/election.rs";

const SOLUTION_ROW: &str = "the released solution; the history keeps your code";

/// What a student has done before the update.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Edits {
    Nothing,
    /// A new file, which no update touches.
    Unrelated,
    /// A new file, and changes of the lines that the update changes.
    Conflicting,
}

/// Returns the commands of a section of the handbook, including the given table row's.
fn handbook_commands(heading: &str, row: Option<&str>) -> Vec<String> {
    let page = fs::read_to_string(repo_root().join("book/src/updates.md")).unwrap();
    let section = page.split("\n## ").find(|text| text.starts_with(heading)).unwrap();
    let mut commands = Vec::new();
    for line in section.lines() {
        if line.starts_with("git ") || row.is_some_and(|it| line.starts_with(&format!("| {it} |")))
        {
            commands.extend(line.split('`').filter(|text| text.starts_with("git ")));
        }
    }
    commands.into_iter().map(str::to_owned).collect()
}

struct StudentClone(PathBuf);

impl StudentClone {
    /// Clones the instructor's workspace, sparsely to save time.
    fn new(course: &Workspace, name: &str, config: &str, edits: Edits, commits: bool) -> Self {
        let student = StudentClone(course.root().with_file_name(name));
        fs::create_dir(&student.0).unwrap();
        student.run_ok(&format!("git clone --shared --sparse --config {config} ../labs ."));
        student.run_ok("git sparse-checkout set raft");
        if edits != Edits::Nothing {
            student.write("raft/src/mine.rs", "// my log\n");
        }
        if edits == Edits::Conflicting {
            student.write("raft/src/raft.rs", "// my Raft\n");
            student.write("raft/Cargo.toml", "# my manifest\n");
        }
        if commits {
            student.run_ok("git add --all");
            student.run_ok("git commit --allow-empty --message Mine");
        }
        student
    }

    /// Copies the instructor's files without their history, and edits Raft and a test. As with
    /// some programs that unpack ZIP files, the scripts are no longer executable.
    fn download(course: &Workspace, name: &str) -> Self {
        let student = StudentClone(course.root().with_file_name(name));
        for file in course.git("ls-files").lines() {
            let path = student.0.join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, fs::read(course.root().join(file)).unwrap()).unwrap();
        }
        student.write("raft/src/raft.rs", "// my Raft\n");
        student.write(EDITED_TEST, &(course.read(EDITED_TEST) + "// my debug line\n"));
        student
    }

    /// Follows the handbook to connect a copy, or returns the output of the command that failed.
    fn connect(&self, tag: &str) -> Result<(), String> {
        for line in handbook_commands("Connect a copy", None) {
            let (has_succeeded, output) =
                self.run(&line.replace("ADDRESS", "../labs").replace("TAG", tag));
            if !has_succeeded {
                return Err(output);
            }
            if line.starts_with("git diff") {
                let edited = format!("raft/src/raft.rs\n{EDITED_TEST}\n");
                assert!(output.is_empty() || output == edited, "{line}: {output}");
            }
        }
        Ok(())
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.join(name), text).unwrap();
    }

    /// Runs a Git command, and returns whether it succeeded and its output.
    fn run(&self, line: &str) -> (bool, String) {
        let mut git = Command::new("git");
        // Every second piece is in quotes.
        for (index, piece) in line.strip_prefix("git ").unwrap().split('"').enumerate() {
            git.args(if index % 2 == 0 { piece.split_whitespace().collect() } else { vec![piece] });
        }
        git.env("GIT_CONFIG_GLOBAL", self.0.join("none")).env("GIT_CONFIG_NOSYSTEM", "1");
        // The default of Git 3.
        git.env("GIT_DEFAULT_HASH", "sha256");
        for role in ["AUTHOR", "COMMITTER"] {
            git.env(format!("GIT_{role}_NAME"), "student").env(format!("GIT_{role}_EMAIL"), "s@x");
        }
        let output = git.current_dir(&self.0).output().unwrap();
        let text = [output.stdout, output.stderr].concat();
        (output.status.success(), String::from_utf8(text).unwrap())
    }

    #[track_caller]
    fn run_ok(&self, line: &str) -> String {
        let (has_succeeded, output) = self.run(line);
        assert!(has_succeeded, "{}: {line}: {output}", self.0.display());
        output
    }

    /// Follows the handbook, for a student who has begun Raft.
    fn update(&self, row: Option<&str>, resolve: impl Fn()) {
        self.update_with_begun_lab("raft", row, resolve);
    }

    /// Follows the handbook. `resolve` is called if the pull has a conflict.
    fn update_with_begun_lab(&self, lab: &str, row: Option<&str>, resolve: impl Fn()) {
        let is_copy = self.run("git remote get-url class").0;
        for line in handbook_commands("Pull an update", row) {
            if !line.starts_with("git pull") {
                self.run_ok(&line.replace("LAB", lab));
            } else if line.contains(" class ") == is_copy
                && let (false, output) = self.run(&line)
            {
                assert_ne!(self.run_ok("git ls-files --unmerged"), "", "{output}");
                resolve();
            }
        }
        assert_eq!(self.run_ok("git status --porcelain"), "");
        let pulled = if is_copy { "FETCH_HEAD" } else { "@{upstream}" };
        self.run_ok(&format!("git merge-base --is-ancestor {pulled} HEAD"));
    }
}

/// Returns the files of Raft that belong to the student.
fn raft_files(workspace: &Path) -> BTreeMap<PathBuf, String> {
    let sources = fs::read_dir(workspace.join("raft/src")).unwrap();
    let paths = sources.map(|file| file.unwrap().path()).chain([workspace.join("raft/Cargo.toml")]);
    let file = |path: PathBuf| {
        (path.strip_prefix(workspace).unwrap().to_owned(), fs::read_to_string(&path).unwrap())
    };
    paths.map(file).collect()
}

fn commit_update(course: &Workspace) {
    course.git("add --all");
    course.git("-c user.name=labs -c user.email=l@x commit --no-gpg-sign --message Update");
}

#[test]
fn a_student_keeps_their_code_or_takes_the_solution() {
    let course = Workspace::new("--lab raft");
    let mut students = Vec::new();
    for edits in [Edits::Nothing, Edits::Unrelated, Edits::Conflicting] {
        for commits in [false, true] {
            for row in [None, Some(SOLUTION_ROW)] {
                let config = GIT_CONFIGS[students.len() % GIT_CONFIGS.len()];
                let name = format!("{edits:?}, {commits}, {}", row.is_some());
                students.push((StudentClone::new(&course, &name, config, edits, commits), row));
            }
        }
    }
    course.update("--with-solution raft");
    commit_update(&course);
    let solution = raft_files(&course.root());
    for (student, row) in students {
        let own = raft_files(&student.0);
        assert_ne!(own, solution);
        student.update(row, || {});
        let expected = if row.is_some() { &solution } else { &own };
        assert!(raft_files(&student.0) == *expected, "{}", student.0.display());
        let saved = student.run_ok("git show HEAD^:raft/src/raft.rs");
        assert_eq!(saved, own[Path::new("raft/src/raft.rs")]);
    }
}

#[test]
fn a_fix_of_a_released_solution_stays_out_of_a_students_own_code() {
    let course = Workspace::new("--lab raft");
    let [edited, removed] = ["a", "b"]
        .map(|name| StudentClone::new(&course, name, GIT_CONFIGS[2], Edits::Conflicting, true));
    removed.run_ok("git rm raft/src/raft.rs");
    let notice = "The released solution of raft has changed";
    assert!(!course.update("--with-solution raft").contains(notice));
    make_outdated(&course, "raft/src/raft.rs");
    for is_fixed in [false, true] {
        if is_fixed {
            let text = course.update("");
            assert!(text.contains(notice), "{text}");
        }
        commit_update(&course);
        for student in [&edited, &removed] {
            let own = raft_files(&student.0);
            student.update(None, || {});
            assert!(raft_files(&student.0) == own, "{}", student.0.display());
        }
    }
}

#[test]
fn a_pull_changes_no_skeleton_file_of_a_begun_lab() {
    let [begun, other] = ["mapreduce/src/worker.rs", "raft/src/raft.rs"];
    let [unedited, provided] = ["mapreduce/src/lib.rs", "mapreduce/src/bin/mrworker.rs"];
    let manifest = "mapreduce/Cargo.toml";
    let course = Workspace::new("--lab mapreduce,raft");
    let student = StudentClone::new(&course, "a", GIT_CONFIGS[2], Edits::Nothing, false);
    student.run_ok("git sparse-checkout add mapreduce");
    student.write(begun, &format!("// mine\n{}", course.read(begun)));
    for file in [begun, other, unedited, provided, manifest] {
        course.write(file, &(course.read(file) + "the new line\n"));
    }
    commit_update(&course);

    student.update_with_begun_lab("mapreduce", None, || panic!("there is a conflict"));
    let updated = student.run_ok("git diff --name-only HEAD^ HEAD");
    assert_eq!(Vec::from_iter(updated.lines()), [provided, other]);
    assert!(student.run_ok(&format!("git show HEAD:{begun}")).starts_with("// mine\n"));
}

#[test]
fn a_student_resolves_conflicts() {
    let course = Workspace::new("--lab raft");
    let student = |name| StudentClone::new(&course, name, GIT_CONFIGS[2], Edits::Unrelated, true);
    let [with_crate, with_notes] = ["a", "b"].map(student);
    with_crate.write("Cargo.lock", "# with my crate\n");
    with_notes.write("README.md", "my notes\n");
    course.write("README.md", "fixed\n");
    course.write("Cargo.lock", "# newer\n");
    commit_update(&course);

    with_crate.update(Some("to end a conflict in `Cargo.lock`"), || {});
    assert_eq!(with_crate.run_ok("git show HEAD:Cargo.lock"), "# newer\n");
    with_notes.update(Some("to end another conflict"), || with_notes.write("README.md", "both\n"));
    assert_eq!(with_notes.run_ok("git show HEAD:README.md"), "both\n");
}

#[test]
fn a_copy_without_history_takes_two_updates() {
    let course = Workspace::new("--lab raft");
    course.git("tag --no-sign v1");
    let zip = StudentClone::download(&course, "zip");
    course.update("--lab kvraft");
    commit_update(&course);
    course.git("tag --no-sign v2");
    let template = StudentClone::download(&course, "template");
    template.write(".github/grading.yml", "# from the platform\n");
    template.run_ok("git init --initial-branch=work --object-format=sha1");
    template.run_ok("git add --all");
    template.run_ok("git commit --message Copy");

    for (student, wrong, right) in [(&zip, "v2", "v1"), (&template, "v1", "v2")] {
        let differences = student.connect(wrong).unwrap_err();
        assert!(differences.starts_with(".handout.json\n"), "{differences}");
        student.run_ok("git remote remove class");
        student.connect(right).unwrap();
    }
    for file in ["kit/labrt/src/lib.rs", "scripts/lab"] {
        course.write(file, "fixed\n");
        commit_update(&course);
        let compare = format!("git diff --name-only {}", course.git("rev-parse HEAD"));
        for (student, added) in [(&zip, ""), (&template, ".github/grading.yml\n")] {
            student.update(None, || panic!("there is a conflict"));
            assert_eq!(
                student.run_ok(&compare),
                format!("{added}raft/src/raft.rs\n{EDITED_TEST}\n")
            );
            assert_eq!(student.run_ok("git show HEAD:raft/src/raft.rs"), "// my Raft\n");
        }
    }
}
