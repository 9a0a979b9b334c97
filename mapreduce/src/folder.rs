//! The folder of a job. Only one job can use a folder at a time.
//!
//! Workers write into the folder in which they run, and the coordinator renames
//! their outputs in that folder. Two jobs in one folder would replace each other's
//! outputs. So a coordinator holds a lock on the file `mr-lock` in the folder. The
//! text in this file says which job holds the lock. The operating system frees the
//! lock when the process ends, even after `kill -9`.
//!
//! The names of files show which job they belong to (`files.rs`). The next job in
//! the folder removes the files of dead jobs. That is safe: this next job holds the
//! lock, so no other job can use the folder.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;
use std::{fmt, process};

use crate::error::TaskError;
use crate::files::LOCK;
use crate::protocol::JobId;
use crate::{files, old_outputs, platform};

/// How often a job tries to read the text in another job's lock file. The other job
/// may not have written the text yet.
const TRIES: u32 = 20;

/// The pause between two tries.
const PAUSE: Duration = Duration::from_millis(5);

/// Why a job cannot use a folder.
#[derive(Debug)]
pub enum FolderError {
    /// Another job uses the folder.
    InUse {
        /// The folder.
        folder: PathBuf,
        /// The job that holds the lock, as the text in the lock file names it.
        holder: String,
    },
    /// The system returned an error.
    Io {
        /// The folder.
        folder: PathBuf,
        /// The error.
        error: io::Error,
    },
}

impl fmt::Display for FolderError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FolderError::InUse { folder, holder } => write!(
                f,
                "the folder {} is in use by {holder}: wait until that job ends, or use another \
                 folder",
                folder.display()
            ),
            FolderError::Io { folder, error } => {
                write!(f, "cannot use the workers' folder {}: {error}", folder.display())
            }
        }
    }
}

impl std::error::Error for FolderError {}

/// The folder of a job.
///
/// A coordinator first locks its own current folder. The first worker then decides
/// which folder the job uses.
#[derive(Debug)]
pub struct JobFolder {
    job: JobId,
    /// The coordinator's address.
    address: String,
    held: Option<Lock>,
    /// Whether the first worker has decided which folder the job uses.
    settled: bool,
}

impl JobFolder {
    /// Creates the state for a new job with a random id. Does not lock a folder yet. Other jobs
    /// print `address` when they find that the folder is in use.
    pub fn new(address: impl Into<String>) -> Self {
        JobFolder { job: JobId::draw(), address: address.into(), held: None, settled: false }
    }

    /// Locks a folder for a job that this process runs alone.
    pub(crate) fn of_this_process(path: &Path, inputs: &[String]) -> Result<Self, TaskError> {
        old_outputs::check_inputs(path, inputs).map_err(|reason| TaskError::Folder { reason })?;
        let mut folder = JobFolder::new("no address: a job in one process");
        folder.settle(path).map_err(|error| TaskError::Folder { reason: error.to_string() })?;
        Ok(folder)
    }

    /// Returns the job's id.
    pub fn job(&self) -> JobId {
        self.job
    }

    /// Locks a folder, and frees the folder that was locked before. Removes the files
    /// of dead jobs in the new folder.
    ///
    /// # Errors
    ///
    /// Another job uses the folder, or the operating system returned an error.
    pub fn take(&mut self, path: &Path) -> Result<(), FolderError> {
        let path = fs::canonicalize(path)
            .map_err(|error| FolderError::Io { folder: path.to_owned(), error })?;
        if self.held.as_ref().is_none_or(|held| held.folder != path) {
            let lock = Lock::take(&path, self.job, &self.address)?;
            lock.remove_files(|name| files::job_of(name).is_some_and(|job| job != self.job));
            self.held = Some(lock);
        }
        Ok(())
    }

    /// Handles the folder of a worker that registers. The first worker's folder
    /// becomes the job's folder.
    pub(crate) fn settle(&mut self, path: &Path) -> Result<(), FolderError> {
        if !self.settled {
            self.take(path)?;
            self.settled = true;
        }
        // Each later worker checks with `belongs_to` that its folder is the same.
        Ok(())
    }

    /// Returns whether the first worker has decided which folder the job uses.
    pub(crate) fn is_settled(&self) -> bool {
        self.settled
    }

    /// Moves the old outputs that the job will not replace, and returns a message if there were
    /// any. Call this before each [`publish`](Self::publish); only the first call has an effect.
    /// So a job that fails earlier leaves the old outputs where they are.
    pub(crate) fn move_old_outputs(&mut self, n_reduce: u64) -> Result<Option<String>, TaskError> {
        // Without a valid lock, the outputs may be those of a running job, and `publish` fails.
        let Some(held) = self.held.as_mut().filter(|held| held.is_valid()) else { return Ok(None) };
        let Some(at_start) = held.old_outputs.take() else { return Ok(None) };
        let names = old_outputs::find(&held.folder).unwrap_or(at_start);
        old_outputs::move_away(&held.folder, names, n_reduce).map_err(|error| {
            let folder = held.folder.display();
            TaskError::Folder {
                reason: format!("cannot move the old outputs in {folder}: {error}"),
            }
        })
    }

    /// Renames the file of an accepted attempt to the output of its reduce task, and waits
    /// until the new name is on the disk.
    pub(crate) fn publish(&self, reduce: u64, attempt: u64) -> Result<(), TaskError> {
        self.rename(reduce, attempt)?;
        match self.held.as_ref().and_then(|held| held.names.as_ref()).map(File::sync_all) {
            // Some shared file systems cannot sync a directory.
            Some(Err(error)) if error.kind() != io::ErrorKind::InvalidInput => {
                Err(TaskError::Output {
                    file: files::output_name(reduce),
                    reason: error.to_string(),
                })
            }
            _ => Ok(()),
        }
    }

    fn rename(&self, reduce: u64, attempt: u64) -> Result<(), TaskError> {
        let held = self.held.as_ref().filter(|_| self.settled);
        let held = held.expect("a worker registers before it reports");
        if !held.is_valid() {
            let reason = "it was removed while the job ran: other jobs may use the folder";
            return Err(TaskError::Output { file: LOCK.into(), reason: reason.into() });
        }
        files::publish(&held.folder, self.job, reduce, attempt)
    }

    /// Frees the folder, but keeps the job's files.
    pub(crate) fn free_and_keep_files(mut self) {
        self.held = None;
    }

    /// Removes the job's files except the outputs, and frees the folder.
    pub(crate) fn free(&mut self) {
        if let Some(lock) = self.held.take() {
            lock.remove_files(|name| files::job_of(name) == Some(self.job));
        }
    }
}

impl Drop for JobFolder {
    fn drop(&mut self) {
        self.free();
    }
}

/// Returns whether the coordinator of this job has locked this folder. A worker
/// checks this, because the same path may name another folder on another machine.
pub(crate) fn belongs_to(folder: &Path, job: JobId) -> bool {
    fs::read_to_string(folder.join(LOCK)).is_ok_and(|holder| holder.starts_with(&lock_prefix(job)))
}

/// Returns the prefix of the text in a job's lock file.
fn lock_prefix(job: JobId) -> String {
    format!("job {job},")
}

/// A lock that this process holds. Dropping it removes the lock file.
#[derive(Debug)]
struct Lock {
    folder: PathBuf,
    file: File,
    /// The folder, to sync it. It stays open, because idle clients may later take all
    /// descriptors. `None` in a simulation, and if the system forbids it, as Windows does.
    names: Option<File>,
    /// The names that matched `mr-out-*` at the start, in case there is no descriptor to list the
    /// folder again. `None` after they were moved.
    old_outputs: Option<BTreeSet<OsString>>,
}

impl Lock {
    fn take(folder: &Path, job: JobId, address: &str) -> Result<Self, FolderError> {
        let io_error = |error| FolderError::Io { folder: folder.to_owned(), error };
        let mut tries = 0;
        loop {
            let mut options = OpenOptions::new();
            options.read(true).write(true).create(true).truncate(false);
            // Do not follow a symbolic link, because the text would then overwrite
            // the file that the link leads to. Do not wait if the file is a pipe.
            platform::only_files(&mut options);
            let mut file = options.open(folder.join(LOCK)).map_err(io_error)?;
            if !file.metadata().map_err(io_error)?.is_file() {
                return Err(io_error(io::Error::other(format!("{LOCK} is not a file"))));
            }
            match file.try_lock() {
                Ok(()) => {}
                Err(TryLockError::WouldBlock) => {
                    let mut holder = String::new();
                    file.read_to_string(&mut holder).map_err(io_error)?;
                    if holder.is_empty() && tries < TRIES {
                        // The other job has locked the file, but has not written
                        // the text yet.
                        tries += 1;
                        thread::sleep(PAUSE);
                        continue;
                    }
                    let holder = if holder.is_empty() { "another job" } else { holder.trim_end() };
                    let (folder, holder) = (folder.to_owned(), holder.to_owned());
                    return Err(FolderError::InUse { folder, holder });
                }
                Err(TryLockError::Error(error)) => return Err(io_error(error)),
            }
            let names = match File::open(folder) {
                Err(error) if error.kind() == io::ErrorKind::PermissionDenied => None,
                opened => Some(opened.map_err(io_error)?),
            };
            let names = names.filter(|_| labrt::clock() == labrt::Clock::Real);
            let old_outputs = Some(old_outputs::find(folder).unwrap_or_default());
            let lock = Lock { folder: folder.to_owned(), file, names, old_outputs };
            // The previous job may have removed the file between `open` and
            // `try_lock`. Then another job may have created a new file: try again.
            if lock.is_valid() {
                let text =
                    format!("{} process {}, at {address}\n", lock_prefix(job), process::id());
                lock.file
                    .set_len(0)
                    .and_then(|()| (&lock.file).write_all(text.as_bytes()))
                    .map_err(io_error)?;
                return Ok(lock);
            }
        }
    }

    /// Returns whether the folder still has the lock file that this process has
    /// locked. A user may have removed, renamed or replaced it.
    fn is_valid(&self) -> bool {
        platform::is_at(&self.file, &self.folder.join(LOCK)).unwrap_or(false)
    }

    /// Removes each file in the folder if `matches` accepts the file's name.
    fn remove_files(&self, matches: impl Fn(&str) -> bool) {
        let entries = fs::read_dir(&self.folder).into_iter().flatten().flatten();
        let left: Vec<PathBuf> = entries
            .filter(|entry| entry.file_name().to_str().is_some_and(&matches))
            .map(|entry| entry.path())
            .collect();
        files::remove(&left);
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        if self.is_valid() {
            let _ = fs::remove_file(self.folder.join(LOCK));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the names in a folder, sorted.
    fn names(folder: &Path) -> Vec<String> {
        let entries = fs::read_dir(folder).expect("a folder").flatten();
        let mut names: Vec<String> =
            entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
        names.sort_unstable();
        names
    }

    #[test]
    fn a_second_job_in_a_folder_gets_an_error_that_names_the_first() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut first = JobFolder::new("/tmp/s");
        first.take(folder.path()).expect("the folder is free");
        first.take(folder.path()).expect("the same job holds the folder");
        assert!(belongs_to(folder.path(), first.job()));
        let mut second = JobFolder::new("/tmp/t");
        assert!(!belongs_to(folder.path(), second.job()));
        let refusal = second.take(folder.path()).expect_err("the folder is in use").to_string();
        let holder = format!("job {}, process {}, at /tmp/s", first.job(), process::id());
        assert!(refusal.contains(&format!(" is in use by {holder}: wait ")), "{refusal}");
        drop(first);
        assert_eq!(names(folder.path()), [""; 0]);
        second.take(folder.path()).expect("the folder is free");
    }

    #[test]
    fn a_job_removes_files_of_dead_jobs_and_its_own_at_its_end() {
        let folder = tempfile::tempdir().expect("a folder");
        let write = |name: &str| fs::write(folder.path().join(name), "x").expect("there is room");
        let dead = JobId(0xdead);
        let mine = ["mr-0-0", "mr-out-0", "mr-tmp-notes", "pg-tom.txt"];
        mine.iter().for_each(|name| write(name));
        write(&files::intermediate_name(dead, 0, 0, 0));
        write(&files::attempt_name(dead, 0, 0));
        write(&files::position_name(dead, 9));
        let mut job = JobFolder::new("here");
        job.settle(folder.path()).expect("the folder is free");
        assert_eq!(names(folder.path()).len(), mine.len() + 1, "{:?}", names(folder.path()));
        write(&files::attempt_name(job.job(), 1, 4));
        write(&files::attempt_name(job.job(), 1, 5));
        write(&files::attempt_name(dead, 1, 1));
        job.publish(1, 4).expect("the file exists");
        job.free();
        let late = files::attempt_name(dead, 1, 1);
        let mut left = [mine.as_slice(), &["mr-out-1", &late]].concat();
        left.sort_unstable();
        assert_eq!(names(folder.path()), left);
    }

    #[test]
    fn publish_fails_when_the_lock_was_removed() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut first = JobFolder::new("here");
        first.settle(folder.path()).expect("the folder is free");
        fs::remove_file(folder.path().join(LOCK)).expect("the lock file exists");
        let mut second = JobFolder::new("there");
        second.take(folder.path()).expect("the lock is gone");
        let error = first.publish(0, 0).expect_err("the lock is gone").to_string();
        assert!(error.starts_with("cannot write mr-lock: it was removed"), "{error}");
        drop(first);
        assert!(belongs_to(folder.path(), second.job()), "the second job's lock stays");
    }

    #[test]
    fn publish_fails_when_the_lock_was_renamed() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut first = JobFolder::new("here");
        first.settle(folder.path()).expect("it is free");
        fs::rename(folder.path().join(LOCK), folder.path().join("moved")).expect("it is there");
        let mut second = JobFolder::new("there");
        second.take(folder.path()).expect("there is no lock");
        fs::write(folder.path().join(files::attempt_name(first.job(), 0, 1)), "x").expect("room");
        first.publish(0, 1).expect_err("another job may use the folder");
        assert!(!names(folder.path()).contains(&files::output_name(0)));
    }

    #[cfg(unix)]
    #[test]
    fn a_lock_is_a_file_and_not_a_link_or_a_pipe() {
        let folder = tempfile::tempdir().expect("a folder");
        let (lock, notes) = (folder.path().join(LOCK), folder.path().join("notes"));
        fs::write(&notes, "mine").expect("there is room");
        std::os::unix::fs::symlink(&notes, &lock).expect("it is free");
        JobFolder::new("here").take(folder.path()).expect_err("a link");
        assert_eq!(fs::read_to_string(&notes).expect("it stays"), "mine");
        fs::remove_file(&lock).expect("it is there");
        assert!(process::Command::new("mkfifo").arg(&lock).status().expect("it runs").success());
        JobFolder::new("here").take(folder.path()).expect_err("a pipe");
        assert!(lock.exists(), "it stays");
    }
}
