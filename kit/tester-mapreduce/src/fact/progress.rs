//! Facts about the progress of a job: what has happened too early, too often, or never.

use super::Fact;
use crate::journal::{Ending, Step, What, Who};
use crate::rule::{self, Rule};
use crate::tasks::{Task, Tasks};

/// A task with this many finished attempts is handed out again and again.
const OFTEN: usize = 4;

/// The harness cannot see an attempt that calls no Reduce.
const NO_PAIRS: &str = "an attempt may have found no pairs in its files";

impl Tasks<'_> {
    /// Says how far an unfinished task had come at a step.
    fn progress(&self, task: Task, step: usize) -> String {
        let Some(attempt) = self.of(task).rfind(|attempt| attempt.first < step) else {
            let function = if matches!(task, Task::Map(_)) { "Map" } else { "Reduce" };
            return format!("no worker had called {function} for it");
        };
        let began = format!("{} began it at {:.3}", attempt.worker, self.steps[attempt.first].at);
        match self.journal.end_of(attempt.worker).filter(|(end, _)| *end < step) {
            Some((end, ending)) => format!("{began}, and at {:.3} it {ending}", self.steps[end].at),
            None => format!("{began}, and no report of it had arrived"),
        }
    }

    /// Adds to a fact that a task was unfinished, unless an earlier job is the reason.
    pub(super) fn too_early(&self, fact: Fact, task: Task, rule: Rule) -> Fact {
        let name = self.name(task);
        let progress = self.progress(task, fact.step);
        // Unless a worker still has the task, an attempt without pairs may have finished it.
        let is_alive = |worker| self.journal.end_of(worker).is_none_or(|(end, _)| end >= fact.step);
        let is_proven = matches!(task, Task::Map(_)) || self.of(task).any(|it| is_alive(it.worker));
        let state = if is_proven { "was not finished" } else { "had no reported call of Reduce" };
        let text = format!("{}, but {name} {state}:\n{progress}", fact.text);
        let hint = (!is_proven).then(|| format!("{NO_PAIRS}, or {}", rule.hint()));
        match self.old_call_counts(fact.step) {
            Some(first) => Fact { text: format!("{};\n{text}", first.text), ..first },
            None => Fact { text, hint, ..fact.rule(rule).task(task) },
        }
    }

    pub(super) fn early_reduce(&self) -> Option<Fact> {
        let reduce = self.attempts.iter().find(|it| matches!(it.task, Task::Reduce(_)))?;
        let map = self.unfinished(self.maps(), reduce.first)?;
        let began = format!("{} began {}", reduce.worker, self.name(reduce.task));
        Some(self.too_early(self.at(reduce.first, &began), map, rule::MAPS_FIRST))
    }

    /// Returns the step at which the job counted as done.
    pub(super) fn end_of_job(&self) -> Option<(usize, &'static str)> {
        let done = self.journal.done().map(|step| (step, "`done` returned true"));
        done.or_else(|| Some((self.journal.end_of(Who::Coordinator)?.0, "the coordinator ended")))
    }

    pub(super) fn early_done(&self) -> Option<Fact> {
        let (step, ended) = self.end_of_job()?;
        let task = self.unfinished(self.all(), step)?;
        Some(self.too_early(self.at(step, ended), task, rule::COMPLETE_AT_DONE))
    }

    /// Finds an output that exists although its task seems unfinished. An attempt that calls no
    /// Reduce is invisible, so this does not prove that the coordinator is wrong.
    pub(super) fn unreported_output(&self) -> Option<Fact> {
        let (step, ended) = self.end_of_job()?;
        let task @ Task::Reduce(number) = self.unfinished(self.all(), step)? else { return None };
        if self.journal.missing.contains(&number) || self.old_call_counts(step).is_some() {
            return None;
        }
        let text = format!(
            "{ended} and mr-out-{number} existed, but no attempt had called Reduce and reported:\n\
             {}",
            self.progress(task, step)
        );
        let hint = Some(format!("{NO_PAIRS}, or the job may have ended too early"));
        Some(Fact { hint, ..self.at(step, &text).task(task) })
    }

    /// Finds an attempt that has begun although the one before was finished, or had time left.
    pub(super) fn repeated_task(&self) -> Option<Fact> {
        for again in &self.attempts {
            let Some(before) = self.of(again.task).rfind(|it| it.first < again.first) else {
                continue;
            };
            let has_ended =
                self.journal.end_of(before.worker).is_some_and(|(end, _)| end < again.first);
            let state = match before.report.filter(|report| *report < again.first) {
                Some(report) => format!("had reported it at {:.3}", self.steps[report].at),
                None if has_ended => continue,
                None => "was still working on it".to_owned(),
            };
            let gap = self.steps[again.first].at - self.steps[before.first].at;
            let text = format!(
                "{} began {} {gap:.1} s after {}, which {state}",
                again.worker,
                self.name(again.task),
                before.worker
            );
            return Some(self.at(again.first, &text).rule(rule::TEN_SECONDS).task(again.task));
        }
        None
    }

    /// Finds the first worker that has ended itself, if a task was unfinished then.
    pub(super) fn first_early_end(&self) -> Option<Fact> {
        let ends = |step: &Step| match &step.what {
            What::Ends(ending) => {
                step.who != Who::Coordinator && !matches!(ending, Ending::Crashed(_))
            }
            _ => false,
        };
        self.early_end(self.steps[self.journal.next(0, ends)?].who).filter(|it| it.task.is_some())
    }

    pub(super) fn early_end(&self, worker: Who) -> Option<Fact> {
        let (end, ending) = self.journal.end_of(worker)?;
        Some(match self.unfinished(self.all(), end) {
            Some(task) => {
                self.too_early(self.by(end, &ending.to_string()), task, rule::NO_EARLY_EXIT)
            }
            None => self
                .by(end, &format!("{ending}, but the outputs were not complete"))
                .rule(rule::NO_EARLY_EXIT)
                .unproven(),
        })
    }

    /// Returns a fact if the coordinator has stopped answering both calls and `done`.
    fn blocked_coordinator(&self) -> Option<Fact> {
        let end = self.steps.len();
        let asked = self.journal.last(end, |step| matches!(step.what, What::Done(_)))?;
        let is_answered = |step: &Step| step.call().is_some_and(|call| call.reply.is_some());
        let answered = self.journal.last(end, is_answered).map_or(0, |call| call + 1);
        let first = self.journal.next(answered, |step| step.call().is_some())?;
        let Step { at, who, what: What::Call(call), .. } = &self.steps[first] else { return None };
        let text = format!(
            "the coordinator has answered nothing since {who} called {} at {at:.3}, not even `done`",
            call.method
        );
        // A `done` that waits for the end of the job has never returned.
        let has_returned =
            self.journal.last(asked, |step| matches!(step.what, What::Done(Some(_)))).is_some();
        (has_returned && matches!(self.steps[asked].what, What::Done(None)))
            .then(|| Fact::new(end, text).rule(rule::JOB_ENDS))
    }

    /// Says what has not happened in a job that does not end.
    pub(super) fn why_no_end(&self) -> Option<Fact> {
        let now = self.steps.len();
        let fact = |text| Fact::new(now, text).rule(rule::JOB_ENDS);
        let mut workers = (1..=self.journal.workers).map(Who::Worker);
        let living = workers.find(|worker| self.journal.end_of(*worker).is_none());
        if let Some((end, _)) = self.journal.end_of(Who::Coordinator) {
            let at = self.steps[end].at;
            return Some(
                fact(format!("the coordinator ended at {at:.3}, but {} has not", living?))
                    .rule(rule::WORKER_ENDS),
            );
        }
        if self.journal.workers == 0 {
            return Some(fact("`Coordinator::make` has not returned".to_owned()));
        }
        if let Some(fact) = self.blocked_coordinator() {
            return Some(fact);
        }
        for task in self.all() {
            let times = self.of(task).filter(|attempt| attempt.report.is_some()).count();
            if times >= OFTEN {
                return Some(
                    fact(format!("workers have finished {} {times} times", self.name(task)))
                        .task(task),
                );
            }
        }
        let Some(task) = self.unfinished(self.all(), now) else {
            let last = self.attempts.iter().max_by_key(|attempt| attempt.report)?;
            let at = self.steps[last.report?].at;
            let text = format!(
                "each task with keys was finished by {at:.3}, but `done` has not returned true"
            );
            return Some(fact(text).task(last.task));
        };
        if living.is_none()
            && let Some(early) = self.first_early_end()
        {
            return Some(early);
        }
        let text = format!("{} is not finished: {}", self.name(task), self.progress(task, now));
        Some(match self.of(task).next() {
            Some(_) => {
                fact(text + ";\nno worker has begun it since").rule(rule::REASSIGN).task(task)
            }
            None => fact(text).task(task),
        })
    }
}
