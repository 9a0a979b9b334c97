//! Finds the first thing that went wrong in a job, and that can explain the failed check.
//!
//! | module | looks at |
//! |---|---|
//! | `files` | what programs have read, and have not found |
//! | `pairs` | what Map and Reduce have got |
//! | `progress` | what has happened too early, too often, or never |

mod files;
mod pairs;
mod progress;

use crate::checks::Check;
use crate::journal::{Step, Who};
use crate::rule::{self, Rule};
use crate::tasks::{Task, Tasks};

/// Something that the journal shows, and that must not happen.
pub(crate) struct Fact {
    /// The index of the step at which it shows.
    pub(crate) step: usize,
    pub(crate) text: String,
    /// The rule of the chapter, if one forbids it.
    pub(crate) rule: Option<Rule>,
    /// A possible cause, if the fact does not prove that the rule is broken.
    pub(crate) hint: Option<String>,
    /// The task that a reader must look at.
    pub(crate) task: Option<Task>,
    /// The step whose line breaks the rule, if that is certain.
    pub(crate) culprit: Option<usize>,
}

impl Fact {
    fn new(step: usize, text: String) -> Self {
        Fact { step, text, rule: None, hint: None, task: None, culprit: None }
    }

    fn rule(self, rule: Rule) -> Self {
        Fact { rule: Some(rule), ..self }
    }

    /// Cites the rule only in a hint, because other mistakes can look the same.
    fn unproven(self) -> Self {
        Fact { hint: self.rule.map(Rule::hint), ..self }
    }

    fn task(self, task: Task) -> Self {
        Fact { task: Some(task), ..self }
    }
}

impl Tasks<'_> {
    /// Returns the first fact that can explain a failure. Without a check, a program has panicked,
    /// or the simulator has ended the run.
    pub(crate) fn first_fact(&self, check: Option<&Check>) -> Option<Fact> {
        let of_check = match check {
            Some(Check::NoEnd) => return self.why_no_end(),
            Some(Check::Repeats) => return self.repeated_task(),
            Some(Check::Parallel) => return self.first_early_end(),
            Some(Check::EarlyEnd(worker)) => return self.early_end(*worker),
            Some(Check::Stray(name)) => return self.stray(name),
            Some(Check::Missing(outputs)) => self.early_done().or(self.missing_output(outputs)),
            Some(Check::Changed) => self.rewritten_file().or(self.changed_output()),
            Some(Check::Lines) => self
                .unreduced_key()
                .or(self.removed_input())
                .or(self.unreported_output())
                .or(self.early_done())
                .or(self.lost_output()),
            Some(Check::Status(who)) => self.before_failure(*who),
            None => self.before_failure(self.steps[self.journal.panic()?].who),
        };
        let others = [
            self.rewritten_file(),
            self.wrong_map(),
            self.bad_read(),
            self.early_reduce(),
            self.wrong_reduce(),
        ];
        let first = others.into_iter().chain([of_check]).flatten().min_by_key(|fact| fact.step)?;
        match self.early_report().filter(|_| first.rule.is_none()) {
            Some(cause) => Some(Fact {
                step: first.step,
                text: format!("{};\n{}", cause.text, first.text),
                ..cause
            }),
            None => Some(first),
        }
    }

    /// Returns a fact that begins with the time of a step.
    fn at(&self, step: usize, text: &str) -> Fact {
        Fact::new(step, format!("at {:.3}, {text}", self.steps[step].at))
    }

    /// Returns a fact that begins with the time, the program and the line of a step.
    fn by(&self, step: usize, did: &str) -> Fact {
        self.at(step, &format!("{}{} {did}", self.steps[step].who, self.steps[step].in_line()))
    }

    /// Explains the panic of a program, or its exit status.
    fn before_failure(&self, who: Who) -> Option<Fact> {
        let (end, ending) = self.journal.end_of(who)?;
        let is_open = |step: &Step| step.call().is_some_and(|call| call.reply.is_none());
        let caller = self.journal.last(end, is_open).map(|call| self.steps[call].who);
        if who == Who::Coordinator && caller == Some(Who::EarlierJob) {
            let did = format!("{ending} while it handled a call of the earlier job");
            return self
                .old_call_counts(end)
                .or(Some(self.by(end, &did).rule(rule::EARLIER_JOB).unproven()));
        }
        let mut stretch = self.stretch(who, end);
        // An earlier miss may have been on purpose.
        stretch.retain(|&step| self.steps[end].at - self.steps[step].at < 0.001);
        let status = match who {
            _ if !ending.is_failure() => None,
            Who::Coordinator => Some(self.by(end, &ending.to_string()).rule(rule::EXIT_STATUS)),
            _ => self.early_end(who),
        };
        self.missed_file(&stretch).or(status)
    }

    /// Returns the steps that a program has made between its two calls around a step.
    fn stretch(&self, who: Who, step: usize) -> Vec<usize> {
        let is_call =
            |it: &Step| it.who == who && it.call().is_some_and(|call| !self.is_heartbeat(call));
        let start = self.journal.last(step, is_call).unwrap_or(0);
        let end = self.journal.next(step, is_call).unwrap_or(self.steps.len());
        (start..end).filter(|&index| self.steps[index].who == who).collect()
    }

    /// Returns a fact if a call of the earlier job has changed the coordinator before a step.
    fn old_call_counts(&self, step: usize) -> Option<Fact> {
        let is_old = |index: &usize| self.steps[*index].who == Who::EarlierJob;
        let change = (0..step).filter(is_old).find(|&call| self.journal.effect(call).is_some())?;
        Some(
            self.at(change, "a call of the earlier job changed the coordinator's state")
                .rule(rule::EARLIER_JOB)
                .unproven(),
        )
    }
}

/// Returns the text that begins most like another one.
fn most_similar<'a>(texts: impl Iterator<Item = &'a str>, to: &str) -> Option<&'a str> {
    texts.max_by_key(|text| text.bytes().zip(to.bytes()).take_while(|(a, b)| a == b).count())
}
