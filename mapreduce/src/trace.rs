//! Shows the events of a job on a timeline.

use labrt::trace::{self, Encoding, Traced};

use crate::event::Event;
use crate::protocol::{TaskId, WorkerId};

labrt::trace_events! {
    /// A step of a MapReduce job. `worker` is null if the step concerns the
    /// whole job. `text` has the task.
    Job = "job" { worker: Option<u64>, step: Step }
}

/// What happens in a job.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Step(pub(crate) &'static str);

/// The names of the steps, in the order of their numbers in the trace.
const STEPS: &[&str] = &[
    "joins", "begins", "backup", "silent", "done", "ignored", "failed", "lost", "refused",
    "leaves", "reduces", "ends",
];

impl Traced for Step {
    const FORM: Encoding = Encoding::Word(STEPS);

    fn number(self) -> u64 {
        STEPS.iter().position(|&step| step == self.0).expect("every step is in STEPS") as u64
    }
}

/// Shows an event of a simulated job in the bundle's timeline, if the run is recorded.
pub(crate) fn show(event: &Event) {
    if trace::is_recorded()
        && let Some((worker, step, text)) = step(event)
    {
        trace::note(Job { worker, step }, || text);
    }
}

/// Returns what the timeline shows of an event: a worker, a step and a text.
pub(crate) fn step(event: &Event) -> Option<(Option<WorkerId>, Step, String)> {
    let (worker, step, text) = match event {
        // The event `WorkerLost` came before `TaskLost`.
        Event::JobStarted { .. } | Event::TaskRequested { .. } | Event::TaskLost { .. } => {
            return None;
        }
        Event::WorkerRegistered { worker, app } => (Some(*worker), "joins", app.clone()),
        Event::TaskAssigned { worker, task, is_backup } => {
            (Some(*worker), if *is_backup { "backup" } else { "begins" }, name(*task))
        }
        Event::WorkerSilent { worker, task } => (Some(*worker), "silent", name(*task)),
        Event::TaskDone { worker, task, .. } => (Some(*worker), "done", name(*task)),
        Event::ReportIgnored { worker, task, why } => {
            (Some(*worker), "ignored", format!("{}: {why:?}", name(*task)))
        }
        Event::TaskFailed { worker, task, .. } => (Some(*worker), "failed", name(*task)),
        Event::WorkerLost { worker } => (Some(*worker), "lost", String::new()),
        Event::WorkerRefused { reason } => (None, "refused", reason.clone()),
        Event::WorkerDismissed { worker } => (Some(*worker), "leaves", String::new()),
        Event::ReducePhaseStarted => (None, "reduces", String::new()),
        Event::OldOutputsMoved { .. } => return None,
        Event::JobEnded { end } => (None, "ends", end.clone().err().unwrap_or_default()),
    };
    Some((worker, Step(step), text))
}

fn name(task: TaskId) -> String {
    match task {
        TaskId::Map(number) => format!("map {number}"),
        TaskId::Reduce(number) => format!("reduce {number}"),
    }
}
