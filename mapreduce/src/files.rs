//! The files of a job. All of them are in the workers' folder.
//!
//! | name | what |
//! |---|---|
//! | `mr-JOB-map-X-A-Y` | the pairs of attempt A at map task X for reduce task Y |
//! | `mr-JOB-reduce-Y-A` | the results of attempt A at reduce task Y |
//! | `mr-JOB-at-WORKER` | the record that a worker is processing, see `bad_records` |
//! | `mr-lock` | names the job that uses the folder, see `folder.rs` |
//! | `mr-out-Y` | the output of reduce task Y |
//!
//! JOB is the job's id. Each file has only one writer, because an attempt has one
//! worker, and the number of an attempt is never reused. Nobody reads the files of
//! an attempt before the coordinator has accepted the attempt's report. At that
//! time the files are complete. If the attempt was at a map task, reduce tasks then
//! read its files. If it was at a reduce task, the coordinator renames its file to
//! the output. So a worker that crashes, is late, or belongs to another job cannot
//! change an output.
//!
//! The worker syncs the file of a reduce task before its report, and the coordinator syncs the
//! folder after the rename. So the outputs of a job that has succeeded survive a power cut.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use labrt::Clock;
use mrapps::Env;

use crate::error::TaskError;
use crate::input_file::check_kind;
use crate::pairs::Run;
use crate::protocol::{Assignment, JobId, WorkerId};

/// The size of write buffers, in bytes.
pub(crate) const BUFFER: usize = 1 << 16;

/// The name of the lock file. The name does not begin with `mr-out`, because
/// scripts collect all files whose names begin with `mr-out`.
pub(crate) const LOCK: &str = "mr-lock";

/// How the name of each output begins.
pub(crate) const OUTPUT_PREFIX: &str = "mr-out-";

/// The number of digits of a [`JobId`].
const JOB_DIGITS: usize = 16;

/// Returns the name of the file of an attempt at map task `map` for reduce task
/// `reduce`.
pub(crate) fn intermediate_name(job: JobId, map: u64, attempt: u64, reduce: u64) -> String {
    format!("mr-{job}-map-{map}-{attempt}-{reduce}")
}

/// Returns the name of the file of an attempt at reduce task `reduce`.
pub(crate) fn attempt_name(job: JobId, reduce: u64, attempt: u64) -> String {
    format!("mr-{job}-reduce-{reduce}-{attempt}")
}

/// Returns the name of the file with a worker's position in its task.
pub(crate) fn position_name(job: JobId, worker: WorkerId) -> String {
    format!("mr-{job}-at-{worker:016x}")
}

/// Returns the name of the output of a reduce task.
pub(crate) fn output_name(reduce: u64) -> String {
    format!("{OUTPUT_PREFIX}{reduce}")
}

/// Returns the job that a file belongs to, if the file's name has one of the first
/// three forms in the table above.
pub(crate) fn job_of(name: &str) -> Option<JobId> {
    let (digits, rest) = name.strip_prefix("mr-")?.split_once('-')?;
    let kinds = ["map-", "reduce-", "at-"];
    let of_a_job = digits.len() == JOB_DIGITS && kinds.iter().any(|kind| rest.starts_with(kind));
    // `from_str_radix` also accepts a sign and capitals.
    let plain = digits.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'));
    u64::from_str_radix(digits, 16).ok().filter(|_| of_a_job && plain).map(JobId)
}

/// Reads an input file.
pub(crate) fn read_input(folder: &Path, file: &str) -> Result<Vec<u8>, TaskError> {
    let input_error =
        |error: io::Error| TaskError::Input { file: file.to_owned(), reason: error.to_string() };
    let path = folder.join(file);
    check_kind(&path).and_then(|()| cli::read(&path)).map_err(input_error)
}

/// Reads a run that a map task has written.
pub(crate) fn read_run(folder: &Path, file: String) -> Result<Run, TaskError> {
    let read = fs::read(folder.join(&file)).map_err(|error| error.to_string());
    read.and_then(|bytes| Run::check(bytes).map_err(|at| format!("damaged at byte {at}")))
        .map_err(|reason| TaskError::Intermediate { file, reason })
}

/// Creates a file, and calls `write` to write its contents.
pub(crate) fn write_new(
    env: &dyn Env,
    folder: &Path,
    name: &str,
    write: impl FnOnce(&mut BufWriter<File>) -> Result<(), WriteError>,
) -> Result<(), TaskError> {
    let io_error =
        |error: io::Error| TaskError::Output { file: name.to_owned(), reason: error.to_string() };
    let file = File::create_new(folder.join(name)).map_err(io_error)?;
    let mut out = BufWriter::with_capacity(BUFFER, file);
    write(&mut out).map_err(|error| match error {
        WriteError::Io(error) => io_error(error),
        WriteError::Task(error) => error,
    })?;
    out.into_inner().map_err(|error| io_error(error.into_error()))?;
    env.checkpoint();
    Ok(())
}

/// Waits until a file is on the disk. A simulation has no power cuts, and must not wait.
pub(crate) fn sync(out: &mut BufWriter<File>) -> io::Result<()> {
    out.flush()?;
    if labrt::clock() == Clock::Real { out.get_ref().sync_all() } else { Ok(()) }
}

/// Renames the file of an attempt to the output of its reduce task.
pub(crate) fn publish(
    folder: &Path,
    job: JobId,
    reduce: u64,
    attempt: u64,
) -> Result<(), TaskError> {
    let (written, output) = (attempt_name(job, reduce, attempt), output_name(reduce));
    fs::rename(folder.join(&written), folder.join(&output)).map_err(|error| {
        let reason = error.to_string();
        if folder.join(&written).exists() {
            TaskError::Output { file: output, reason }
        } else {
            TaskError::Intermediate { file: written, reason }
        }
    })
}

/// The files of an attempt. When this value is dropped, it removes the files,
/// unless `keep` was called.
pub(crate) struct AttemptFiles {
    paths: Vec<PathBuf>,
}

impl AttemptFiles {
    /// Returns the files of an attempt that is about to begin.
    pub(crate) fn new(folder: &Path, job: JobId, assignment: &Assignment) -> Self {
        let names: Vec<String> = match assignment {
            &Assignment::Map { task, attempt, n_reduce, .. } => {
                (0..n_reduce).map(|reduce| intermediate_name(job, task, attempt, reduce)).collect()
            }
            &Assignment::Reduce { task, attempt, .. } => vec![attempt_name(job, task, attempt)],
            Assignment::Retry | Assignment::Leave(_) => Vec::new(),
        };
        AttemptFiles { paths: names.iter().map(|name| folder.join(name)).collect() }
    }

    /// Keeps the files. Returns the paths of the files, so that the caller can remove
    /// the files later.
    pub(crate) fn keep(mut self) -> Vec<PathBuf> {
        std::mem::take(&mut self.paths)
    }
}

impl Drop for AttemptFiles {
    fn drop(&mut self) {
        remove(&self.paths);
    }
}

/// Removes the files. Ignores files that do not exist.
pub(crate) fn remove(paths: &[PathBuf]) {
    // A file that cannot be removed is harmless, because it is never read.
    paths.iter().for_each(|path| _ = fs::remove_file(path));
}

/// Why a file was not written completely.
#[derive(Debug)]
pub(crate) enum WriteError {
    /// The system returned an error.
    Io(io::Error),
    /// The task failed.
    Task(TaskError),
}

impl From<io::Error> for WriteError {
    fn from(error: io::Error) -> Self {
        WriteError::Io(error)
    }
}

impl From<TaskError> for WriteError {
    fn from(error: TaskError) -> Self {
        WriteError::Task(error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn job_of_accepts_only_names_of_job_files() {
        let job = JobId(0x0123_4567_89ab_cdef);
        for name in
            [intermediate_name(job, 1, 2, 3), attempt_name(job, 1, 2), position_name(job, 7)]
        {
            assert_eq!(job_of(&name), Some(job), "{name}");
        }
        for name in [
            "mr-out-0",
            "mr-lock",
            "mr-0-3",
            "mr-0123456789abcdef",
            "mr-0123456789abcdef-notes",
            "mr-0123456789ABCDEF-map-0-0-0",
            "mr-+123456789abcdef-map-0-0-0",
            "mr-worker-jobcount-1-0",
        ] {
            assert_eq!(job_of(name), None, "{name}");
        }
    }
}
