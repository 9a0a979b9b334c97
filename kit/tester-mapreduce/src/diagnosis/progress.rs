//! Diagnoses a MapReduce job's scheduling errors: events that came too early, too often, or never.

use super::Diagnosis;
use crate::job::DONE_POLL_INTERVAL;
use crate::journal::{Actor, Ending, Event, Step};
use crate::outputs::output_names;
use crate::rule::{self, Rule};
use crate::tasks::{Attempt, Task, Tasks};

/// With this many finished attempts, a task counts as endlessly reassigned.
const ENDLESS_RETRY_THRESHOLD: usize = 4;

/// The harness cannot observe an attempt that never calls Reduce.
const EMPTY_INPUT_HINT: &str = "an attempt may have found no pairs in its files";

const UNRECORDED_HINT: &str =
    "the worker may not report its task, or the handler may not record it";

impl Tasks<'_> {
    fn progress_text(&self, task: Task, step: usize) -> String {
        let Some(attempt) = self.attempts_of(task).rfind(|attempt| attempt.start < step) else {
            let function = if matches!(task, Task::Map(_)) { "Map" } else { "Reduce" };
            return format!("no worker had called {function} for it");
        };
        let began = format!("{} began it at {:.3}", attempt.worker, self.steps[attempt.start].at);
        match self.journal.end_of(attempt.worker).filter(|(end, _)| *end < step) {
            Some((end, ending)) => {
                format!("{began}; at {:.3}, {} {ending}", self.steps[end].at, attempt.worker)
            }
            None => format!("{began}, and no report of it had arrived"),
        }
    }

    /// Adds to a diagnosis that a task was unfinished. Blames an earlier job if that is the cause.
    pub(super) fn blame_task(&self, error: Diagnosis, task: Task, rule: Rule) -> Diagnosis {
        let name = self.name(task);
        let progress = self.progress_text(task, error.step);
        // Unless a worker still has the task, an attempt without pairs may have finished it.
        let is_alive =
            |worker| self.journal.end_of(worker).is_none_or(|(end, _)| end >= error.step);
        let is_proven =
            matches!(task, Task::Map(_)) || self.attempts_of(task).any(|it| is_alive(it.worker));
        let state = if is_proven { "was not finished" } else { "had no reported call of Reduce" };
        let text = format!("{}, but {name} {state}:\n{progress}", error.text);
        let hint = (!is_proven).then(|| format!("{EMPTY_INPUT_HINT}, or {}", rule.hint()));
        match self.find_stale_call(error.step) {
            Some(first) => Diagnosis { text: format!("{}\n{text}", first.text), ..first },
            None => Diagnosis { text, hint, ..error.rule(rule).task(task) },
        }
    }

    pub(super) fn find_early_reduce(&self) -> Option<Diagnosis> {
        let reduce = self.attempts.iter().find(|it| matches!(it.task, Task::Reduce(_)))?;
        // A task that still runs shows the mistake better than one whose report was lost.
        let is_lost = |task| {
            self.attempts_of(task).any(|it| it.lost_report.is_some_and(|step| step < reduce.start))
        };
        let (lost, others): (Vec<_>, Vec<_>) = self.maps().partition(|&task| is_lost(task));
        let map = self.unfinished(others.into_iter().chain(lost), reduce.start)?;
        let began = format!("{} began {}", reduce.worker, self.name(reduce.task));
        Some(self.blame_task(self.error_at(reduce.start, &began), map, rule::MAPS_FIRST))
    }

    /// Returns the step at which the job counted as done.
    pub(super) fn end_of_job(&self) -> Option<(usize, &'static str)> {
        let done = self.journal.done().map(|step| (step, "`done` returned true"));
        done.or_else(|| Some((self.journal.end_of(Actor::Coordinator)?.0, "the coordinator ended")))
    }

    pub(super) fn find_early_done(&self) -> Option<Diagnosis> {
        let (step, ended) = self.end_of_job()?;
        let task = self.unfinished(self.all(), step)?;
        Some(self.blame_task(self.error_at(step, ended), task, rule::COMPLETE_AT_DONE))
    }

    /// Finds an output that exists although its task seems unfinished. An attempt that calls no
    /// Reduce is invisible, so this does not prove that the coordinator is wrong.
    pub(super) fn find_unreported_output(&self) -> Option<Diagnosis> {
        let (step, ended) = self.end_of_job()?;
        let task @ Task::Reduce(number) = self.unfinished(self.all(), step)? else {
            return None;
        };
        if self.journal.missing.contains(&number) || self.find_stale_call(step).is_some() {
            return None;
        }
        let text = format!(
            "{ended} and mr-out-{number} existed, but no attempt had called Reduce and reported:\n\
             {}",
            self.progress_text(task, step)
        );
        let hint = Some(format!("{EMPTY_INPUT_HINT}, or the job may have ended too early"));
        Some(Diagnosis { hint, ..self.error_at(step, &text).task(task) })
    }

    /// Finds an attempt that started although the previous one had finished or not yet timed out.
    pub(super) fn find_needless_retry(&self) -> Option<Diagnosis> {
        for again in &self.attempts {
            let Some(before) = self.attempts_of(again.task).rfind(|it| it.start < again.start)
            else {
                continue;
            };
            let has_ended =
                self.journal.end_of(before.worker).is_some_and(|(end, _)| end < again.start);
            let state = match before.report.filter(|report| *report < again.start) {
                Some(report) => format!("had reported it at {:.3}", self.steps[report].at),
                None if has_ended => continue,
                None => "was still working on it".to_owned(),
            };
            let gap = self.steps[again.start].at - self.steps[before.start].at;
            let text = format!(
                "{} began {} {gap:.1} s after {}, which {state}",
                again.worker,
                self.name(again.task),
                before.worker
            );
            return Some(
                self.error_at(again.start, &text).rule(rule::TEN_SECONDS).task(again.task),
            );
        }
        None
    }

    /// Diagnoses the first worker that exited, if a task was unfinished then.
    pub(super) fn first_early_exit(&self) -> Option<Diagnosis> {
        let ends = |step: &Step| match &step.what {
            Event::Ends(ending) => {
                step.who != Actor::Coordinator && !matches!(ending, Ending::Crashed(_))
            }
            _ => false,
        };
        self.early_exit(self.steps[self.journal.next(0, ends)?].who).filter(|it| it.task.is_some())
    }

    pub(super) fn early_exit(&self, worker: Actor) -> Option<Diagnosis> {
        let (end, ending) = self.journal.end_of(worker)?;
        Some(match self.unfinished(self.all(), end) {
            Some(task) => self.blame_task(
                self.actor_error(end, &ending.to_string()),
                task,
                rule::NO_EARLY_EXIT,
            ),
            None => self
                .actor_error(end, &format!("{ending}, but the outputs were not complete"))
                .rule(rule::NO_EARLY_EXIT)
                .hint_only(),
        })
    }

    /// Detects a coordinator that has stopped answering both RPCs and `done`.
    fn blocked_coordinator(&self) -> Option<Diagnosis> {
        let end = self.steps.len();
        let asked = self.journal.last(end, |step| matches!(step.what, Event::Done(_)))?;
        let is_answered = |step: &Step| step.call().is_some_and(|call| call.reply.is_some());
        let answered = self.journal.last(end, is_answered).map_or(0, |call| call + 1);
        let first = self.journal.next(answered, |step| step.call().is_some())?;
        let Step { at, who, what: Event::Call(call), .. } = &self.steps[first] else { return None };
        let text = format!(
            "the coordinator has answered nothing since {who} called {} at {at:.3}, not even `done`",
            call.method
        );
        // A `done` that waits for the end of the job has never returned.
        let has_returned =
            self.journal.last(asked, |step| matches!(step.what, Event::Done(Some(_)))).is_some();
        (has_returned && matches!(self.steps[asked].what, Event::Done(None)))
            .then(|| Diagnosis::new(end, text))
    }

    /// Returns whether the coordinator's state was the same before and after a call.
    fn is_ignored(&self, index: usize) -> bool {
        let step = &self.steps[index];
        // The handler may have passed the call on to another thread.
        let is_passed_on =
            self.journal.next(index, |it| it.state().is_some()).is_some_and(|next| {
                self.steps[next].at < step.at + DONE_POLL_INTERVAL.as_secs_f64()
                    && self.journal.own_change(next).is_some()
            });
        let states = step.call().and_then(|call| call.states);
        states.is_some_and(|(before, after)| before == after) && !is_passed_on
    }

    /// Returns whether no call of a worker has changed the coordinator's state, from its report
    /// until it asks for a task again. Returns `None` if the states cannot show that.
    fn is_unrecorded(&self, attempt: &Attempt<'_>) -> Option<bool> {
        let is_own_call = |step: &Step| step.who == attempt.worker && step.call().is_some();
        let handed_out = self.journal.last(attempt.start, is_own_call)?;
        // `describe` may show only the phase, or only the map tasks.
        let is_reduce = |it: &Attempt<'_>| matches!(it.task, Task::Reduce(_));
        let first_of_phase = self.attempts.iter().find(|it| is_reduce(it) == is_reduce(attempt))?;
        for first in [self.attempts.first()?, first_of_phase] {
            let asks = |step: &Step| step.who == first.worker && step.call().is_some();
            let states = self.steps[self.journal.last(first.start, asks)?].call()?.states;
            states.filter(|(before, after)| before != after)?;
        }
        let method = |index: usize| self.steps[index].call().map(|call| &call.method);
        let report = attempt.report?;
        let later = (report + 1..self.steps.len()).filter(|&it| is_own_call(&self.steps[it]));
        let mut calls = later.take_while(|&it| method(it) != method(handed_out));
        Some(self.is_ignored(report) && calls.all(|it| self.is_ignored(it)))
    }

    /// Finds a task of the current phase whose reports have all been ignored.
    fn find_unrecorded_task(&self) -> Option<Diagnosis> {
        for task in self.all().filter(|it| matches!(it, Task::Reduce(_)) == self.has_reduced()) {
            let Some(first) = self.attempts_of(task).find(|it| it.report.is_some()) else {
                continue;
            };
            let report = first.report?;
            // A coordinator may ignore a report that comes after it has reassigned the task.
            let is_late =
                self.attempts_of(task).any(|it| (first.start + 1..report).contains(&it.start));
            let mut reports = self.attempts_of(task).filter_map(|it| it.report);
            if !is_late
                && self.is_unrecorded(first) == Some(true)
                && reports.all(|it| self.is_ignored(it))
            {
                let text = format!(
                    "{} finished {} and called {}, but the coordinator's state did not change",
                    first.worker,
                    self.name(task),
                    self.steps[report].call()?.method
                );
                let hint = Some(UNRECORDED_HINT.to_owned());
                let error = Diagnosis::new(self.steps.len(), text);
                return Some(Diagnosis { hint, call: Some(report), ..error });
            }
        }
        None
    }

    /// Explains a job that does not end, although each task with a call of Map or Reduce is finished.
    fn explain_missing_end(&self) -> Diagnosis {
        let now = self.steps.len();
        let mut skipped = Vec::from_iter(0..self.journal.reduces);
        skipped.retain(|it| !self.journal.outputs.contains(it));
        // The harness cannot see whether a task without keys is finished.
        let is_empty = |task| self.keys(task).is_empty();
        let tasks = if self.reduces().any(is_empty) { "all tasks with keys" } else { "all tasks" };
        let mut text = format!("workers have finished {tasks}, but `done` has not returned true");
        // If other outputs are missing too, the coordinator may rename them all at the end.
        if skipped.is_empty() || !skipped.iter().all(|&it| is_empty(Task::Reduce(it))) {
            return Diagnosis::new(now, text);
        }
        text = format!(
            "`done` has not returned true, and the outputs without keys do not exist: {}",
            output_names(&skipped)
        );
        // A call that hands out a task changes the state.
        let call = (0..now).rfind(|&it| self.journal.effect(it).is_some() && self.asks_again(it));
        if let Some(Step { at, who, what: Event::Call(call), .. }) = call.map(|it| &self.steps[it])
        {
            let method = &call.method;
            text +=
                &format!("\n{who} called {method} at {at:.3}, and its next call was {method} too");
        }
        Diagnosis { call, ..Diagnosis::new(now, text).rule(rule::ALL_OUTPUTS).hint_only() }
    }

    /// Returns whether a worker repeats the method of a call without calling Map or Reduce first.
    fn asks_again(&self, index: usize) -> bool {
        let step = &self.steps[index];
        let is_work =
            |it: &Step| matches!(it.what, Event::Call(_) | Event::Maps(..) | Event::Reduces(..));
        let next = self.journal.next(index + 1, |it| it.who == step.who && is_work(it));
        let calls = step.call().zip(next.and_then(|next| self.steps[next].call()));
        calls.is_some_and(|(call, next)| call.method == next.method)
    }

    /// Any job that does not end breaks rule 12, so the verdict says what has not happened.
    pub(super) fn explain_hang(&self) -> Option<Diagnosis> {
        let now = self.steps.len();
        let error = |text| Diagnosis::new(now, text);
        let mut workers = (1..=self.journal.workers).map(Actor::Worker);
        let living = workers.find(|worker| self.journal.end_of(*worker).is_none());
        if let Some((end, _)) = self.journal.end_of(Actor::Coordinator) {
            let at = self.steps[end].at;
            return Some(
                error(format!("the coordinator ended at {at:.3}, but {} has not", living?))
                    .rule(rule::WORKER_ENDS),
            );
        }
        if self.journal.workers == 0 {
            return Some(error("`Coordinator::make` has not returned".to_owned()));
        }
        if let Some(error) = self.blocked_coordinator().or(self.find_unrecorded_task()) {
            return Some(error);
        }
        for task in self.all() {
            let times = self.attempts_of(task).filter(|attempt| attempt.report.is_some()).count();
            if times >= ENDLESS_RETRY_THRESHOLD {
                return Some(
                    error(format!("workers have finished {} {times} times", self.name(task)))
                        .task(task),
                );
            }
        }
        let Some(task) = self.unfinished(self.all(), now) else {
            return Some(self.explain_missing_end());
        };
        if living.is_none()
            && let Some(early) = self.first_early_exit()
        {
            return Some(early);
        }
        if matches!(task, Task::Reduce(_)) && !self.has_reduced() {
            let maps = self.maps().count();
            return Some(error(format!(
                "{maps} of {maps} maps are finished, but no worker has called Reduce"
            )));
        }
        let text =
            format!("{} is not finished: {}", self.name(task), self.progress_text(task, now));
        Some(match self.attempts_of(task).next() {
            Some(_) => {
                error(text + ";\nno worker has begun it since").rule(rule::REASSIGN).task(task)
            }
            None => error(text).task(task),
        })
    }
}
