//! The failure bundle: a folder that explains a failed run (`LAB_BUNDLE`).
//!
//! `docs/formats.md` describes the format. The tester writes all files into a
//! draft folder next to the final path. Renaming this folder makes all files
//! appear at the same time.
//!
//! The tester records nothing until a simulated run fails. It then replays the seed, once for the
//! report's steps and once with all events and debug lines, while other tests wait. If a debug line
//! changes the run, it records again without the extra lines, and the bundle names that line. A
//! stack overflow and a stuck run are replayed too, and then end the process.
//!
//! In a long run, each file keeps what leads up to the failure:
//!
//! | file | what remains |
//! |---|---|
//! | `trace.jsonl` | the last 20 MiB, and an outline of earlier events; each part of the outline is omitted if it exceeds 1 MiB |
//! | `log.txt` | the last 8 MiB, of at most the last 40,000 calls; a line with the topic `WARN` marks each cut |
//! | `story.txt` | the last 4 MiB; nothing if the run has more than 300,000 calls |
//! | `failure.txt`, `servers.txt`, the message | 250,000 characters at each end |
//! | `threads.txt`, attachments, the page | the whole file if it fits, otherwise a warning; `lab explain` always adds the page |

mod recording;
mod tail;
mod trace;

pub(crate) use recording::Recording;
pub(crate) use tail::Tail;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use record::bundle::{FACTS, FORMAT, Facts, LATEST, PAGE, TestFacts};
use record::draft::DraftFolder;

use crate::program::early_exit;
use crate::report::outcome::{Outcome, Run};
use tester_core::platform;
use tester_core::run::console;
use tester_core::run::locks::Shared;
use tester_core::run::options::RunOptions;

const MAX_BUNDLE_BYTES: u64 = 64 << 20;

/// The space that attachments must leave for the timeline page.
const PAGE_RESERVE_BYTES: u64 = 16 << 20;

/// Truncates text whose length the code under test controls, such as a panic message.
pub(crate) fn truncate(text: &str) -> String {
    printing::without_middle(text, 250_000)
}

fn name(run: &Run) -> String {
    format!("{}-{:#x}", run.test.short_name(), run.seed())
}

/// Exits before any test runs if the bundle folder is not writable.
pub(crate) fn check_writable(options: &RunOptions) {
    static PREPARED: Shared<bool> = Shared::new(false);
    let Some(folder) = &options.bundle else { return };
    let ready = PREPARED.with(|prepared| {
        if std::mem::replace(prepared, true) {
            return Ok(());
        }
        DraftFolder::new(folder).map(drop)
    });
    if let Err(error) = ready {
        printing::to_stderr(format!(
            "error: LAB_BUNDLE={}: cannot be written: {error}\n",
            folder.display()
        ));
        early_exit::end_process(2);
    }
}

/// A bundle that is being written. Dropping an unfinished draft removes its files.
#[derive(Debug)]
pub(crate) struct Draft {
    folder: PathBuf,
    /// The final name of the bundle in the folder.
    name: String,
    temp_dir: Shared<Option<DraftFolder>>,
    /// The folder in `temp_dir` that becomes the bundle.
    staging_dir: PathBuf,
}

impl Draft {
    pub(crate) fn new(folder: &Path, run: &Run) -> io::Result<Self> {
        let temp_dir = DraftFolder::new(folder)?;
        let staging_dir = temp_dir.path().join("new");
        fs::create_dir(&staging_dir)?;
        let temp_dir = Shared::new(Some(temp_dir));
        Ok(Draft { folder: folder.to_owned(), name: name(run), temp_dir, staging_dir })
    }

    pub(crate) fn write(&self, name: &str, contents: impl AsRef<[u8]>) -> io::Result<()> {
        fs::write(self.staging_dir.join(name), contents)
    }

    /// Writes a file of unbounded size if it fits in the bundle. Returns whether it did.
    pub(crate) fn attach(&self, name: &str, contents: &[u8]) -> io::Result<bool> {
        self.write_if_fits(MAX_BUNDLE_BYTES - PAGE_RESERVE_BYTES, name, contents)
    }

    fn write_if_fits(&self, limit: u64, name: &str, contents: &[u8]) -> io::Result<bool> {
        let mut size = contents.len() as u64;
        for entry in fs::read_dir(&self.staging_dir)? {
            size += entry?.metadata()?.len();
        }
        if size > limit {
            let size = contents.len().div_ceil(1 << 20);
            console::print(format!("warning: the bundle has no room for {name} ({size} MiB)\n"));
            return Ok(false);
        }
        self.write(name, contents).map(|()| true)
    }

    /// Writes the page that shows the other files. Call this last. Returns whether it fit.
    pub(crate) fn write_timeline(&self) -> io::Result<bool> {
        let mut page = Vec::new();
        timeline::Page::read(&self.staging_dir)?.write(&mut page)?;
        self.write_if_fits(MAX_BUNDLE_BYTES, PAGE, &page)
    }

    /// Returns the names of the files, in alphabetical order.
    fn files(&self) -> io::Result<Vec<String>> {
        let entries = fs::read_dir(&self.staging_dir)?;
        let name =
            |entry: io::Result<fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into_owned());
        let mut names = entries.map(name).collect::<io::Result<Vec<String>>>()?;
        names.push(PAGE.to_owned());
        names.sort();
        Ok(names)
    }

    /// Moves the draft to its final path and points `latest` to that path.
    /// Returns the path of the bundle, and the result of changing `latest`. If
    /// `latest` cannot be changed, the bundle is still complete.
    pub(crate) fn finish(&self) -> io::Result<(PathBuf, io::Result<()>)> {
        let path = self.folder.join(&self.name);
        let old = self.staging_dir.with_file_name("old");
        loop {
            remove_dir_if_exists(&old)?;
            match fs::rename(&path, &old) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
            match fs::rename(&self.staging_dir, &path) {
                // A different process has just written a bundle with this name. Replace it.
                Err(error) if is_already_exists_error(&error) => {}
                renamed => break renamed?,
            }
        }
        let pointed = self.update_latest_link();
        // After a stuck run, the process ends without dropping the draft.
        drop(self.temp_dir.with(Option::take));
        Ok((path, pointed))
    }

    fn update_latest_link(&self) -> io::Result<()> {
        let latest = self.folder.join(LATEST);
        if !platform::is_link_or_absent(&latest) {
            return Err(io::Error::other("not a symlink; left unchanged"));
        }
        let link = self.staging_dir.with_file_name(LATEST);
        platform::link(&self.name, &link)?;
        fs::rename(link, latest)
    }
}

fn is_already_exists_error(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::DirectoryNotEmpty | io::ErrorKind::AlreadyExists)
}

fn remove_dir_if_exists(folder: &Path) -> io::Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Writes `bundle.json`. Call this after all files except the timeline are
/// written, because `bundle.json` lists them.
pub(crate) fn write_metadata(
    draft: &Draft,
    outcome: &Outcome,
    left_out: Vec<String>,
    warning: Option<&str>,
) -> io::Result<()> {
    let run @ Run { test, options, .. } = outcome.run();
    let failure = outcome.failure();
    let mut all = TestFacts::default();
    all.headline = outcome.failed().and_then(|failed| failed.violation_lines().into_iter().next());
    all.explain = failure.and(test.explain_command(options));
    let mut files = draft.files()?;
    files.retain(|name| name != FACTS && !left_out.contains(name));
    all.left_out = left_out;
    all.facts = Facts {
        format: FORMAT,
        package: Some(test.package.clone()),
        test: test.path.clone(),
        title: Some(test.title.clone()),
        seed: Some(format!("{:#x}", options.config.seed)),
        clock: if run.is_virtual() { "virtual" } else { "real" }.to_owned(),
        verdict: Some(failure.map_or("passed", |_| "failed").to_owned()),
        message: Some(truncate(failure.map_or("the test has passed", |it| &it.message))),
        place: failure.and_then(|it| it.location.clone()),
        thread: failure.map(|it| it.thread.clone()),
        time_s: failure.map(|it| it.time.as_secs_f64()),
        virtual_s: Some(run.stats.lab_time.as_secs_f64()),
        // A run that could not end has no hash.
        hash: (run.stats.hash != 0).then(|| format!("{:#018x}", run.stats.hash)),
        servers: Some(run.counts.totals.map_or(0, |totals| totals.servers)),
        replay: Some(outcome.replay_command()),
        warning: warning.map(str::to_owned),
        files: Some(files),
    };
    draft.write(FACTS, all.text())
}
