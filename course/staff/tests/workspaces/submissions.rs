//! Writes submissions, and grades them.

use std::path::PathBuf;
use std::process::{Command, Output};
use std::sync::{Mutex, PoisonError};

use serde_json::Value;
use tempfile::TempDir;

use crate::repo_root;

/// Only one `lab grade` can use this repository at a time.
static GRADER_LOCK: Mutex<()> = Mutex::new(());

/// Runs the grader in this repository. `adjust` may change the command.
pub(crate) fn lab(arguments: &[&str], adjust: impl FnOnce(&mut Command)) -> Output {
    let _guard = GRADER_LOCK.lock().unwrap_or_else(PoisonError::into_inner);
    let mut lab = Command::new(env!("CARGO_BIN_EXE_grader"));
    // Each submission is compiled, but runs only briefly.
    lab.env("CARGO_PROFILE_DEV_OPT_LEVEL", "0").env("CARGO_PROFILE_DEV_DEBUG", "false");
    adjust(lab.args(arguments).current_dir(repo_root()));
    lab.output().unwrap()
}

/// Some submissions in a temporary folder.
pub(crate) struct Submissions(TempDir);

impl Submissions {
    pub(crate) fn new() -> Self {
        Submissions(tempfile::tempdir().unwrap())
    }

    pub(crate) fn folder(&self) -> PathBuf {
        self.0.path().join("submissions")
    }

    /// Writes a file of a submission.
    pub(crate) fn write(&self, name: &str, file: &str, text: &str) {
        let path = self.folder().join(name).join(file);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    /// Copies the source files of a lab, such as `starter/raft`, from this repository. A comment
    /// makes them the student's own.
    pub(crate) fn copy(&self, name: &str, lab: &str) {
        self.copy_with_suffix(name, lab, "// Edited.\n");
    }

    pub(crate) fn copy_with_suffix(&self, name: &str, lab: &str, suffix: &str) {
        for entry in std::fs::read_dir(repo_root().join("course").join(lab).join("src")).unwrap() {
            let path = entry.unwrap().path();
            let text = std::fs::read_to_string(&path).unwrap() + suffix;
            let (_, package) = lab.rsplit_once('/').unwrap();
            let file = path.file_name().unwrap().to_str().unwrap();
            self.write(name, &format!("{package}/src/{file}"), &text);
        }
    }

    /// Replaces a text in a file of a submission.
    #[track_caller]
    pub(crate) fn edit(&self, name: &str, file: &str, old: &str, new: &str) {
        let text = std::fs::read_to_string(self.folder().join(name).join(file)).unwrap();
        assert!(text.contains(old), "{file} lacks {old}");
        self.write(name, file, &text.replace(old, new));
    }

    /// Grades all submissions, and returns the contents of the JSON file.
    pub(crate) fn grade(&self, arguments: &[&str]) -> Value {
        self.grade_with_status(0, arguments)
    }

    pub(crate) fn grade_with_status(&self, status: i32, arguments: &[&str]) -> Value {
        let json = self.0.path().join("grades.json");
        let (folder, json) = (self.folder(), json.to_str().unwrap());
        let options = ["grade", "--all", folder.to_str().unwrap(), "--json", json];
        let output = lab(&[&options, arguments].concat(), |_| {});
        assert_eq!(output.status.code(), Some(status), "{output:?}");
        serde_json::from_str(&std::fs::read_to_string(json).unwrap()).unwrap()
    }
}
