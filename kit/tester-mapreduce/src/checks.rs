//! Waits for a MapReduce job to end, and checks its outputs. Only these checks decide the verdict.

use std::sync::Arc;

use labrt::thread;
use labrt::time::{Duration, Instant};
use tester::{Finding, finding};

use crate::Coordinator;
use crate::job::{DONE_POLL_INTERVAL, Job, WorkerSlot};
use crate::journal::{Actor, Ending};
use crate::outputs::{Outputs, difference};
use crate::process::Program;
use crate::reference::reference;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How long the coordinator may take to start, and how long a worker may outlive it.
const PROCESS_TIMEOUT: Duration = Duration::from_secs(45);

/// The time limit of a job, from rule 12 of the handbook.
pub const WITH_FAULTS: Duration = Duration::from_mins(3);

/// When the time limit of a job begins, for reports.
pub(crate) const JOB_START: &str = "the start of the job";

/// The check that has failed. A report cites only rules that can explain it.
#[derive(Clone, Debug, PartialEq)]
pub enum Check {
    /// The outputs with these numbers are missing.
    Missing(Vec<usize>),
    /// This file is not an output, but its name begins like theirs.
    Stray(String),
    /// The lines of the outputs are wrong.
    Lines,
    /// The outputs have changed.
    Changed,
    /// A task has run too often.
    Repeats,
    /// Too few tasks have run at the same time.
    Parallel,
    /// This worker has ended before the job was done.
    EarlyEnd(Actor),
    /// This process exited with a nonzero status.
    Status(Actor),
    /// The job or a worker has not ended.
    NoEnd,
}

impl Job<'_> {
    /// Fails the test.
    pub fn fail(&self, check: Check, finding: Finding, message: String) -> ! {
        let mut threads = Vec::new();
        for program in [&self.coordinator].into_iter().chain(&self.workers) {
            threads.extend(program.threads().into_iter().map(|thread| (program.who, thread)));
        }
        self.machine.outputs();
        let lock_holder = self.coordinator.describe_lock_holder();
        self.failure.with(|failure| {
            failure.check = Some(check);
            failure.message.clone_from(&message);
            failure.threads = threads;
            failure.lock_holder = lock_holder;
        });
        self.prepare_report();
        tester::raise(finding, message)
    }

    /// Fails the test, and ends its report with the first lines in which two outputs differ.
    fn fail_with(&self, check: Check, (finding, lines): (Finding, String), message: String) -> ! {
        self.failure.with(|failure| failure.difference = lines);
        self.fail(check, finding, message)
    }

    /// Runs the checks of a torture test.
    pub fn check(&mut self) {
        self.check_after(|| true, WITH_FAULTS);
    }

    /// Like [`check`](Self::check), but `limit` counts from the last time that `is_calm` was false.
    pub fn check_after(&mut self, is_calm: impl Fn() -> bool, limit: Duration) {
        let expected = reference(&*self.plan.app, &self.machine.folder, &self.plan.inputs);
        let first_output = self.machine.folder.join("mr-out-0");
        let size = || first_output.metadata().ok().map(|metadata| metadata.len());
        // An output of an earlier job may be replaced.
        let is_first_job = size().is_none();
        let mut first_size = None;
        let mut begin = Instant::now();
        let mut since = JOB_START;
        while !self.coordinator.has_ended() {
            if !is_calm() {
                begin = Instant::now();
                since = "the end of the random faults";
            }
            if is_first_job && first_size.is_none() && size().is_some() {
                self.machine.record_output_read();
                first_size = size();
            }
            self.poll_once(begin, limit, "the job", since);
        }
        self.wait_for_late_steps();
        if first_size.is_some() && first_size != size() {
            let finding =
                finding!(Violation { key: "mr-out-0", expected: first_size, found: size() });
            let [first, last] = [first_size, size()]
                .map(|size| size.map_or("no file".to_owned(), |bytes| format!("{bytes} bytes")));
            let message = format!(
                "the size of mr-out-0 changed after the file had appeared: from {first} to {last}"
            );
            self.fail(Check::Changed, finding, message);
        }
        if let Some(outputs) = self.machine.at_done.get() {
            let when = "when `done` returned true";
            self.compare(&self.checked_lines(outputs, when), &expected, when);
        }
        self.compare(&self.final_output_lines(), &expected, "when the coordinator ended");
        if self.plan.faults == 0 && self.plan.walk.is_none() && !self.plan.has_long_stalls {
            self.check_ends_of_workers(&expected);
        }
        for poll in 0.. {
            let has_ended = self.have_workers_ended();
            if has_ended || poll % 10 == 0 {
                self.check_unchanged(&expected, "the coordinator");
            }
            if has_ended {
                break;
            }
            self.poll_once(begin, limit, "a worker", since);
        }
    }

    /// Runs the same checks as the tests with real processes. Returns the output lines.
    pub fn check_as_processes(&mut self) -> Vec<String> {
        // Each crash costs ten seconds, and their number has no bound.
        let limit = if self.is_crash_test() { 2 * WITH_FAULTS } else { WITH_FAULTS };
        let begin = Instant::now();
        while !self.coordinator.has_ended() {
            self.poll_once(begin, limit, "the job", JOB_START);
        }
        self.machine.record_output_read();
        self.wait_for_late_steps();
        let lines = self.final_output_lines();
        self.check_early_failures(Some(&lines));
        // Only one test of the course waits for the workers.
        let must_end = self.plan.app.name() == "early_exit";
        let begin = Instant::now();
        while !self.have_workers_ended() && (must_end || begin.elapsed() < PROCESS_TIMEOUT / 2) {
            self.poll_once(begin, PROCESS_TIMEOUT, "a worker", "the end of the coordinator");
        }
        self.check_unchanged(&lines, "the coordinator");
        lines
    }

    /// Checks that no worker has failed before the outputs had their final lines. With faults, a
    /// worker may fail at any time.
    fn check_early_failures(&self, lines: Option<&Vec<String>>) {
        if !self.plan.is_twin || self.is_crash_test() {
            return;
        }
        for worker in &self.workers {
            let then = worker.ending().and_then(|(_, outputs)| outputs.lines.ok());
            if lines.is_none() || then.as_ref() != lines {
                self.check_status(worker);
            }
        }
    }

    /// Checks that the outputs were final when each worker exited.
    pub fn check_ends_of_workers(&self, lines: &[String]) {
        for worker in &self.workers {
            if let Some((ending, outputs)) = worker.ending()
                && !matches!(ending, Ending::Crashed(_))
                && outputs.lines.as_deref() != Ok(lines)
            {
                let found = match &outputs.lines {
                    Ok(then) => difference(("then:", then), ("final:", lines)).map(|it| it.1),
                    Err(error) => Some(error.clone()),
                };
                let found = found.unwrap_or_default();
                let message =
                    format!("the outputs were not final when {} ended; {found}", worker.who);
                self.fail(Check::EarlyEnd(worker.who), finding!(Violation), message);
            }
        }
    }

    /// Checks that sorted lines are the expected ones.
    pub fn compare(&self, lines: &[String], expected: &[String], when: &str) {
        if let Some(found) = difference(("yours:", lines), ("expected:", expected)) {
            self.fail_with(Check::Lines, found, format!("{when}, the output is wrong"));
        }
    }

    pub(crate) fn wait_for_coordinator(&self) -> Option<Arc<dyn Coordinator>> {
        let begin = Instant::now();
        while !self.coordinator.has_ended() && begin.elapsed() < PROCESS_TIMEOUT {
            if let Some(coordinator) = self.machine.coordinator.get() {
                return Some(coordinator);
            }
            thread::sleep(POLL_INTERVAL);
        }
        None
    }

    fn check_status(&self, program: &Program) {
        if let Some((ending, _)) = program.ending().filter(|(ending, _)| ending.is_failure()) {
            let finding = finding!(Crashed { found: ending });
            let expected = match program.who {
                Actor::Coordinator => "must exit with status 0",
                _ => "must not fail before the job is done",
            };
            let message = format!("{} {ending}, but it {expected}", program.who);
            self.fail(Check::Status(program.who), finding, message);
        }
    }

    pub(crate) fn poll_once(
        &mut self,
        begin: Instant,
        limit: Duration,
        waiting: &str,
        since: &str,
    ) {
        if begin.elapsed() > limit {
            if !self.coordinator.has_ended() {
                self.check_early_failures(None);
            }
            let message =
                format!("{waiting} still runs, but must end within {limit:?} after {since}");
            self.fail(Check::NoEnd, finding!(NoProgress { waiting }), message);
        }
        self.supervise_workers();
        thread::sleep(POLL_INTERVAL);
    }

    /// Lets the workers run after the coordinator exits, so that a report can show late steps.
    fn wait_for_late_steps(&self) {
        self.check_status(&self.coordinator);
        thread::sleep(2 * DONE_POLL_INTERVAL);
    }

    fn have_workers_ended(&self) -> bool {
        self.slots.iter().all(|slot| matches!(slot, WorkerSlot::Closed))
    }

    fn final_output_lines(&self) -> Vec<String> {
        let (_, outputs) = self.coordinator.ending().expect("the coordinator has ended");
        self.checked_lines(outputs, "when the coordinator ended")
    }

    /// Returns the lines of the outputs, and checks that exactly these files exist.
    fn checked_lines(&self, outputs: Outputs, when: &str) -> Vec<String> {
        self.machine.journal.with(|journal| {
            journal.missing.clone_from(&outputs.missing);
            journal.lines = outputs.lines.clone().ok();
        });
        outputs.lines.unwrap_or_else(|error| {
            let check = match outputs.stray {
                Some(name) => Check::Stray(name),
                None if outputs.missing.is_empty() => Check::Lines,
                None => Check::Missing(outputs.missing),
            };
            self.fail(check, finding!(WrongResult { found: error }), format!("{when}, {error}"))
        })
    }

    fn check_unchanged(&self, before: &[String], program: &str) {
        let when = format!("after the end of {program}");
        let after = self.checked_lines(self.machine.outputs(), &when);
        if let Some(found) = difference(("before:", before), ("after:", &after)) {
            self.fail_with(Check::Changed, found, format!("the output has changed {when}"));
        }
    }
}
