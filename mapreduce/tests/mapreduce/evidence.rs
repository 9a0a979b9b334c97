//! Preserves a failed job for debugging: each process's last output, and a copy of the folder.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use tempfile::TempDir;

use crate::printed::{Printed, last_lines};

/// The number of lines that a report shows of each stream.
const LINES: usize = 5;

/// The number of processes that a report shows. Only a job whose workers crash has more.
const PROCESSES: usize = 8;

/// The number of failed jobs whose folders stay: enough for one failure of each test.
const FOLDERS: usize = 12;

/// The maximum size of a kept folder, in bytes.
const ROOM: u64 = 50_000_000;

/// The disk space charged even for an empty file, in bytes. This limits the number of files.
const BLOCK: u64 = 4096;

/// What one process has printed.
#[derive(Clone)]
pub(crate) struct Log {
    /// The program and the process id, such as `mrworker-4711`.
    pub(crate) label: String,
    pub(crate) stdout: Printed,
    pub(crate) stderr: Printed,
}

impl Log {
    fn streams(&self) -> [(&'static str, &Printed); 2] {
        [("stdout", &self.stdout), ("stderr", &self.stderr)]
    }

    fn report(&self) -> String {
        let label = &self.label;
        let mut report = String::new();
        for (name, stream) in self.streams() {
            stream.wait_for_end();
            let last = last_lines(&stream.text(), LINES);
            let panic = last_lines(&stream.panic(), LINES);
            if !last.contains(&panic) {
                report += &format!("{label} has panicked:{panic}\n");
            }
            if !last.is_empty() {
                report += &format!("the last lines of {label} ({name}):{last}\n");
            }
        }
        report
    }
}

/// The folder and the processes of a job.
pub(crate) struct Evidence {
    root: Arc<TempDir>,
    logs: Vec<Log>,
    /// The number of all processes, including those that `logs` no longer has.
    started: usize,
}

impl Evidence {
    pub(crate) fn new(root: Arc<TempDir>) -> Self {
        Evidence { root, logs: Vec::new(), started: 0 }
    }

    /// Adds a process. If there are too many, evicts the oldest worker that has not panicked.
    pub(crate) fn add(&mut self, log: Log) {
        if self.logs.len() == PROCESSES {
            // The first process is the coordinator.
            let oldest = (1..PROCESSES).find(|&at| self.logs[at].stderr.panic().is_empty());
            self.logs.remove(oldest.unwrap_or(PROCESSES - 1));
        }
        self.logs.push(log);
        self.started += 1;
    }

    /// Copies the folder into `shelf`, and returns the lines for the report of the failure.
    pub(crate) fn report(&self, shelf: &Path) -> String {
        let mut report: String = self.logs.iter().map(Log::report).collect();
        if self.started > PROCESSES {
            report += &format!("{} earlier workers are left out\n", self.started - PROCESSES);
        }
        // The grader's folders are read-only, and a student could not open a copy there.
        if tester::unstable::programs::is_graded() {
            return report;
        }
        match self.keep(shelf) {
            Ok(line) => report + &line,
            Err(error) => format!("{report}cannot keep the job in {}: {error}", shelf.display()),
        }
    }

    /// Returns the line that names the copy. The folder itself cannot stay: it has no limit, and
    /// tools such as `dstest` remove the temporary files of their tests.
    fn keep(&self, shelf: &Path) -> io::Result<String> {
        fs::create_dir_all(shelf)?;
        remove_oldest(shelf)?;
        let kept = tempfile::Builder::new().prefix("failed-").tempdir_in(shelf)?.keep();
        let mut room = ROOM;
        for log in &self.logs {
            for (name, stream) in log.streams() {
                let text = stream.text();
                if !text.is_empty() {
                    room -= text.len() as u64;
                    fs::write(kept.join(format!("{}.{name}", log.label)), text)?;
                }
            }
        }
        let left_out = copy(self.root.path(), &kept, &mut room)?;
        let mut line = format!("the job's files and logs are kept in {}", kept.display());
        if left_out > 0 {
            line += &format!("\nfiles left out, to stay below {} MB: {left_out}", ROOM / 1_000_000);
        }
        Ok(line)
    }
}

/// Returns the directory in which the folders of failed jobs are kept.
pub(crate) fn shelf() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("mr-jobs")
}

/// Makes room for one more folder. Another test may remove the same folders at the same time.
fn remove_oldest(shelf: &Path) -> io::Result<()> {
    let mut folders: Vec<_> = fs::read_dir(shelf)?.flatten().collect();
    folders.sort_by_cached_key(|folder| folder.metadata().and_then(|it| it.modified()).ok());
    for folder in folders.iter().rev().skip(FOLDERS - 1) {
        let _ = fs::remove_dir_all(folder.path());
    }
    Ok(())
}

/// Copies the files that fit into `room` bytes, the outputs first. Returns how many do not fit.
fn copy(from: &Path, to: &Path, room: &mut u64) -> io::Result<usize> {
    let mut names: Vec<_> = fs::read_dir(from)?.flatten().map(|entry| entry.file_name()).collect();
    names.sort_by_cached_key(|name| (!name.to_string_lossy().starts_with("mr-out"), name.clone()));
    let mut left_out = 0;
    for name in names {
        let source = from.join(&name);
        let target = to.join(&name);
        let metadata = source.symlink_metadata()?;
        let Some(rest) = room.checked_sub(metadata.len().max(BLOCK)) else {
            left_out += 1;
            continue;
        };
        *room = rest;
        if metadata.is_dir() {
            fs::create_dir(&target)?;
            left_out += copy(&source, &target, room)?;
        } else if metadata.is_file() {
            fs::copy(source, target)?;
        }
    }
    Ok(left_out)
}
