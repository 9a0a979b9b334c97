//! Helpers for the tests of the kit's commands: folders, processes and snapshots.
//!
//! A snapshot comes from the code under test, so use it only for wording. Assert exit statuses,
//! files and other facts explicitly. CONTRIBUTING.md has the command that renews the snapshots.

#![allow(dead_code, unused_imports, reason = "each test program uses a part")]

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, fs};

use snapbox::IntoData;
use snapbox::data::Inline;
pub(crate) use snapbox::str;
use tempfile::TempDir;

pub(crate) fn repo_root() -> &'static Path {
    let mut folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    folders.find(|folder| folder.join("Cargo.lock").exists()).unwrap()
}

/// Compares a text with its snapshot, after replacing what differs between runs.
#[track_caller]
pub(crate) fn assert_snapshot(text: &str, snapshot: Inline) {
    // Without `raw`, snapbox would turn `\` into `/`, and take `...` for a wildcard.
    snapbox::assert_data_eq!(redact(text.trim_end()), snapshot.raw());
}

/// Compares a table of `INPUT => OUTPUT` rows with what `run` returns for each input.
///
/// Further lines of an output are indented. To add a row, write `INPUT =>` and renew the snapshots.
#[track_caller]
pub(crate) fn assert_table(table: Inline, mut run: impl FnMut(&str) -> String) {
    let mut found = String::new();
    for row in
        table.clone().into_data().to_string().lines().filter(|line| !line.starts_with("    "))
    {
        let (input, _) = row.split_once("=>").expect("a row has an input");
        found += &format!("{input}=> {}\n", run(input.trim()).trim_end().replace('\n', "\n    "));
    }
    assert!(!found.is_empty(), "the table has no rows");
    assert_snapshot(&found, table);
}

/// Replaces temporary folders with `[TMP]`, the repository with `[KIT]`, and durations such as
/// `0.25 ms` with `[TIME]`.
pub(crate) fn redact(text: &str) -> String {
    let mut text = text.to_owned();
    for temp in [env::temp_dir().canonicalize().unwrap(), env::temp_dir()] {
        let prefix = temp.join(".tmp").display().to_string();
        while let Some(start) = text.find(&prefix) {
            // tempfile adds six random letters.
            text.replace_range(start..start + prefix.len() + 6, "[TMP]");
        }
    }
    // Only a whole word: with a repository in `/src`, `raft/src/lib.rs` must stay.
    let text = text.replace(&format!(" {} ", repo_root().display()), " [KIT] ");
    let mut words = Vec::from_iter(text.split(' '));
    for index in 1..words.len() {
        let unit = words[index].split(|c: char| !c.is_alphanumeric()).next();
        if matches!(unit, Some("s" | "ms")) && words[index - 1].parse::<f64>().is_ok() {
            words[index - 1] = "[TIME]";
        }
    }
    words.join(" ")
}

/// The exit status and output of a process.
#[derive(Debug)]
pub(crate) struct Output {
    pub(crate) status: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Output {
    pub(crate) fn new(output: std::process::Output) -> Self {
        let [stdout, stderr] =
            [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        Output { status: output.status.code(), stdout, stderr }
    }

    /// Checks the exit status.
    #[track_caller]
    pub(crate) fn exits(self, status: i32) -> Self {
        self.assert(status, &[]);
        self
    }

    /// Checks the exit status, and that stdout contains each of `parts`.
    #[track_caller]
    pub(crate) fn assert(&self, status: i32, parts: &[&str]) {
        assert_eq!(self.status, Some(status), "{self:#?}");
        assert_contains(&self.stdout, parts);
    }

    /// Checks the exit status, and that stderr contains each of `parts`.
    #[track_caller]
    pub(crate) fn assert_stderr(&self, status: i32, parts: &[&str]) {
        self.assert(status, &[]);
        assert_contains(&self.stderr, parts);
    }

    /// Returns the one line of stderr, after checking that the status is 2 and stdout is empty.
    #[track_caller]
    pub(crate) fn error(self) -> String {
        let lines = self.stderr.matches('\n').count();
        assert_eq!((self.status, &*self.stdout, lines), (Some(2), "", 1), "{self:#?}");
        self.stderr.trim_end().to_owned()
    }
}

#[track_caller]
pub(crate) fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is missing in:\n{text}");
    }
}

pub(crate) trait CommandExt {
    /// Runs the command to its end.
    fn run(&mut self) -> Output;

    /// Runs the command, and checks its exit status.
    #[track_caller]
    fn exits(&mut self, status: i32) -> Output {
        self.run().exits(status)
    }
}

impl CommandExt for Command {
    fn run(&mut self) -> Output {
        Output::new(self.output().unwrap())
    }
}

/// A folder for one test. File names are relative to it.
pub(crate) struct Folder {
    pub(crate) root: PathBuf,
    temp: Option<TempDir>,
}

impl Folder {
    /// Creates a temporary folder with these files.
    pub(crate) fn new(files: &[(&str, &str)]) -> Self {
        let temp = tempfile::tempdir().unwrap();
        // The programs print canonical paths. On Windows, Git and Cargo reject such a path.
        let root =
            if cfg!(unix) { temp.path().canonicalize().unwrap() } else { temp.path().into() };
        let folder = Folder { root, temp: Some(temp) };
        files.iter().for_each(|(name, text)| folder.write(name, text));
        folder
    }

    /// Returns a folder that stays when it is dropped.
    pub(crate) fn at(root: impl Into<PathBuf>) -> Self {
        Folder { root: root.into(), temp: None }
    }

    /// Returns a subfolder. Dropping it deletes the whole temporary folder.
    pub(crate) fn enter(self, name: &str) -> Self {
        Folder { root: self.path(name), temp: self.temp }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.path(name).exists()
    }

    #[track_caller]
    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).expect(name)
    }

    #[track_caller]
    pub(crate) fn json(&self, name: &str) -> serde_json::Value {
        serde_json::from_str(&self.read(name)).expect(name)
    }

    /// Writes a file, and creates its folders.
    pub(crate) fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), contents).unwrap();
    }

    /// Replaces each `old` in a file with `new`. The file must contain `old`.
    #[track_caller]
    pub(crate) fn edit(&self, name: &str, old: &str, new: &str) {
        let text = self.read(name);
        assert_contains(&text, &[old]);
        self.write(name, text.replace(old, new));
    }

    /// Removes a file, a link, or a folder with all its files.
    pub(crate) fn remove(&self, name: &str) {
        let path = self.path(name);
        fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path)).expect(name);
    }

    pub(crate) fn rename(&self, from: &str, to: &str) {
        fs::rename(self.path(from), self.path(to)).expect(from);
    }

    /// Returns the sorted names in a subfolder, or none if it does not exist.
    pub(crate) fn names(&self, folder: &str) -> Vec<String> {
        let entries = fs::read_dir(self.path(folder)).into_iter().flatten();
        let mut names =
            Vec::from_iter(entries.map(|it| it.unwrap().file_name().into_string().unwrap()));
        names.sort();
        names
    }

    /// Returns a command that runs in this folder. Whitespace separates the arguments.
    pub(crate) fn command(&self, program: &str, arguments: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.root).args(arguments.split_whitespace());
        // The developer's shell may have set these.
        for name in env::vars().map(|(name, _)| name) {
            if name.starts_with("LAB_") || name == "VERBOSE" || name == "SCRIPTS_WORKSPACE" {
                command.env_remove(name);
            }
        }
        command
    }

    /// Runs Git, which must succeed, and returns its stdout.
    #[track_caller]
    pub(crate) fn git(&self, arguments: &str) -> String {
        let arguments = format!("-c user.name=labs -c user.email=l@x {arguments}");
        self.command("git", &arguments).exits(0).stdout
    }
}

pub(crate) fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[cfg(target_os = "linux")]
pub(crate) fn full_disk() -> fs::File {
    fs::File::options().write(true).open("/dev/full").unwrap()
}

/// Waits until a condition holds, for at most five minutes.
#[track_caller]
pub(crate) fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let began = Instant::now();
    while !holds() {
        assert!(began.elapsed() < Duration::from_mins(5), "still waiting for {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}
