//! Runs the whole job in one thread. The result is the reference for all other ways
//! to run a job.

use std::path::Path;

use mrapps::{App, Counts, Env};

use crate::error::TaskError;
use crate::executor::{AllRecords, Executor};
use crate::folder::JobFolder;
use crate::pairs::{Partition, Run};

/// Runs an application over its inputs, one after the other, and writes `mr-out-0`.
/// This file has one line `key result` for each key, in ascending order of the
/// keys' bytes.
///
/// Relative names of files are relative to `folder`. `mr-out-0` is written there. Other files
/// `mr-out-*` move into a new folder, and a line on the standard error names it.
///
/// # Errors
///
/// See [`TaskError`]. If there is an error, no `mr-out-0` is written.
pub fn sequential(
    app: &dyn App,
    env: &dyn Env,
    folder: &Path,
    inputs: &[String],
) -> Result<(), TaskError> {
    let mut used = JobFolder::of_this_process(folder, inputs)?;
    let executor = Executor { app, env, folder, job: used.job(), job_end: None };
    let mut counts = Counts::new();
    let map = |(task, file): (u64, &String)| {
        let grouping = executor.group(task, file, &mut counts, &mut AllRecords)?;
        Ok(Run::check(Partition::all(&grouping).into_run()).expect("grouping writes sorted runs"))
    };
    let runs: Result<Vec<Run>, TaskError> = (0..).zip(inputs).map(map).collect();
    executor.reduce_runs(0, 0, &runs?, &mut counts, &mut AllRecords)?;
    if let Some(message) = used.move_old_outputs(1)? {
        printing::error_line!("note: {message}");
    }
    used.publish(0, 0)
}
