//! Facts about files: incomplete ones, missing ones, and outputs.

use std::collections::BTreeMap;

use super::{Fact, most_similar};
use crate::files::are_watched;
use crate::journal::{Step, Verb, What, Who};
use crate::outputs::ranges;
use crate::rule::{self, Rule};
use crate::tasks::{Task, Tasks};

/// A step that has opened a file for writing.
struct Opening {
    step: usize,
    is_closed: bool,
}

impl Tasks<'_> {
    /// Says what a step has done to a file.
    fn file_step(&self, index: usize) -> String {
        let step = &self.steps[index];
        let Some((verb, file)) = step.file() else { return String::new() };
        format!("at {:.3}, {}{} {verb} {}", step.at, step.who, step.in_line(), file.name)
    }

    /// Adds the step that has broken a rule to a fact.
    fn blame(&self, fact: Fact, culprit: usize, rule: Rule) -> Fact {
        let text = format!("{}:\n{}", fact.text, self.file_step(culprit));
        let task = fact.task.or(self.task_at(self.steps[culprit].who, culprit));
        Fact { text, task, culprit: Some(culprit), ..fact.rule(rule) }
    }

    /// Finds a read of a file that is incomplete, that two programs have written, or that belongs
    /// to an earlier job.
    pub(super) fn bad_read(&self) -> Option<Fact> {
        let mut of_inodes = BTreeMap::<u64, Vec<Opening>>::new();
        for (index, step) in self.steps.iter().enumerate() {
            let Some((verb, file)) = step.file() else { continue };
            let openings = of_inodes.entry(file.inode).or_default();
            match verb {
                Verb::Creates | Verb::Extends => {
                    // A writer that still runs may go on writing into an emptied file.
                    if *verb == Verb::Creates {
                        openings.retain(|it| !it.is_closed && self.writes_later(it.step, index));
                    }
                    openings.push(Opening { step: index, is_closed: false });
                }
                Verb::Closes => {
                    for opening in openings {
                        opening.is_closed |= self.steps[opening.step].who == step.who;
                    }
                }
                Verb::Reads(bytes) if are_watched() && self.input(&file.name).is_none() => {
                    if let Some(fact) = self.judge_read(index, &file.name, *bytes, openings) {
                        return Some(fact);
                    }
                }
                _ => {}
            }
        }
        None
    }

    fn judge_read(&self, step: usize, name: &str, bytes: u64, of: &[Opening]) -> Option<Fact> {
        let read = |rest: &str| self.by(step, &format!("read {name} ({bytes} bytes){rest}"));
        let Some(first) = of.first() else {
            let has_earlier_job = self.steps.iter().any(|step| step.who == Who::EarlierJob);
            return has_earlier_job
                .then(|| read(", which this job had not written").rule(rule::EARLIER_JOB));
        };
        for opening in of {
            let Step { who, what: What::File(_, file), .. } = &self.steps[opening.step] else {
                continue;
            };
            // A writer may keep a finished file open while it reports.
            let reports = |it: &Step| {
                it.who == *who && it.call().is_some_and(|call| !self.is_heartbeat(call))
            };
            let has_reported =
                self.journal.next(opening.step, reports).is_some_and(|call| call < step);
            let is_incomplete = (file.name == name && !has_reported)
                || self.writes_later(opening.step, step)
                || self.journal.writing.get(who) == Some(&file.inode);
            if !opening.is_closed && *who != self.steps[step].who && is_incomplete {
                let has_ended = self.journal.end_of(*who).is_some_and(|(end, _)| end < step);
                let state = if has_ended { "had crashed" } else { "was still at work" };
                let fact = read(&format!(" while it was incomplete; its writer {state}"));
                let named = self.journal.last(step, |it| it.who == *who && it.made() == Some(name));
                return Some(self.blame(fact, named.unwrap_or(opening.step), rule::ATOMIC_FILES));
            }
            if *who != self.steps[first.step].who {
                let fact =
                    read(&format!(", which has two writers:\n{}", self.file_step(first.step)));
                return Some(self.blame(fact, opening.step, rule::ONE_ATTEMPT).unproven());
            }
        }
        None
    }

    /// Returns whether the program that has opened a file at one step writes it after another.
    fn writes_later(&self, opening: usize, after: usize) -> bool {
        let inode = |step: &Step| Some((step.who, step.file()?.1.inode));
        let next = self.journal.next(after, |step| inode(step) == inode(&self.steps[opening]));
        matches!(next.and_then(|next| self.steps[next].file()), Some((Verb::Writes, _)))
    }

    /// Lists the files that these steps have read, and those that they have not found.
    pub(super) fn reads(&self, steps: &[usize]) -> String {
        if !are_watched() {
            return "the tests cannot see here which files it read".to_owned();
        }
        let mut files = Vec::new();
        for step in steps {
            match self.steps[*step].file() {
                Some((Verb::Reads(_), file)) => files.push(file.name.clone()),
                Some((Verb::Misses, file)) => files.push(format!("did not find {}", file.name)),
                _ => {}
            }
        }
        let list = printing::without_middle(&story::plain(&files.join(", ")), 80);
        format!(
            "finished map tasks: {}; files that it tried to read: {} ({list})",
            self.maps().count(),
            files.len()
        )
    }

    /// Explains a file that one of these steps has not found. A program may look for one on
    /// purpose, so a fact without a rule comes last.
    pub(super) fn missed_file(&self, steps: &[usize]) -> Option<Fact> {
        let is_mapping = steps.iter().any(|&step| matches!(self.steps[step].what, What::Maps(..)));
        let mut unexplained = None;
        for &index in steps {
            let Some((Verb::Misses, file)) = self.steps[index].file() else { continue };
            let missed = self.by(index, &format!("did not find {}", file.name));
            let takes_away = |step: &Step| match step.file() {
                Some((Verb::Removes, removed)) => removed.name == file.name,
                Some((Verb::Renames(old), _)) => *old == file.name,
                _ => false,
            };
            if let Some(removal) = self.journal.last(index, takes_away) {
                // A coordinator that misses a file has handled two reports of one task.
                let is_worker = self.steps[index].who != Who::Coordinator;
                let rule = if is_worker { rule::KEEP_FILES } else { rule::ONE_ATTEMPT };
                let fact = self.blame(missed, removal, rule);
                // A rename may have taken a temporary name that two attempts share.
                let is_removed = matches!(self.steps[removal].file(), Some((Verb::Removes, _)));
                return Some(if is_worker && is_removed { fact } else { fact.unproven() });
            }
            if !is_mapping
                && self.steps[index].who != Who::Coordinator
                && self.input(&file.name).is_none()
            {
                if let Some(map) = self.unfinished(self.maps(), index) {
                    return Some(self.too_early(missed, map, rule::MAPS_FIRST).unproven());
                }
                if let Some(later) = self.journal.next(index, |it| it.made() == Some(&file.name)) {
                    return Some(self.blame(missed, later, rule::MAPS_FIRST).unproven());
                }
            }
            let similar = most_similar(self.steps.iter().filter_map(Step::made), &file.name);
            let similar = similar.map(|name| format!("; the most similar file is {name}"));
            let text = format!(
                "{}, which no process had made yet{}",
                missed.text,
                similar.unwrap_or_default()
            );
            unexplained = Some(Fact::new(index, text));
        }
        unexplained
    }

    /// Finds a late attempt that has written into a finished file.
    pub(super) fn rewritten_file(&self) -> Option<Fact> {
        let (step, name) = self.journal.rewritten.as_ref()?;
        let who = self.steps[*step].who;
        let text = format!("{who} rewrote {name} in place, after another attempt had finished it");
        Some(match self.journal.last(*step, |it| it.who == who && it.changed() == Some(name)) {
            Some(write) => self.blame(Fact::new(*step, text), write, rule::ATOMIC_FILES),
            None => Fact::new(*step, text).rule(rule::ATOMIC_FILES),
        })
    }

    /// Finds an attempt of a reduce task that misses the files that an earlier one has removed.
    pub(super) fn removed_input(&self) -> Option<Fact> {
        let Fact { step: end, task, .. } = self.unreported_output()?;
        for (removal, step) in self.steps.iter().enumerate() {
            let Some((Verb::Removes, removed)) = step.file() else { continue };
            let misses = |it: &Step| matches!(it.file(), Some((Verb::Misses, file)) if file.name == removed.name);
            if let Some(miss) = self.journal.next(removal, misses).filter(|miss| *miss < end) {
                let reads = self.reads(&self.stretch(self.steps[miss].who, miss));
                let did = format!("began another attempt, whose input was gone;\n{reads}");
                return Some(self.blame(
                    self.by(miss, &did).task(task?),
                    removal,
                    rule::KEEP_FILES,
                ));
            }
        }
        None
    }

    /// Finds a map task whose worker changes a file after its report, and before its next call.
    pub(super) fn early_report(&self) -> Option<Fact> {
        for attempt in self.attempts.iter().rev().filter(|it| matches!(it.task, Task::Map(_))) {
            let Some(report) = attempt.report else { continue };
            let is_own = |step: &Step| {
                step.who == attempt.worker
                    && (step.file().is_some_and(|(verb, _)| *verb != Verb::Closes)
                        || step.call().is_some())
            };
            // A reply may bring the next task, which begins with a read.
            let next = self.journal.next(report + 1, is_own);
            if let Some(next) = next
                && matches!(self.steps[next].file(), Some((Verb::Renames(_) | Verb::Writes, _)))
            {
                let did =
                    format!("reported {} before its files were ready", self.name(attempt.task));
                return Some(self.blame(self.by(report, &did), next, rule::MAPS_FIRST).unproven());
            }
        }
        None
    }

    /// Explains a missing output that should have lines.
    pub(super) fn lost_output(&self) -> Option<Fact> {
        let mut outputs = self.journal.missing.clone();
        outputs.retain(|&number| !self.keys(Task::Reduce(number)).is_empty());
        self.missing_output(&outputs)
    }

    pub(super) fn missing_output(&self, outputs: &[usize]) -> Option<Fact> {
        let (end, ended) = self.end_of_job()?;
        let has_keys = |number: &&usize| !self.keys(Task::Reduce(**number)).is_empty();
        let number = *outputs.iter().find(has_keys).or(outputs.first())?;
        let task = Task::Reduce(number);
        let name = format!("mr-out-{number}");
        let lacks = |rest: &str| self.at(end, &format!("{ended}, but {name} did not exist{rest}"));
        let touches = |it: &Step| it.changed() == Some(&name);
        if let Some(step) = self.journal.next(end, touches).or(self.journal.last(end, touches)) {
            return Some(self.blame(lacks("").task(task), step, rule::COMPLETE_AT_DONE));
        }
        let Some(attempt) = self.of(task).rfind(|attempt| attempt.report.is_some()) else {
            let rest =
                format!(";\nMap has emitted no key for the missing outputs: {}", ranges(outputs));
            return Some(lacks(&rest).rule(rule::ALL_OUTPUTS));
        };
        let fact = lacks(&format!(", although {} had computed it", attempt.worker)).task(task);
        match self
            .journal
            .last(attempt.report?, |it| it.who == attempt.worker && it.made().is_some())
        {
            Some(step) => Some(self.blame(fact, step, rule::ALL_OUTPUTS)),
            None => Some(fact.rule(rule::ALL_OUTPUTS)),
        }
    }

    pub(super) fn changed_output(&self) -> Option<Fact> {
        let (end, ended) = self.end_of_job()?;
        let changes = |step: &Step| step.changed().is_some_and(|name| name.starts_with("mr-out-"));
        let step = self.journal.next(end, changes)?;
        Some(Fact {
            step,
            ..self.blame(self.at(end, &format!("{ended}, but")), step, rule::FINAL_OUTPUTS)
        })
    }

    pub(super) fn stray(&self, name: &str) -> Option<Fact> {
        let step = self.journal.last(self.steps.len(), |step| step.made() == Some(name))?;
        Some(self.blame(
            Fact::new(step, format!("{name} begins with mr-out, but is not mr-out-N")),
            step,
            rule::NO_STRAY_FILE,
        ))
    }
}
