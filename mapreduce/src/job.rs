//! The state of a job: its tasks, its workers, and all decisions about them
//! (section 3.2 of the paper).
//!
//! ```text
//!          assigned                    done
//!   Idle ────────────> Running ─────────────────> Done
//!     ^                 |   ^                      ^
//!     └─────────────────┘   └ backup               |
//!       time is up, worker lost,          an earlier worker
//!       worker asks again, panic          was only slow
//! ```
//!
//! A [`Job`] is plain data without locks, threads or clocks. Calls of workers are
//! its input; replies and [`Event`]s are its output. Reduce tasks start when the
//! last map task is done, because only then are their inputs complete.

use std::time::Instant;

use crate::error::{Refusal, TaskError};
use crate::event::{Event, Ignored};
use crate::failure_policy::FailurePolicy;
use crate::protocol::{
    Assignment, CrashReport, Done, End, JobId, Member, RegisterArgs, ReportArgs, ReportReply,
    RequestArgs, TaskId, WorkerId, assert_job,
};
use crate::task_table::{Claim, NewAttempt, Task, TaskTable};
use crate::workers::WorkerTable;

/// The job fails when the same task has panicked this many times.
const TRIES: u32 = 3;

/// How a job handles slow tasks and failures.
#[derive(Debug)]
pub(crate) struct Rules {
    /// Whether slow tasks get backups.
    pub(crate) backups: bool,
    /// The job fails when this many workers were lost during the same task.
    pub(crate) worker_losses: u32,
    /// What the job does about failures, in addition to retries.
    pub(crate) policy: Box<dyn FailurePolicy>,
}

/// A job, from its first task to its end.
#[derive(Debug)]
pub(crate) struct Job {
    id: JobId,
    files: Vec<String>,
    maps: TaskTable,
    reduces: TaskTable,
    workers: WorkerTable,
    rules: Rules,
    /// How the job ended, if it has.
    end: Option<End>,
    /// The events since the last call of `take_events`.
    events: Vec<Event>,
}

impl Job {
    /// Creates a job with one map task per file and `n_reduce` reduce tasks.
    pub(crate) fn new(id: JobId, files: Vec<String>, n_reduce: usize, rules: Rules) -> Self {
        assert_job(&files, n_reduce);
        Job {
            id,
            maps: TaskTable::new(files.len()),
            reduces: TaskTable::new(n_reduce),
            workers: WorkerTable::default(),
            rules,
            end: None,
            events: vec![Event::JobStarted { inputs: files.clone(), n_reduce }],
            files,
        }
    }

    /// Returns the input files.
    pub(crate) fn inputs(&self) -> &[String] {
        &self.files
    }

    /// Returns the number of reduce tasks.
    pub(crate) fn n_reduce(&self) -> u64 {
        self.reduces.len() as u64
    }

    /// Returns the events since the last call, in order.
    pub(crate) fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.events)
    }

    /// Returns how the job ended, if it has.
    pub(crate) fn end(&self) -> Option<End> {
        self.end.clone()
    }

    /// Returns whether every connected worker knows that the job has ended.
    pub(crate) fn all_workers_know_end(&self) -> bool {
        self.workers.all_know_end()
    }

    /// Checks whether a worker may register. The error says why it may not.
    pub(crate) fn admits(&self, args: &RegisterArgs) -> Result<(), Refusal> {
        self.workers.admits(args)
    }

    /// Registers a worker that [`admits`](Self::admits) accepts. Returns the job's
    /// id.
    pub(crate) fn register(&mut self, args: RegisterArgs, session: u64) -> JobId {
        if self.workers.register(&args, session) {
            self.events.push(Event::WorkerRegistered { worker: args.worker, app: args.app });
        }
        self.id
    }

    /// Adds an event which says that the coordinator cannot use a worker's folder.
    pub(crate) fn refuse(&mut self, reason: String) {
        self.events.push(Event::WorkerRefused { reason });
    }

    /// Checks that a caller is a worker of this job.
    fn check(&self, member: Member) -> Result<(), Refusal> {
        let ours = member.job == self.id && self.workers.knows(member.worker);
        if ours { Ok(()) } else { Err(Refusal::OtherJob) }
    }

    /// Handles a worker's request for a task. A worker that has a task requests no
    /// other task. So if the job has already assigned a task to this worker, the reply
    /// with that task was lost, and the job takes the task back. Returns `Retry` if the
    /// request is not newer than the worker's last one. Otherwise returns `None`, and
    /// the request must wait for [`reply`](Self::reply).
    pub(crate) fn request(
        &mut self,
        args: &RequestArgs,
        session: u64,
    ) -> Result<Option<Assignment>, Refusal> {
        self.check(args.member)?;
        if !self.workers.request(args, session) {
            return Ok(Some(Assignment::Retry));
        }
        let worker = args.member.worker;
        self.abandon(worker);
        self.events.push(Event::TaskRequested { worker });
        Ok(None)
    }

    /// Returns the reply to a request, or `None` if the request must wait. If there
    /// is no idle task, a worker that accepts backups may get a slow task.
    ///
    /// The request that has waited longest is served first. Suppose that a faulty
    /// worker requests tasks again and again, but runs none. Without this rule, it
    /// could get the same task each time, and the other workers would wait.
    pub(crate) fn reply(&mut self, args: &RequestArgs, now: Instant) -> Option<Assignment> {
        if !self.workers.is_current(args) {
            return Some(Assignment::Retry);
        }
        if let Some(end) = self.end() {
            self.dismiss(args.member);
            return Some(Assignment::Leave(end));
        }
        let worker = args.member.worker;
        self.expire(now);
        let backups = !self.phase().has_idle();
        if self.workers.first_in_line(backups) != Some(worker) {
            return None;
        }
        let assignment = self.assign(worker, now, args.backups)?;
        self.workers.leave_line(worker);
        Some(assignment)
    }

    /// Returns the time at which a task may become available for a request, even if
    /// no worker calls. If this time has already passed, another request has waited
    /// longer, and gets the next task.
    pub(crate) fn next_alarm(&mut self, args: &RequestArgs) -> Option<Instant> {
        let backups = self.rules.backups && args.backups;
        self.phase().next_alarm(backups)
    }

    /// Checks whether a report counts. The caller must be a worker of this job, and
    /// must have the task. The task's phase must have begun, and the task must not be
    /// done.
    fn judge(&self, member: Member, task: TaskId, attempt: u64) -> Result<(), Ignored> {
        self.check(member).map_err(|_| Ignored::UnknownWorker)?;
        let task = self.find(task).ok_or(Ignored::NoSuchTask)?;
        match task.claim(member.worker, attempt) {
            Claim::Repeated => Err(Ignored::Repeated),
            Claim::NotHeld => Err(Ignored::NotHeld),
            Claim::Late => Err(Ignored::Late),
            Claim::Valid if self.end.is_some() => Err(Ignored::JobOver),
            Claim::Valid => Ok(()),
        }
    }

    /// If a report counts and has an output, returns its reduce task and its attempt.
    /// The coordinator must rename the attempt's file to the output before it passes
    /// the report to [`report`](Self::report).
    pub(crate) fn output(&self, args: &ReportArgs) -> Option<(u64, u64)> {
        let TaskId::Reduce(task) = args.task else { return None };
        let counts = self.judge(args.member, args.task, args.attempt).is_ok();
        (counts && args.outcome.is_ok()).then_some((task, args.attempt))
    }

    /// Handles a worker's report of how its task ended.
    pub(crate) fn report(
        &mut self,
        args: ReportArgs,
        session: u64,
        now: Instant,
    ) -> Result<ReportReply, Refusal> {
        let ReportArgs { member, task, attempt, outcome } = args;
        let worker = member.worker;
        let ignored = self.judge(member, task, attempt).err();
        if let Some(why) = ignored {
            self.events.push(Event::ReportIgnored { worker, task, why });
        }
        self.check(member)?;
        self.workers.report(worker, session);
        match (ignored, outcome) {
            (None, Ok(done)) => self.done(worker, task, done, now),
            (None, Err(error)) => self.failed(worker, task, &error),
            (Some(Ignored::Late | Ignored::JobOver), _) => {
                self.find_mut(task).expect("`judge` has found the task").release(worker);
            }
            (Some(_), _) => {}
        }
        let end = self.end();
        if end.is_some() {
            self.dismiss(member);
        }
        Ok(ReportReply { accepted: matches!(ignored, None | Some(Ignored::Repeated)), end })
    }

    /// Handles a worker's report of where another worker crashed. The reporting
    /// worker now has the same task. Returns the records to skip in this task.
    pub(crate) fn crash_reported(&mut self, report: &CrashReport) -> Result<Vec<u64>, Refusal> {
        let &CrashReport { member, task, attempt, .. } = report;
        if let Err(why) = self.judge(member, task, attempt) {
            self.events.push(Event::ReportIgnored { worker: member.worker, task, why });
            self.check(member)?;
            return Err(Refusal::NotHeld);
        }
        if self.rules.policy.crash_reported(report) {
            // A record caused the crash, so the loss does not count: undo the increment in
            // `lost_at`.
            self.find_mut(task).expect("`judge` has found the task").losses -= 1;
        }
        if let Some(reason) = self.rules.policy.verdict() {
            self.finish(Err(reason));
        }
        Ok(self.rules.policy.skip_list(task).map(|skip_list| skip_list.bad).unwrap_or_default())
    }

    /// Closes a session. Other workers may get the tasks of the session's workers.
    pub(crate) fn close(&mut self, session: u64) {
        for worker in self.workers.close(session) {
            self.events.push(Event::WorkerLost { worker });
            for index in self.phase().lose(worker) {
                self.lost_at(self.id_in_phase(index), worker);
            }
        }
    }

    /// Counts a worker that was lost during a task. If too many workers were lost
    /// during the same task, the job fails, because then the application itself
    /// probably ends its workers.
    fn lost_at(&mut self, id: TaskId, worker: WorkerId) {
        self.rules.policy.worker_lost(id, worker);
        let (limit, name) = (self.rules.worker_losses, self.name(id));
        let task = self.find_mut(id).expect("assigned tasks exist");
        task.losses += 1;
        let losses = task.losses;
        self.events.push(Event::TaskLost { worker, task: id, name: name.clone(), losses, limit });
        if losses >= limit {
            self.finish(Err(format!(
                "{losses} workers exited during {name} without a report: the application seems to \
                 end them (exit, stack overflow, abort); see what they printed"
            )));
        }
    }

    /// Returns the name of a task for messages.
    fn name(&self, task: TaskId) -> String {
        match task {
            TaskId::Map(task) => format!("map task {task}, file {}", self.files[task as usize]),
            TaskId::Reduce(task) => format!("reduce task {task}"),
        }
    }

    /// Stores that a worker knows of the job's end, and takes the worker's task away.
    pub(crate) fn dismiss(&mut self, member: Member) {
        if member.job == self.id && self.workers.dismiss(member.worker) {
            self.abandon(member.worker);
            self.events.push(Event::WorkerDismissed { worker: member.worker });
        }
    }

    /// Handles a worker's ping. Returns how the job ended, if it has.
    pub(crate) fn end_for(&self, member: Member) -> Result<Option<End>, Refusal> {
        self.check(member).map(|()| self.end())
    }

    /// Takes all tasks away from a worker.
    fn abandon(&mut self, worker: WorkerId) {
        self.maps.abandon(worker);
        self.reduces.abandon(worker);
    }

    /// Gives up the attempts that have reached the time limit.
    fn expire(&mut self, now: Instant) {
        for (index, worker) in self.phase().expire(now) {
            let task = self.id_in_phase(index);
            self.events.push(Event::WorkerSilent { worker, task });
        }
    }

    /// Assigns the next task to a worker, if there is one.
    fn assign(&mut self, worker: WorkerId, now: Instant, backups: bool) -> Option<Assignment> {
        self.expire(now);
        let backups = self.rules.backups && backups;
        let NewAttempt { index, attempt, is_backup } = self.phase().assign(worker, now, backups)?;
        let id = self.id_in_phase(index);
        self.events.push(Event::TaskAssigned { worker, task: id, is_backup });
        let skip_list = self.rules.policy.skip_list(id);
        Some(match id {
            TaskId::Map(task) => {
                let (file, n_reduce) = (self.files[index].clone(), self.reduces.len() as u64);
                Assignment::Map { task, attempt, file, n_reduce, skip_list }
            }
            TaskId::Reduce(task) => {
                Assignment::Reduce { task, attempt, maps: self.maps.accepted(), skip_list }
            }
        })
    }

    /// Accepts a worker's report that its task is done.
    fn done(&mut self, worker: WorkerId, task: TaskId, done: Done, now: Instant) {
        let index = usize::try_from(task.number()).expect("`judge` has found the task");
        self.phase().complete(index, worker, now);
        self.events.push(Event::TaskDone { worker, task, done });
        if self.reduces.are_done() {
            self.finish(Ok(()));
        } else if matches!(task, TaskId::Map(_)) && self.maps.are_done() {
            self.events.push(Event::ReducePhaseStarted);
        }
    }

    /// Handles a report that a task failed. Another worker retries it, or the job
    /// fails.
    fn failed(&mut self, worker: WorkerId, id: TaskId, error: &TaskError) {
        self.find_mut(id).expect("`judge` has found the task").release(worker);
        let (message, failure) = match self.retry(id, error) {
            Ok(message) => (Some(message), self.rules.policy.verdict()),
            Err(reason) => (None, Some(reason)),
        };
        self.events.push(Event::TaskFailed { worker, task: id, message });
        if let Some(reason) = failure {
            self.finish(Err(reason));
        }
    }

    /// Decides whether another worker retries a task that failed. If so, returns a
    /// message of one line for the user. Otherwise the job fails, and the error
    /// says why.
    fn retry(&mut self, id: TaskId, error: &TaskError) -> Result<String, String> {
        if let Some(message) = self.rules.policy.task_failed(id, error) {
            return Ok(message);
        }
        let task = self.find_mut(id).expect("`judge` has found the task");
        task.panics += 1;
        if error.may_succeed_on_retry() && task.panics < TRIES {
            Ok(format!("{error}; try {} of {TRIES} follows", task.panics + 1))
        } else {
            Err(error.to_string())
        }
    }

    /// Ends the job, if it has not ended yet.
    pub(crate) fn finish(&mut self, end: End) {
        if self.end.is_none() {
            self.end = Some(end.clone());
            self.events.push(Event::JobEnded { end });
        }
    }

    /// Returns the id of a task of the current phase.
    fn id_in_phase(&self, task: usize) -> TaskId {
        let id = if self.maps.are_done() { TaskId::Reduce } else { TaskId::Map };
        id(task as u64)
    }

    /// Returns the tasks of the current phase.
    fn phase(&mut self) -> &mut TaskTable {
        if self.maps.are_done() { &mut self.reduces } else { &mut self.maps }
    }

    /// Returns a task by its id. `None` if the task does not exist or its phase has
    /// not begun.
    fn find(&self, id: TaskId) -> Option<&Task> {
        let (tasks, is_started) = match id {
            TaskId::Map(_) => (&self.maps, true),
            TaskId::Reduce(_) => (&self.reduces, self.maps.are_done()),
        };
        let index = usize::try_from(id.number()).ok().filter(|_| is_started)?;
        tasks.get(index)
    }

    /// Returns a task by its id, to change it.
    fn find_mut(&mut self, id: TaskId) -> Option<&mut Task> {
        self.find(id)?;
        let tasks = match id {
            TaskId::Map(_) => &mut self.maps,
            TaskId::Reduce(_) => &mut self.reduces,
        };
        tasks.get_mut(usize::try_from(id.number()).ok()?)
    }
}

#[cfg(test)]
mod event_fold;
#[cfg(test)]
mod tests;
