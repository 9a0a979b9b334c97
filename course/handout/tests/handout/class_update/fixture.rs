//! A small class with one student. Each update checks that it loses no file.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::json;

use crate::common::{self, CommandExt, Output};

pub(super) const MANIFEST: &str = "[workspace]\nmembers = [\"raft\", \"kvraft\"]\n\
    default-members = [\"raft\", \"kvraft\"]\n\n[workspace.dependencies]\nlibc = \"0.2\"\n";

/// The files that belong to the kit, and then the others. Each has its name as its text.
const PROVIDED: &str = "README.md .github/ci.yml scripts/launch.sh raft/tests/raft/election.rs \
    raft/tests/raft/old.rs raft/src/bin/tool.rs";
const OTHERS: &str = "Cargo.lock raft/src/lib.rs raft/src/raft.rs raft/tests/raft/mine.rs \
    kvraft/src/server.rs kvraft/src/client.rs staff/notes";

pub(super) type Files = BTreeMap<String, String>;

/// A folder with a workspace. Its Git ignores the developer's settings.
pub(super) struct Folder(common::Folder);

impl std::ops::Deref for Folder {
    type Target = common::Folder;

    fn deref(&self) -> &common::Folder {
        &self.0
    }
}

impl Folder {
    pub(super) fn at(root: impl AsRef<Path>) -> Self {
        Folder(common::Folder::at(root.as_ref()))
    }

    /// Returns all files below a subfolder, also those of Git and those behind links.
    pub(super) fn files(&self, folder: &str) -> Files {
        let mut files = Files::new();
        for entry in fs::read_dir(self.path(folder)).unwrap() {
            let name = Path::new(folder).join(entry.unwrap().file_name());
            let name = name.to_str().unwrap().replace('\\', "/");
            match fs::read(self.path(&name)) {
                Ok(bytes) => _ = files.insert(name, String::from_utf8_lossy_owned(bytes)),
                Err(_) => files.extend(self.files(&name)),
            }
        }
        files
    }

    /// Returns the names of the files that differ from those of another workspace.
    pub(super) fn differences(&self, other: &Folder) -> String {
        let [own, others] = [self, other].map(|folder| folder.files(""));
        let mut all = own.clone();
        all.extend(others.clone());
        all.retain(|name, _| own.get(name) != others.get(name));
        all.retain(|name, _| !name.starts_with(".git/") && !name.starts_with(".lab-update/"));
        Vec::from_iter(all.into_keys()).join(" ")
    }

    pub(super) fn try_git(&self, arguments: &str) -> Output {
        let mut git = self.command("git");
        git.args(["-c", "user.name=labs", "-c", "user.email=l@x", "-c", "maintenance.auto=false"]);
        git.args(arguments.split(' ')).run()
    }

    #[track_caller]
    pub(super) fn git(&self, arguments: &str) -> String {
        self.try_git(arguments).exits(0).stdout
    }

    pub(super) fn commit(&self) {
        self.git("add --all");
        self.git("commit --allow-empty --message Work");
    }

    /// Returns a command for which Git knows no user, and has the default hash of Git 3.
    pub(super) fn command(&self, program: &str) -> Command {
        let mut command = self.0.command(program, "");
        command.env("GIT_CONFIG_GLOBAL", self.path("../gitconfig"));
        command.env("GIT_CONFIG_NOSYSTEM", "1").env("GIT_DEFAULT_HASH", "sha256");
        // Without these, a login could ask the developer, or go through a proxy.
        command.env("GIT_TERMINAL_PROMPT", "0").env("GIT_ASKPASS", "").env("no_proxy", "*");
        command
    }

    /// Returns the command for an update. `arguments` begin with the address.
    pub(super) fn update_command(&self, arguments: &str) -> Command {
        let mut command = self.command(env!("CARGO_BIN_EXE_handout"));
        command.args(["--update", ".", "--from"]).args(arguments.split(' '));
        command
    }

    /// Runs an update, and checks that each earlier file is unchanged or saved, and that Git's are
    /// unchanged. Returns the exit status, and the output without its line breaks.
    #[track_caller]
    pub(super) fn run(&self, command: &mut Command) -> (Option<i32>, String) {
        let before = self.files("");
        let output = command.run();
        let after = self.files("");
        for (name, text) in &before {
            let is_saved =
                (1..9).any(|n| after.get(&format!(".lab-update/{n}/{name}")) == Some(text));
            let is_own = name == ".lab-update/address"
                || name.starts_with(".lab-update/scratch/")
                || name.ends_with(".unfinished");
            assert!(after.get(name) == Some(text) || is_saved || is_own, "{name} is lost");
        }
        for (name, text) in after.iter().filter(|(name, _)| name.starts_with(".git/")) {
            assert!(before.get(name) == Some(text), "{name} is written");
        }
        assert!(output.status != Some(2) || before == after, "{output:?}");
        let text = output.stderr + &output.stdout;
        assert!(output.status != Some(2) || text.lines().count() == 1, "{text}");
        (output.status, Vec::from_iter(text.split_whitespace()).join(" "))
    }

    #[track_caller]
    pub(super) fn update(&self, arguments: &str) -> String {
        let (status, text) = self.run(&mut self.update_command(arguments));
        assert_eq!(status, Some(0), "{text}");
        text
    }

    /// Checks that an update changes nothing, and prints one error with this text.
    #[track_caller]
    pub(super) fn refuses(&self, arguments: &str, cause: &str) -> String {
        let (status, text) = self.run(&mut self.update_command(arguments));
        assert!(status == Some(2) && text.contains(cause), "{arguments}: {text}");
        text
    }

    /// Commits the class's files with a new record.
    pub(super) fn publish(&self, year: u16, solved: &[&str]) {
        self.git("add --all");
        let mut record = json!({"year": year, "with_solution": solved});
        let mut labs = Vec::new();
        for line in self.git("ls-files --stage").lines() {
            let (about, name) = line.split_once('\t').unwrap();
            let hash = about.split(' ').nth(1).unwrap();
            let is_kit = name.starts_with("kit/") || name == "Cargo.toml";
            labs.extend(name.strip_suffix("/Cargo.toml").filter(|_| !is_kit).map(str::to_owned));
            let is_test = name.contains("/tests/") && !name.ends_with("mine.rs");
            if is_test || is_kit || PROVIDED.split(' ').any(|it| it == name) {
                record["kit"][name] = hash.into();
            } else if name != ".handout.json" && !name.contains("staff/") {
                record["skeletons"][name] = hash.into();
            }
        }
        record["labs"] = labs.into();
        self.write(".handout.json", record.to_string());
        self.commit();
    }

    /// Returns a clone with this name, next to this folder.
    pub(super) fn clone_as(&self, name: &str) -> Folder {
        self.git(&format!("clone . ../{name}"));
        Folder::at(self.root.with_file_name(name))
    }
}

/// Returns the folders `class` and `student`. The student has a download, without a repository.
pub(super) fn class_and_student() -> (common::Folder, Folder, Folder) {
    let top = common::Folder::new(&[]);
    let [class, student] = ["class", "student"].map(|name| Folder::at(top.path(name)));
    for name in PROVIDED.split(' ').chain(OTHERS.split(' ')) {
        class.write(name, format!("{name}\n"));
    }
    class.write("Cargo.toml", MANIFEST);
    class.write(".cargo/config.toml", "[alias]\nlab = 'run'\n");
    class.write("raft/Cargo.toml", "[dev-dependencies]\n");
    class.write("kvraft/Cargo.toml", "[dev-dependencies]\n");
    class.git("init --object-format=sha1");
    class.publish(2023, &[]);
    for name in class.git("ls-files").lines() {
        student.write(name, class.read(name));
    }
    (top, class, student)
}
