//! Runs a map task or a reduce task (section 3.1 of the paper, steps 3 to 6).

use std::any::Any;
use std::fmt;
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::Path;

use mrapps::{App, Counts, Env, Sink, Values};

use crate::counters::{
    INPUT_BYTES, INPUT_RECORDS, INTERMEDIATE_BYTES, OUTPUT_BYTES, OUTPUT_KEYS, add, add_all,
};
use crate::error::{TaskError, shorten};
use crate::files::{self, WriteError};
use crate::job_end::JobEnd;
use crate::pairs::{Grouping, Merge, Run, partitions};
use crate::protocol::{Assignment, Done, JobId};
use crate::records::{self, Place, Record, records};

/// A hook that gets each record before the application gets it, and can skip the
/// record.
pub(crate) trait RecordFilter {
    /// Returns whether to skip a record. `record` is the number of the record in
    /// the task, and `name` describes it for messages.
    fn skips(&mut self, _record: u64, _name: &dyn fmt::Display) -> Result<bool, TaskError> {
        Ok(false)
    }

    /// Handles the end of the task. The worker calls this after the last record.
    fn finish(&mut self) -> Result<(), TaskError> {
        Ok(())
    }
}

/// A filter that skips no records.
pub(crate) struct AllRecords;

impl RecordFilter for AllRecords {}

/// Runs the tasks of a job, with files in one folder.
#[derive(Clone, Copy)]
pub(crate) struct Executor<'a> {
    /// The application to run.
    pub(crate) app: &'a dyn App,
    /// The application's environment.
    pub(crate) env: &'a dyn Env,
    /// The folder of inputs, intermediate files and outputs.
    pub(crate) folder: &'a Path,
    /// The id of the job.
    pub(crate) job: JobId,
    /// How a running task learns that the job has ended, so that it can stop.
    pub(crate) job_end: Option<&'a JobEnd>,
}

impl Executor<'_> {
    /// Returns an error if the job has ended.
    fn check_job_end(&self) -> Result<(), TaskError> {
        self.job_end.map_or(Ok(()), JobEnd::check)
    }

    /// Runs the task of an assignment.
    pub(crate) fn run(
        &self,
        assignment: &Assignment,
        filter: &mut dyn RecordFilter,
    ) -> Result<Done, TaskError> {
        match assignment {
            &Assignment::Map { task, attempt, ref file, n_reduce, .. } => {
                let name =
                    |reduce| files::intermediate_name(self.job, task, attempt, reduce as u64);
                self.map(task, file, n_reduce as usize, filter, &name)
            }
            &Assignment::Reduce { task, attempt, ref maps, .. } => {
                self.reduce(task, attempt, maps, filter)
            }
            Assignment::Retry | Assignment::Leave(_) => panic!("{assignment:?} is not a task"),
        }
    }

    /// Runs map task `task`: reads an input file, and writes a run (a file of
    /// sorted pairs) for each reduce task. `name` returns the name of each
    /// run's file.
    fn map(
        &self,
        task: u64,
        file: &str,
        n_reduce: usize,
        filter: &mut dyn RecordFilter,
        name: &dyn Fn(usize) -> String,
    ) -> Result<Done, TaskError> {
        let _ = self.env.counters().take();
        let mut counts = Counts::new();
        let grouping = self.group(task, file, &mut counts, filter)?;
        filter.finish()?;
        let what = format_args!("map task {task}, file {file}");
        let partition = |key: &str| self.app.partition(key, n_reduce);
        let partitions = self.call_checked(&what, || partitions(&grouping, n_reduce, partition))?;
        for (reduce, partition) in partitions.into_iter().enumerate() {
            self.check_job_end()?;
            let run = match self.app.combiner() {
                Some(combiner) => {
                    self.call_checked(&what, || partition.into_combined_run(combiner, self.env))?
                }
                None => partition.into_run(),
            };
            add(&mut counts, INTERMEDIATE_BYTES, run.len() as u64);
            let name = name(reduce);
            files::write_new(self.env, self.folder, &name, |out| Ok(out.write_all(&run)?))?;
        }
        Ok(self.done(counts))
    }

    /// Calls Map for an input file, and returns the pairs grouped by key.
    pub(crate) fn group(
        &self,
        task: u64,
        file: &str,
        counts: &mut Counts,
        filter: &mut dyn RecordFilter,
    ) -> Result<Grouping, TaskError> {
        let bytes = files::read_input(self.folder, file)?;
        add(counts, INPUT_BYTES, bytes.len() as u64);
        let mut grouping = Grouping::default();
        let what = format_args!("map task {task}, file {file}");
        self.map_records(&what, file, &bytes, counts, filter, &mut grouping)?;
        Ok(grouping)
    }

    /// Calls Map for each record of a file.
    pub(crate) fn map_records(
        &self,
        task: &dyn fmt::Display,
        file: &str,
        bytes: &[u8],
        counts: &mut Counts,
        filter: &mut dyn RecordFilter,
        sink: &mut dyn Sink,
    ) -> Result<(), TaskError> {
        // An archive of texts may be valid UTF-8. Its headers are not records to skip.
        if let Some(at) = memchr::memchr(0, bytes) {
            return Err(not_text(file, bytes, at, None));
        }
        let mut number = 0;
        for record in records(self.app.records(), bytes) {
            let Record { contents, place } = record.map_err(|place| too_long(file, place))?;
            self.check_job_end()?;
            let byte = place.byte();
            if let Some(byte) = byte
                && filter.skips(byte, &format_args!("{task}{place}"))?
            {
                continue;
            }
            let contents = contents.map_err(|at| not_text(file, bytes, at, byte))?;
            number += 1;
            let map = || self.app.map(self.env, file, contents, sink);
            self.call(&format_args!("{task}{place}"), map).map_err(|error| error.at(byte))?;
        }
        add(counts, INPUT_RECORDS, number);
        Ok(())
    }

    /// Runs reduce task `task`: for each map task, reads the run of the accepted
    /// attempt. Writes the file that the coordinator will rename to the output.
    fn reduce(
        &self,
        task: u64,
        attempt: u64,
        maps: &[u64],
        filter: &mut dyn RecordFilter,
    ) -> Result<Done, TaskError> {
        let _ = self.env.counters().take();
        let name =
            |(map, attempt): (u64, &u64)| files::intermediate_name(self.job, map, *attempt, task);
        let names = (0..).zip(maps).map(name);
        let runs: Result<Vec<Run>, _> =
            names.map(|name| files::read_run(self.folder, name)).collect();
        let mut counts = Counts::new();
        self.reduce_runs(task, attempt, &runs?, &mut counts, filter)?;
        Ok(self.done(counts))
    }

    /// Merges the runs of reduce task `task`, and writes a file with a line
    /// `key result` for each key. The keys are in ascending order.
    pub(crate) fn reduce_runs(
        &self,
        task: u64,
        attempt: u64,
        runs: &[Run],
        counts: &mut Counts,
        filter: &mut dyn RecordFilter,
    ) -> Result<(), TaskError> {
        let name = files::attempt_name(self.job, task, attempt);
        files::write_new(self.env, self.folder, &name, |out| {
            let mut merge = Merge::new(runs);
            let mut number = 0;
            while let Some(key) = merge.next_key() {
                self.check_job_end()?;
                let (record, what) = (number, format_args!("reduce task {task}, key {key:?}"));
                number += 1;
                if filter.skips(record, &what)? {
                    continue;
                }
                let reduce = || self.app.reduce(self.env, key, Values::new(merge.values()));
                let result = self.call(&what, reduce).map_err(|error| error.at(Some(record)))?;
                add(counts, OUTPUT_KEYS, 1);
                add(counts, OUTPUT_BYTES, (key.len() + result.len() + 2) as u64);
                writeln!(out, "{key} {result}").map_err(WriteError::Io)?;
            }
            filter.finish()?;
            files::sync(out).map_err(WriteError::Io)
        })
    }

    /// Returns the result of a task, with the counters of the library and of the
    /// application.
    fn done(&self, mut counts: Counts) -> Done {
        add_all(&mut counts, &self.env.counters().take());
        Done { counts, skipped: Vec::new() }
    }

    /// Calls `work`, which calls the application. `work` returns a message if the
    /// application breaks a rule. In that case, and also if the application panics,
    /// this function returns an error.
    pub(crate) fn call_checked<R>(
        &self,
        task: &dyn fmt::Display,
        work: impl FnOnce() -> Result<R, String>,
    ) -> Result<R, TaskError> {
        self.call(task, work)?.map_err(|reason| TaskError::Misused {
            app: self.app.name().to_owned(),
            task: shorten(task.to_string()),
            reason: shorten(reason),
        })
    }

    /// Calls `work`, which calls the application. Returns an error if the
    /// application panics.
    pub(crate) fn call<R>(
        &self,
        task: &dyn fmt::Display,
        work: impl FnOnce() -> R,
    ) -> Result<R, TaskError> {
        catch_unwind(AssertUnwindSafe(work)).map_err(|payload| TaskError::Panicked {
            app: self.app.name().to_owned(),
            task: shorten(task.to_string()),
            message: shorten(panic_text(payload)),
            record: None,
        })
    }
}

/// Returns the error about a record that is too long.
fn too_long(file: &str, place: Place) -> TaskError {
    let reason = format!("the record is longer than {} MiB", records::LIMIT >> 20);
    TaskError::Input { file: format!("{file}{place}"), reason }
}

/// Returns the error about the byte at offset `at`, which is NUL or not UTF-8.
fn not_text(file: &str, bytes: &[u8], at: usize, record: Option<u64>) -> TaskError {
    let line = 1 + memchr::memchr_iter(b'\n', &bytes[..at]).count();
    // An offset would not fit a file that has a byte order mark, or is packed.
    let start = memchr::memrchr(b'\n', &bytes[..at]).map_or(0, |end| end + 1);
    let column = 1 + String::from_utf8_lossy(&bytes[start..at]).chars().count();
    let what = if bytes[at] == 0 { "NUL" } else { "not UTF-8" };
    let reason =
        format!("column {column} of line {line} is {what}: unpack or convert the file to UTF-8");
    TaskError::NotText { file: file.to_owned(), reason, record }
}

/// Returns the message of a panic. A panic without a text does not come from the
/// application: the simulator uses it to end a worker. So this function lets such a
/// panic continue.
fn panic_text(payload: Box<dyn Any + Send>) -> String {
    match payload.downcast::<String>() {
        Ok(text) => *text,
        Err(payload) => match payload.downcast::<&str>() {
            Ok(text) => (*text).to_owned(),
            Err(payload) => resume_unwind(payload),
        },
    }
}
