//! Detects that a MapReduce worker overwrites a file in place, without intercepting its I/O.
//!
//! The test opens each file of the job, and backdates its modification time. Only a write into this
//! very file changes that time. A rename, a link or a removal does not, though these change `ctime`.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use labrt::{thread, time};
use tester::finding;

use super::LATE_WRITER_WINDOW;
use crate::journal::{Actor, Event};
use crate::process::Machine;
use crate::{Check, Job, Program};

/// The modification time of a marked file, since the epoch.
const MARKER_MTIME: Duration = Duration::from_secs(1_000_000_000);

/// The files that existed when a late worker resumed.
pub(crate) struct MarkedFiles {
    worker: Actor,
    /// Until this time, no other worker changes files.
    exclusive_until: Duration,
    files: Vec<MarkedFile>,
}

struct MarkedFile {
    /// Relative to the job's folder.
    path: PathBuf,
    file: File,
    length: u64,
}

fn backdate_files(root: &Path, folder: &Path, marked: &mut Vec<MarkedFile>) {
    for entry in fs::read_dir(root.join(folder)).into_iter().flatten().flatten() {
        let path = folder.join(entry.file_name());
        let Ok(metadata) = entry.metadata() else { continue };
        if metadata.is_dir() {
            backdate_files(root, &path, marked);
        } else if metadata.is_file()
            && metadata.len() > 0
            && let Ok(file) = File::options().write(true).open(entry.path())
            && file.set_modified(UNIX_EPOCH + MARKER_MTIME).is_ok()
        {
            marked.push(MarkedFile { path, file, length: metadata.len() });
        }
    }
}

impl MarkedFile {
    fn name(&self) -> String {
        self.path.display().to_string()
    }

    fn is_output(&self) -> bool {
        self.name().starts_with("mr-out-")
    }

    /// Ignores a file that has grown: it is a log, or its reader will notice the error anyway.
    fn is_rewritten(&self) -> bool {
        self.file.metadata().is_ok_and(|now| {
            now.modified().is_ok_and(|time| time != UNIX_EPOCH + MARKER_MTIME)
                && now.len() <= self.length
        })
    }
}

impl MarkedFiles {
    /// Truncates the intermediate files that were rewritten. Returns the name of the last one.
    fn truncate_rewritten(&self) -> Option<String> {
        let mut last = None;
        for mark in self.files.iter().filter(|mark| !mark.is_output() && mark.is_rewritten()) {
            mark.file.set_len(0).expect("the file is open for writing");
            last = Some(mark.name());
        }
        last
    }
}

impl Machine {
    fn record_rewrite(&self, worker: Actor, name: &str, text: &str) {
        self.journal.with(|journal| {
            let step = journal.add(worker, Event::Fault(format!("had rewritten {name}{text}")));
            journal.detected_rewrite = Some((step, name.to_owned()));
        });
    }
}

impl Program {
    /// Marks all files, before this worker resumes its late attempt.
    pub(super) fn mark_files(&self) {
        let mut files = Vec::new();
        labrt::outside(|| backdate_files(&self.machine.folder, Path::new(""), &mut files));
        files.sort_by_key(MarkedFile::name);
        let marked = MarkedFiles {
            worker: self.who,
            exclusive_until: time::peek() + LATE_WRITER_WINDOW,
            files,
        };
        self.machine.marked_files.with(|slot| *slot = Some(marked));
    }

    /// If this late worker has rewritten a file, simulates a crash during that write. So rewriting
    /// a file that no process reads does not fail the test.
    pub(crate) fn crash_if_it_rewrote(&self) {
        let truncated = self.machine.marked_files.with(|marked| {
            marked
                .as_ref()
                .filter(|it| it.worker == self.who && time::peek() < it.exclusive_until)?
                .truncate_rewritten()
        });
        if let Some(name) = truncated {
            self.machine.record_rewrite(self.who, &name, "; the test emptied it, as a crash would");
            self.crash(&format!("while it rewrote {name}"));
            thread::crash();
        }
    }
}

impl Job<'_> {
    /// Checks that no output was rewritten.
    pub(super) fn check_marked_outputs(&self) {
        let Some(marked) = self.machine.marked_files.with(Option::take) else { return };
        if let Some(mark) = marked.files.iter().find(|it| it.is_output() && it.is_rewritten()) {
            let name = mark.name();
            self.machine.record_rewrite(marked.worker, &name, "");
            let message =
                format!("{name} was rewritten in place, so a reader could see a part of it");
            self.fail(Check::Changed, finding!(Violation { key: name }), message);
        }
    }
}
