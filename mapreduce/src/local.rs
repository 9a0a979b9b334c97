//! Runs the whole job in one thread, task by task, for debugging (section 4.7 of
//! the paper).

use std::path::Path;

use mrapps::{App, Counts, Env};

use crate::counters::add_all;
use crate::error::TaskError;
use crate::executor::{AllRecords, Executor};
use crate::files::AttemptFiles;
use crate::folder::JobFolder;
use crate::protocol::{Assignment, assert_job};

/// Runs a job as a coordinator and its workers would. It makes the same calls of
/// Map, of the partition function, of the combiner and of Reduce, and writes the
/// same files. But it runs all tasks one after the other in the caller's thread. So
/// a debugger can stop in each function, and the order of the calls is always the
/// same.
///
/// Returns the job's counters. The first panic ends the job, because there are no
/// retries.
///
/// The intermediate files remain until the next job in the folder removes them. Old outputs
/// move as in [`sequential`](crate::sequential()).
///
/// # Errors
///
/// See [`TaskError`]. The `mr-out` files that are already complete remain.
///
/// # Panics
///
/// If there are no inputs, no reduce tasks, or more than
/// [`MAX_REDUCES`](crate::MAX_REDUCES) reduce tasks.
pub fn local(
    app: &dyn App,
    env: &dyn Env,
    folder: &Path,
    inputs: &[String],
    n_reduce: usize,
) -> Result<Counts, TaskError> {
    assert_job(inputs, n_reduce);
    let mut used = JobFolder::of_this_process(folder, inputs)?;
    let job = used.job();
    let executor = Executor { app, env, folder, job, job_end: None };
    let mut counts = Counts::new();
    let mut run = |assignment: Assignment| {
        let files = AttemptFiles::new(folder, job, &assignment);
        add_all(&mut counts, &executor.run(&assignment, &mut AllRecords)?.counts);
        files.keep();
        Ok::<(), TaskError>(())
    };
    let (attempt, skip_list) = (1, None);
    for (task, file) in (0..).zip(inputs) {
        let (file, n_reduce) = (file.clone(), n_reduce as u64);
        run(Assignment::Map { task, attempt, file, n_reduce, skip_list: skip_list.clone() })?;
    }
    for task in 0..n_reduce as u64 {
        let maps = vec![attempt; inputs.len()];
        run(Assignment::Reduce { task, attempt, maps, skip_list: skip_list.clone() })?;
        if let Some(message) = used.move_old_outputs(n_reduce as u64)? {
            printing::error_line!("note: {message}");
        }
        used.publish(task, attempt)?;
    }
    used.free_and_keep_files();
    Ok(counts)
}
