//! Stores the failure reports of a lab's cases in one file, so that each change shows as a diff.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use toolbox::files::{self, error_context};
use toolbox::stdout;

use crate::catalogue::{Patch, ReportCase};

pub(super) const FOLDER: &str = "course/bugs/reports";

/// The start of a case's heading. All other lines are indented, so Git names the case of a hunk.
const HEADING: &str = "case ";

/// The reports of one lab.
pub(super) struct StoredReports {
    path: PathBuf,
    old_text: String,
    /// The text after [`HEADING`], by the name of the case.
    sections: BTreeMap<String, String>,
}

impl StoredReports {
    /// Reads the reports of a patch's cases. A new lab has none.
    pub(super) fn read(root: &Path, patch: &Patch) -> Result<Self> {
        let name = patch.path.file_name().expect("a patch is a file");
        let path = root.join(FOLDER).join(name).with_extension("txt");
        let old_text = match fs::read_to_string(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            text => text.with_context(|| error_context("read", &path))?,
        };
        let mut sections = BTreeMap::new();
        for section in format!("\n{old_text}").split(&format!("\n{HEADING}")) {
            if let Some((name, _)) = section.split_once(' ') {
                sections.insert(name.to_owned(), section.to_owned());
            }
        }
        Ok(StoredReports { path, old_text, sections })
    }

    /// Replaces the report of a case. `failure` has the seed and the output of the test.
    pub(super) fn set(&mut self, case: &ReportCase, failure: Option<&(u64, String)>) {
        let mut section = format!("{} in {}", case.name(), case.test);
        match failure {
            Some((seed, output)) => section += &format!(", seed {seed}\n{}", stable_part(output)),
            None => section += " does not fail\n",
        }
        self.sections.insert(case.name(), section);
    }

    /// Returns the new contents of the file. It has the cases in the order of the patch's header.
    fn text(&self, cases: &[ReportCase]) -> String {
        let sections = cases.iter().filter_map(|case| self.sections.get(&case.name()));
        Vec::from_iter(sections.map(|section| format!("{HEADING}{section}"))).join("\n")
    }

    pub(super) fn write(&self, cases: &[ReportCase]) -> Result<()> {
        let folder = self.path.parent().expect("a file is in a folder");
        fs::create_dir_all(folder).with_context(|| error_context("create", folder))?;
        files::write_bytes(&self.path, self.text(cases).as_bytes())
    }

    /// Prints how the new reports differ from the file, and returns whether they do.
    pub(super) fn print_diff(&self, cases: &[ReportCase]) -> Result<bool> {
        let new_text = self.text(cases);
        if new_text == self.old_text {
            return Ok(false);
        }
        let folder = tempfile::tempdir().context("cannot create a temporary folder")?;
        files::write_bytes(&folder.path().join("stored"), self.old_text.as_bytes())?;
        files::write_bytes(&folder.path().join("new"), new_text.as_bytes())?;
        let mut git = Command::new("git");
        git.args(["diff", "--no-index", "--no-ext-diff", "--no-color", "stored", "new"]);
        let diff = git.current_dir(folder.path()).output().context("cannot run git")?;
        ensure!(!diff.stdout.is_empty(), "git: {}", String::from_utf8_lossy(&diff.stderr).trim());
        stdout::print(diff.stdout)?;
        Ok(true)
    }
}

/// Returns the report in a test's output, without what can change while the behaviour stays the
/// same: the lines of Rust's test harness, and source positions.
fn stable_part(output: &str) -> String {
    let start = output.find("--- FAIL").or(output.find("TODO ")).unwrap_or(0);
    let mut text = String::new();
    for line in output[start..].lines() {
        // On a busy machine, the tester's periodic status line may follow the report.
        if line.is_empty() || line.starts_with("test ") || line.starts_with("still running ") {
            break;
        }
        let mut words = Vec::from_iter(line.split(' ').map(stable_word));
        // A step of a scenario begins with `test: scenario line 3:`.
        if let Some(at) = words.windows(3).position(|it| it[..2] == ["scenario", "line"]) {
            words[at + 2] = "N:".to_owned();
        }
        text += &format!("  {}\n", words.join(" "));
    }
    // Whether this path needs its own row depends on the machine's temporary folder.
    text.replace("\n        FILE.html", " FILE.html")
}

/// Removes the folders of an absolute path, and writes `raft.rs:143:9` as `raft.rs:N`.
fn stable_word(word: &str) -> String {
    if word.starts_with('/') && word.ends_with(".html") {
        return "FILE.html".to_owned();
    }
    // A test has saved this script in the build folder, which need not be in the workspace.
    if word.contains("target/scenarios/") {
        return "FILE.scenario".to_owned();
    }
    let suffix = if word.contains(".scenario:") { ".scenario:" } else { ".rs:" };
    let Some((file, mut rest)) = word.split_once(suffix) else { return word.to_owned() };
    let file = if file.starts_with('/') { file.rsplit('/').next().unwrap_or(file) } else { file };
    let is_digit = |it: char| it.is_ascii_digit();
    rest = rest.trim_start_matches(is_digit);
    if let Some(column) = rest.strip_prefix(':').filter(|it| it.starts_with(is_digit)) {
        rest = column.trim_start_matches(is_digit);
    }
    format!("{file}{suffix}N{rest}")
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_status_line_is_not_part_of_a_report() {
        let status = "still running after 70 s: a, FAILED with seed 0x1; the\n  replay is at 1 s\n";
        let output = format!("{status}--- FAIL: a\n    two leaders\n{status}");
        assert_eq!(super::stable_part(&output), "  --- FAIL: a\n      two leaders\n");
    }
}
