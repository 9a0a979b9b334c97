//! Skips bad records in a worker, and reports the records at which other workers crashed.

use std::fmt::Display;
use std::io;

use super::position::Position;
use crate::counters::{SKIPPED_RECORDS, add};
use crate::error::{TaskError, shorten};
use crate::executor::{AllRecords, Executor, RecordFilter};
use crate::protocol::{AssignedTask, Assignment, CoordinatorClient, CrashReport, Done, Member};
use crate::worker::retry_until_dead;

/// Runs tasks like an executor, but skips bad records.
pub(crate) struct SkippingExecutor<'a> {
    pub(crate) executor: Executor<'a>,
    pub(crate) client: CoordinatorClient,
    /// The worker that runs the tasks.
    pub(crate) member: Member,
}

impl SkippingExecutor<'_> {
    /// Runs a task, and skips its bad records if the assignment has a skip list.
    pub(crate) fn run(&self, assignment: &Assignment) -> Result<Done, TaskError> {
        let Some(task) = assignment.task().filter(|task| task.skip_list.is_some()) else {
            return self.executor.run(assignment, &mut AllRecords);
        };
        let bad = self.report_crashes(&task)?;
        let position = Position::begin(self.executor.folder, self.member, task.id);
        let mut skipping =
            Skipping { position: position.map_err(output_error)?, bad, skipped: Vec::new() };
        let result = self.executor.run(assignment, &mut skipping);
        // Other workers need the file with the position only if this worker crashes. It
        // has not crashed, and reports any failure itself.
        Position::remove(self.executor.folder, self.member);
        result.map(|mut done| {
            if !skipping.skipped.is_empty() {
                add(&mut done.counts, SKIPPED_RECORDS, skipping.skipped.len() as u64);
            }
            Done { skipped: skipping.skipped, ..done }
        })
    }

    /// Reports where other workers crashed in the task. Returns the task's bad
    /// records.
    fn report_crashes(&self, task: &AssignedTask<'_>) -> Result<Vec<u64>, TaskError> {
        let (&AssignedTask { id, attempt, skip_list }, member) = (task, self.member);
        let mut bad = skip_list.map(|skip_list| skip_list.bad.clone()).unwrap_or_default();
        for &crashed in skip_list.into_iter().flat_map(|skip_list| &skip_list.crashed) {
            let other = Member { worker: crashed, ..member };
            let record = Position::read(self.executor.folder, other, id);
            let report = CrashReport { member, task: id, attempt, crashed, record };
            // If the coordinator refuses the report or does not answer, it would not accept
            // the worker's result either. So the worker need not run the task.
            let reply = retry_until_dead(|| self.client.report_crash(&report))
                .map_err(|_| TaskError::JobEnded)?;
            bad = reply.map_err(|_| TaskError::JobEnded)?;
            Position::remove(self.executor.folder, other);
        }
        Ok(bad)
    }
}

/// Skips the bad records of one task.
struct Skipping {
    /// The position of the worker.
    position: Position,
    /// The numbers of the records that are known to be bad.
    bad: Vec<u64>,
    /// The names of the records that were skipped.
    skipped: Vec<String>,
}

impl RecordFilter for Skipping {
    fn skips(&mut self, record: u64, name: &dyn Display) -> Result<bool, TaskError> {
        if self.bad.contains(&record) {
            self.skipped.push(shorten(name.to_string()));
            return Ok(true);
        }
        self.position.set(record).map_err(output_error)?;
        Ok(false)
    }

    fn finish(&mut self) -> Result<(), TaskError> {
        self.position.clear().map_err(output_error)
    }
}

fn output_error(error: io::Error) -> TaskError {
    TaskError::Output { file: "the worker's position".into(), reason: error.to_string() }
}
