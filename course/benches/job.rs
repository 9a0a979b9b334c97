//! Counts the words of a generated text with the programs of the package `mapreduce`.

use std::fs::{self, File};
use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use labrt::thread;
use labrt::time::Duration;
use mapreduce::{Corpus, file_name};

/// The number of files that hold the text.
pub(crate) const FILES: usize = 32;

/// The name of the file for the counters of a job.
pub(crate) const COUNTERS: &str = "counters";

/// Returns the size of the text in megabytes: the first argument that is a
/// number, or 100.
pub(crate) fn megabytes() -> usize {
    std::env::args().find_map(|argument| argument.parse().ok()).unwrap_or(100)
}

/// Writes the text, and returns the names of its files.
pub(crate) fn write_text(folder: &Path, bytes: usize) -> io::Result<Vec<String>> {
    let mut corpus = Corpus::new(1);
    let names: Vec<String> = (0..FILES).map(file_name).collect();
    for name in &names {
        corpus.write(bytes / FILES, &mut BufWriter::new(File::create(folder.join(name))?))?;
    }
    Ok(names)
}

/// The programs of MapReduce, built with the profile of the benchmark.
pub(crate) struct Programs {
    folder: PathBuf,
}

impl Programs {
    /// Builds the programs. For a benchmark, Cargo automatically builds only
    /// the programs of the same package, but these programs belong to the
    /// package `mapreduce`.
    pub(crate) fn build() -> Programs {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(["build", "--quiet", "-p", "mapreduce", "--bins"]);
        cargo.args((!cfg!(debug_assertions)).then_some("--release"));
        cargo.arg("--message-format=json-render-diagnostics").stderr(Stdio::inherit());
        let output = cargo.current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("Cargo starts");
        assert!(output.status.success(), "the programs of mapreduce do not build");
        let messages =
            serde_json::Deserializer::from_slice(&output.stdout).into_iter::<serde_json::Value>();
        let program =
            messages.flatten().find_map(|it| it["executable"].as_str().map(PathBuf::from));
        let folder = program.as_deref().and_then(Path::parent).expect("Cargo names its programs");
        Programs { folder: folder.to_owned() }
    }

    /// Returns a command that runs a program in a folder.
    pub(crate) fn command(&self, name: &str, folder: &Path) -> Command {
        let mut command = Command::new(self.folder.join(name));
        command.current_dir(folder).stdin(Stdio::null());
        command
    }

    /// Starts a job, and returns all its processes.
    pub(crate) fn start_job(&self, folder: &Path, inputs: &[String], workers: usize) -> Vec<Child> {
        let socket = folder.join("5840-mr-bench");
        let start = |command: &mut Command| command.spawn().expect("the program starts");
        let counters = File::create(folder.join(COUNTERS)).expect("the folder is writable");
        let mut coordinator = self.command("mrcoordinator", folder);
        coordinator.args(["--counters", "--socket"]).arg(&socket).args(inputs).stdout(counters);
        let mut coordinator = start(&mut coordinator);
        while !socket.exists() {
            let status = coordinator.try_wait().expect("the process is our child");
            assert_eq!(status, None, "the coordinator has ended without a socket");
            thread::sleep(Duration::from_millis(1));
        }
        let worker =
            |_| start(self.command("mrworker", folder).args(["wc", "--socket"]).arg(&socket));
        let mut processes: Vec<Child> = (0..workers).map(worker).collect();
        processes.push(coordinator);
        processes
    }
}

/// Reads the files of a folder, if their names start with `prefix`. Returns all
/// their lines, sorted.
pub(crate) fn sorted_lines(folder: &Path, prefix: &str) -> Vec<String> {
    let entries = fs::read_dir(folder).expect("the folder exists").flatten();
    let texts: Vec<String> = entries
        .filter(|entry| entry.file_name().to_string_lossy().starts_with(prefix))
        .map(|entry| fs::read_to_string(entry.path()).expect("the output is readable"))
        .collect();
    let mut lines: Vec<String> =
        texts.iter().flat_map(|text| text.lines()).map(Into::into).collect();
    lines.sort_unstable();
    lines
}
