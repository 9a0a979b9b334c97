//! Reconstructs a failed job's tasks and their attempts from the recorded calls of Map and Reduce.

use std::collections::{BTreeMap, BTreeSet};

use crate::file_ops::are_watched;
use crate::journal::{Actor, Call, Event, Journal, Step};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Task {
    /// The index of the input.
    Map(usize),
    Reduce(usize),
}

/// One worker's execution of a task. `start` and `report` are indices of journal steps.
pub(crate) struct Attempt<'a> {
    pub(crate) task: Task,
    pub(crate) worker: Actor,
    /// The first call of Map or Reduce.
    pub(crate) start: usize,
    /// When Map or Reduce last returned; `None` while a call is in progress.
    computed_at: Option<f64>,
    /// The worker's first RPC after computing. If it is lost, only a retry of its method counts.
    pub(crate) report: Option<usize>,
    lost_rpc: Option<&'a str>,
    /// The step at which the worker first got `None` from a call after computing.
    pub(crate) lost_report: Option<usize>,
    /// The keys for which it has called Reduce.
    pub(crate) keys: BTreeSet<&'a str>,
}

impl Attempt<'_> {
    fn new(task: Task, worker: Actor, start: usize) -> Self {
        Attempt {
            task,
            worker,
            start,
            computed_at: None,
            report: None,
            lost_rpc: None,
            lost_report: None,
            keys: BTreeSet::new(),
        }
    }
}

pub(crate) struct Tasks<'a> {
    pub(crate) journal: &'a Journal,
    pub(crate) steps: &'a [Step],
    pub(crate) attempts: Vec<Attempt<'a>>,
    /// The values of each key, from the first call of Map for each input.
    pub(crate) map_output: BTreeMap<&'a str, Vec<&'a str>>,
    /// Whether all Map calls for an input emitted the same pairs, and no combiner has run.
    pub(crate) are_values_known: bool,
    /// Whether the journal has the file operations.
    pub(crate) are_files_known: bool,
    /// The method and the argument of each call that a worker has made while it computed.
    heartbeats: BTreeSet<(&'a str, &'a str)>,
}

impl<'a> Tasks<'a> {
    pub(crate) fn new(journal: &'a Journal) -> Self {
        let mut tasks = Tasks {
            journal,
            steps: &journal.steps,
            attempts: Vec::new(),
            map_output: BTreeMap::new(),
            are_values_known: !journal.has_combined,
            are_files_known: are_watched(),
            heartbeats: heartbeats(&journal.steps),
        };
        let mut pairs_of_inputs = BTreeMap::new();
        for (index, step) in journal.steps.iter().enumerate() {
            tasks.add_step(index, step);
            if let Event::Mapped(file, pairs) = &step.what {
                let first = *pairs_of_inputs.entry(tasks.input_index(file)).or_insert(pairs);
                tasks.are_values_known &= first == pairs;
            }
        }
        for (key, value) in pairs_of_inputs.into_values().flatten() {
            tasks.map_output.entry(key).or_default().push(value);
        }
        tasks
    }

    fn add_step(&mut self, index: usize, step: &'a Step) {
        let task = match &step.what {
            Event::Maps(file, _) | Event::Mapped(file, _) => self.input_index(file).map(Task::Map),
            Event::Reduces(key, _) | Event::Reduced(key) => Some(Task::Reduce(self.partition(key))),
            _ => None,
        };
        // A late call belongs to the attempt in which it was sent.
        let at = step.call().map_or(step.at, |call| call.sent);
        let mut latest = self.attempts.iter().rposition(|it| {
            it.worker == step.who
                && task.is_none_or(|task| task == it.task)
                && self.steps[it.start].at <= at
        });
        let begins = match (&step.what, latest.map(|latest| &self.attempts[latest])) {
            (Event::Reduces(key, _), Some(it)) => it.report.is_some() && it.keys.contains(&**key),
            (Event::Maps(..) | Event::Reduces(..), _) => true,
            _ => false,
        };
        if let Some(task) = task.filter(|_| begins) {
            latest = Some(self.attempts.len());
            self.attempts.push(Attempt::new(task, step.who, index));
        }
        let Some(attempt) = latest.map(|latest| &mut self.attempts[latest]) else { return };
        match &step.what {
            Event::Reduces(key, _) => {
                attempt.keys.insert(key);
                attempt.computed_at = None;
                attempt.report = None;
                attempt.lost_report = None;
            }
            Event::Mapped(..) | Event::Reduced(_) => attempt.computed_at = Some(step.at),
            _ if attempt.report.is_some() => {}
            _ if attempt.computed_at.is_none_or(|computed_at| at < computed_at) => {}
            Event::Unanswered(method) if self.heartbeats.iter().all(|(beat, _)| beat != method) => {
                attempt.lost_rpc.get_or_insert(method);
                attempt.lost_report.get_or_insert(index);
            }
            Event::Call(call) if !self.heartbeats.contains(&(&call.method, &call.argument)) => {
                attempt.report =
                    attempt.lost_rpc.is_none_or(|lost| lost == call.method).then_some(index);
            }
            _ => {}
        }
    }

    /// Returns whether workers make this call while they compute.
    pub(crate) fn is_heartbeat(&self, call: &Call) -> bool {
        self.heartbeats.contains(&(&call.method, &call.argument))
    }

    /// Returns the index of the input file with the same base name.
    pub(crate) fn input_index(&self, file: &str) -> Option<usize> {
        self.journal.inputs.iter().position(|(input, _)| base_name(input) == base_name(file))
    }

    /// Returns the reduce task of a key, by rule 1.
    pub(crate) fn partition(&self, key: &str) -> usize {
        mrapps::ihash(key) as usize % self.journal.reduces
    }

    pub(crate) fn maps(&self) -> impl Iterator<Item = Task> + use<> {
        (0..self.journal.inputs.len()).map(Task::Map)
    }

    pub(crate) fn reduces(&self) -> impl Iterator<Item = Task> + use<> {
        (0..self.journal.reduces).map(Task::Reduce)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = Task> + use<> {
        self.maps().chain(self.reduces())
    }

    /// Returns the keys that Map has emitted for a reduce task.
    pub(crate) fn keys(&self, task: Task) -> Vec<&'a str> {
        self.map_output
            .keys()
            .copied()
            .filter(|key| Task::Reduce(self.partition(key)) == task)
            .collect()
    }

    pub(crate) fn attempts_of(&self, task: Task) -> impl DoubleEndedIterator<Item = &Attempt<'a>> {
        self.attempts.iter().filter(move |attempt| attempt.task == task)
    }

    /// Returns whether any worker has called Reduce.
    pub(crate) fn has_reduced(&self) -> bool {
        self.attempts.iter().any(|it| matches!(it.task, Task::Reduce(_)))
    }

    /// Returns the task that a worker most recently started, as of `step`.
    pub(crate) fn task_at(&self, worker: Actor, step: usize) -> Option<Task> {
        Some(self.attempts.iter().rfind(|it| it.worker == worker && it.start <= step)?.task)
    }

    /// Returns the first of these tasks that no worker had computed and reported before `step`.
    /// Skips reduce tasks without keys, which the harness cannot observe.
    pub(crate) fn unfinished(
        &self,
        mut tasks: impl Iterator<Item = Task>,
        step: usize,
    ) -> Option<Task> {
        tasks.find(|&task| {
            let is_seen = matches!(task, Task::Map(_)) || !self.keys(task).is_empty();
            is_seen
                && !self.attempts_of(task).any(|it| it.report.is_some_and(|report| report < step))
        })
    }

    pub(crate) fn name(&self, task: Task) -> String {
        match task {
            Task::Map(input) => format!("map {}", base_name(&self.journal.inputs[input].0)),
            Task::Reduce(number) => format!("reduce {number}"),
        }
    }
}

/// Returns the calls that workers make while they are in Map or Reduce. If they call all methods
/// there, they run several tasks at a time, and none is a heartbeat.
fn heartbeats(steps: &[Step]) -> BTreeSet<(&str, &str)> {
    let mut busy_since = BTreeMap::new();
    let mut all = BTreeSet::new();
    let mut heartbeats = BTreeSet::new();
    for step in steps {
        match &step.what {
            Event::Maps(..) | Event::Reduces(..) => _ = busy_since.insert(step.who, step.at),
            Event::Mapped(..) | Event::Reduced(_) => _ = busy_since.remove(&step.who),
            Event::Call(call) => {
                all.insert(&*call.method);
                if busy_since.get(&step.who).is_some_and(|since| *since < call.sent) {
                    heartbeats.insert((&*call.method, &*call.argument));
                }
            }
            _ => {}
        }
    }
    let methods = BTreeSet::from_iter(heartbeats.iter().map(|(method, _)| *method));
    if methods == all { BTreeSet::new() } else { heartbeats }
}

pub(crate) fn base_name(path: &str) -> &str {
    path.rsplit(['/', '\\']).next().unwrap_or(path)
}
