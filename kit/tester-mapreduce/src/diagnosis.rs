//! Diagnoses a failed MapReduce job: finds the earliest event that can explain the failure.
//!
//! | module | looks at |
//! |---|---|
//! | `files` | the files that processes read or did not find |
//! | `lost_data` | what has happened to a file after it was written |
//! | `app_calls` | the arguments of Map and Reduce |
//! | `progress` | what has happened too early, too often, or never |

mod app_calls;
mod files;
mod lost_data;
mod progress;
#[cfg(test)]
mod tests;

use crate::checks::Check;
use crate::journal::{Actor, Step};
use crate::rule::{self, Rule};
use crate::tasks::{Task, Tasks};

/// An error that the journal reveals.
pub(crate) struct Diagnosis {
    /// The index of the step that reveals it.
    pub(crate) step: usize,
    /// Unless a rule is certainly broken, the first line is the verdict, which tools quote alone.
    pub(crate) text: String,
    /// The handbook's rule that forbids it, if any.
    pub(crate) rule: Option<Rule>,
    /// A possible cause, if the journal does not prove that the rule is broken.
    pub(crate) hint: Option<String>,
    /// The task that the report should show.
    pub(crate) task: Option<Task>,
    /// The step that breaks the rule, if that is certain.
    pub(crate) blamed_step: Option<usize>,
    /// The call that the report should show.
    pub(crate) call: Option<usize>,
}

impl Diagnosis {
    fn new(step: usize, text: String) -> Self {
        Diagnosis { step, text, rule: None, hint: None, task: None, blamed_step: None, call: None }
    }

    fn rule(self, rule: Rule) -> Self {
        Diagnosis { rule: Some(rule), ..self }
    }

    /// Cites the rule only in a hint, because other mistakes can look the same.
    fn hint_only(self) -> Self {
        Diagnosis { hint: self.rule.map(Rule::hint), ..self }
    }

    fn task(self, task: Task) -> Self {
        Diagnosis { task: Some(task), ..self }
    }
}

impl Tasks<'_> {
    /// Returns the earliest error that can explain a failure. `check` is `None` if a process
    /// panicked, or the simulator ended the run.
    pub(crate) fn diagnose(&self, check: Option<&Check>) -> Option<Diagnosis> {
        let specific = match check {
            Some(Check::NoEnd) => return self.explain_hang(),
            Some(Check::Repeats) => return self.find_needless_retry(),
            Some(Check::Parallel) => return self.first_early_exit(),
            Some(Check::EarlyEnd(worker)) => return self.early_exit(*worker),
            Some(Check::Stray(name)) => return self.stray_file(name),
            Some(Check::Missing(outputs)) => {
                self.find_early_done().or(self.missing_output(outputs))
            }
            Some(Check::Changed) => self.find_rewrite().or(self.changed_output()),
            Some(Check::Lines) => self
                .find_unreduced_key()
                .or(self.find_removed_input())
                .or(self.find_unreported_output())
                .or(self.find_early_done())
                .or(self.find_lost_output())
                .or(self.find_lost_line()),
            Some(Check::Status(who)) => self.explain_exit(*who),
            None => self.explain_exit(self.steps[self.journal.panic()?].who),
        };
        let others = [
            self.find_rewrite(),
            self.find_bad_map_call(),
            self.find_dropped_map_files(),
            self.find_bad_read(),
            self.find_early_reduce(),
            self.find_bad_reduce_call(),
        ];
        let first = others.into_iter().chain([specific]).flatten().min_by_key(|it| it.step)?;
        match self.find_early_report().filter(|_| first.rule.is_none()) {
            Some(cause) => Some(Diagnosis {
                step: first.step,
                text: format!("{}\n{}", cause.text, first.text),
                ..cause
            }),
            None => Some(first),
        }
    }

    /// Creates a diagnosis whose text starts with a step's time.
    fn error_at(&self, step: usize, text: &str) -> Diagnosis {
        Diagnosis::new(step, format!("at {:.3}, {text}", self.steps[step].at))
    }

    /// Creates a diagnosis whose text starts with a step's time, process and source location.
    fn actor_error(&self, step: usize, action: &str) -> Diagnosis {
        self.error_at(
            step,
            &format!("{}{} {action}", self.steps[step].who, self.steps[step].in_line()),
        )
    }

    /// Explains a process's panic or exit status.
    fn explain_exit(&self, who: Actor) -> Option<Diagnosis> {
        let (end, ending) = self.journal.end_of(who)?;
        let is_open = |step: &Step| step.call().is_some_and(|call| call.reply.is_none());
        let call = self.journal.panicked_call.or(self.journal.last(end, is_open));
        let caller = call.map(|call| self.steps[call].who);
        if who == Actor::Coordinator && caller == Some(Actor::EarlierJob) {
            let action = format!("{ending} while it handled a call of the earlier job");
            return self
                .find_stale_call(end)
                .or(Some(self.actor_error(end, &action).rule(rule::EARLIER_JOB).hint_only()));
        }
        let mut steps = self.steps_between_rpcs(who, end);
        // An earlier lookup of a missing file may have been intentional.
        steps.retain(|&step| self.steps[end].at - self.steps[step].at < 0.001);
        let status = match who {
            _ if !ending.is_failure() => None,
            Actor::Coordinator => {
                Some(self.actor_error(end, &ending.to_string()).rule(rule::EXIT_STATUS))
            }
            _ => self.early_exit(who),
        };
        self.explain_not_found(&steps).or(status)
    }

    /// Returns a process's steps between its last RPC before `step` and its next one.
    fn steps_between_rpcs(&self, who: Actor, step: usize) -> Vec<usize> {
        let is_call =
            |it: &Step| it.who == who && it.call().is_some_and(|call| !self.is_heartbeat(call));
        let start = self.journal.last(step, is_call).unwrap_or(0);
        let end = self.journal.next(step, is_call).unwrap_or(self.steps.len());
        (start..end).filter(|&index| self.steps[index].who == who).collect()
    }

    fn has_earlier_job(&self) -> bool {
        self.steps.iter().any(|step| step.who == Actor::EarlierJob)
    }

    /// Finds a call from the previous job that changed the coordinator's state before `step`.
    fn find_stale_call(&self, step: usize) -> Option<Diagnosis> {
        let is_old = |index: &usize| self.steps[*index].who == Actor::EarlierJob;
        let change = (0..step).filter(is_old).find(|&call| self.journal.effect(call).is_some())?;
        Some(
            self.error_at(change, "a call of the earlier job changed the coordinator's state")
                .rule(rule::EARLIER_JOB)
                .hint_only(),
        )
    }
}

/// Returns the text that shares the longest prefix with `to`.
fn closest_by_prefix<'a>(texts: impl Iterator<Item = &'a str>, to: &str) -> Option<&'a str> {
    texts.max_by_key(|text| text.bytes().zip(to.bytes()).take_while(|(a, b)| a == b).count())
}
