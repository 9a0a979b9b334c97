//! The events of a job.
//!
//! The job (`job.rs`) records each state transition once, as an [`Event`]. The
//! coordinator passes the events to all [`Observers`], in order. Data flows one
//! way: observers return nothing, and the job reads no events. The progress
//! bar, the counters, the timeline and the status page are observers.

use std::fmt;
use std::time::Instant;

use crate::protocol::{Done, End, TaskId, WorkerId};
use crate::trace;

/// A state transition of a job, of one of its tasks or of one of its workers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The job starts. This is always the first event.
    JobStarted {
        /// The input files, one per map task.
        inputs: Vec<String>,
        /// The number of reduce tasks.
        n_reduce: usize,
    },
    /// A worker registers for the first time.
    WorkerRegistered {
        /// The worker's id.
        worker: WorkerId,
        /// The worker's application.
        app: String,
    },
    /// A worker requests a task. If the worker already had a task, it gives up that
    /// task.
    TaskRequested {
        /// The worker.
        worker: WorkerId,
    },
    /// A worker gets a task.
    TaskAssigned {
        /// The worker.
        worker: WorkerId,
        /// The task.
        task: TaskId,
        /// True if the task is a backup: another worker already runs the same task,
        /// but too slowly.
        is_backup: bool,
    },
    /// A worker has not reported its task within the time limit. Another worker
    /// may get the task.
    WorkerSilent {
        /// The worker.
        worker: WorkerId,
        /// The worker's task.
        task: TaskId,
    },
    /// A worker is the first to report that a task is done. If the task is a reduce
    /// task, the coordinator has already renamed its output.
    TaskDone {
        /// The worker.
        worker: WorkerId,
        /// The task.
        task: TaskId,
        /// The result of the task.
        done: Done,
    },
    /// A worker's report does not count.
    ReportIgnored {
        /// The worker that the report names. This worker may belong to another job.
        worker: WorkerId,
        /// The task that the report names. This task may not exist.
        task: TaskId,
        /// Why the report does not count.
        why: Ignored,
    },
    /// A worker reports that its task failed.
    TaskFailed {
        /// The worker.
        worker: WorkerId,
        /// The task.
        task: TaskId,
        /// A message of one line for the user, if another worker will retry the
        /// task.
        message: Option<String>,
    },
    /// The connection to a worker broke. Other workers may get its tasks.
    WorkerLost {
        /// The worker.
        worker: WorkerId,
    },
    /// The worker that the preceding event `WorkerLost` names had this task.
    TaskLost {
        /// The worker.
        worker: WorkerId,
        /// The task.
        task: TaskId,
        /// The task's name for messages.
        name: String,
        /// How many workers were lost during the task, not counting workers that
        /// crashed because of a bad record.
        losses: u32,
        /// The job fails when `losses` reaches this number.
        limit: u32,
    },
    /// The coordinator cannot use the folder of a worker that wants to register.
    WorkerRefused {
        /// A message of one line for the user.
        reason: String,
    },
    /// A worker knows that the job has ended. It gives up its task and exits.
    WorkerDismissed {
        /// The worker.
        worker: WorkerId,
    },
    /// All map tasks are done.
    ReducePhaseStarted,
    /// Before the job's first output, the coordinator has moved those of an earlier job away.
    OldOutputsMoved {
        /// A message of one line for the user, which names their new folder.
        message: String,
    },
    /// The job ends. Late reports of workers may follow.
    JobEnded {
        /// How the job ended.
        end: End,
    },
}

/// Why a report does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ignored {
    /// The worker belongs to another job, or has not registered.
    UnknownWorker,
    /// There is no such task, or its phase has not begun.
    NoSuchTask,
    /// The worker does not have the task, because it never got the task or has
    /// given it up.
    NotHeld,
    /// Another worker completed the task first.
    Late,
    /// The coordinator has already accepted this report.
    Repeated,
    /// The job has ended.
    JobOver,
}

impl Event {
    /// Returns the messages about the event for the user, one line each.
    pub fn messages(&self) -> Vec<String> {
        match self {
            Event::TaskDone { done, .. } => {
                done.skipped.iter().map(|name| format!("skipped a bad record: {name}")).collect()
            }
            Event::TaskFailed { message, .. } => message.iter().cloned().collect(),
            Event::TaskLost { name, losses, limit, .. } => {
                vec![format!(
                    "a worker exited during {name} without a report (loss {losses}; the job fails \
                     at {limit})"
                )]
            }
            Event::WorkerRefused { reason } => vec![format!("a worker was refused: {reason}")],
            Event::OldOutputsMoved { message } => vec![message.clone()],
            _ => Vec::new(),
        }
    }
}

/// A function that gets each event, with the time of the event.
type Observer = Box<dyn FnMut(Instant, &Event) + Send>;

/// The observers of a job.
#[derive(Default)]
pub struct Observers(Vec<Observer>);

impl Observers {
    /// Adds an observer. The coordinator holds its lock while it calls the
    /// observer, so the observer must be fast and must not call the coordinator.
    pub fn add(&mut self, observer: impl FnMut(Instant, &Event) + Send + 'static) {
        self.0.push(Box::new(observer));
    }

    /// Passes an event to all observers.
    pub(crate) fn notify(&mut self, at: Instant, event: &Event) {
        log::debug!("{event:?}");
        trace::show(event);
        self.0.iter_mut().for_each(|observer| observer(at, event));
    }
}

impl fmt::Debug for Observers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} observers", self.0.len())
    }
}
