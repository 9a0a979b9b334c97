//! Diagnoses a MapReduce job's file errors: incomplete or missing files, and wrong outputs.

use std::collections::{BTreeMap, BTreeSet};

use super::{Diagnosis, closest_by_prefix};
use crate::journal::{Actor, Event, FileOp, Step};
use crate::outputs::{counted, output_names};
use crate::rule::{self, Rule};
use crate::tasks::{Task, Tasks};

struct OpenForWrite {
    step: usize,
    is_closed: bool,
}

impl Tasks<'_> {
    pub(super) fn describe_op(&self, index: usize) -> String {
        let step = &self.steps[index];
        let Some((verb, file)) = step.file() else { return String::new() };
        format!("at {:.3}, {}{} {verb} {}", step.at, step.who, step.in_line(), file.name)
    }

    /// Adds the step that broke a rule to a diagnosis. Any step of an earlier job breaks rule 9.
    fn blame(&self, error: Diagnosis, blamed_step: usize, rule: Rule) -> Diagnosis {
        let is_old = self.steps[blamed_step].who == Actor::EarlierJob;
        let rule = if is_old { rule::EARLIER_JOB } else { rule };
        let text = format!("{}:\n{}", error.text, self.describe_op(blamed_step));
        let task = error.task.or(self.task_at(self.steps[blamed_step].who, blamed_step));
        Diagnosis { text, task, blamed_step: Some(blamed_step), ..error.rule(rule) }
    }

    /// Finds a read of a file that is incomplete, has two writers, or belongs to an earlier job.
    pub(super) fn find_bad_read(&self) -> Option<Diagnosis> {
        let mut by_inode = BTreeMap::<u64, Vec<OpenForWrite>>::new();
        for (index, step) in self.steps.iter().enumerate() {
            let Some((verb, file)) = step.file() else { continue };
            let openings = by_inode.entry(file.inode).or_default();
            match verb {
                FileOp::Creates | FileOp::Extends => {
                    // A running writer may keep writing into the truncated file.
                    if *verb == FileOp::Creates {
                        openings.retain(|it| !it.is_closed && self.writes_later(it.step, index));
                    }
                    openings.push(OpenForWrite { step: index, is_closed: false });
                }
                FileOp::Closes => {
                    for opening in openings {
                        opening.is_closed |= self.steps[opening.step].who == step.who;
                    }
                }
                FileOp::Reads(bytes)
                    if self.are_files_known && self.input_index(&file.name).is_none() =>
                {
                    if let Some(error) = self.check_read(index, &file.name, *bytes, openings) {
                        return Some(error);
                    }
                }
                _ => {}
            }
        }
        None
    }

    fn check_read(
        &self,
        step: usize,
        name: &str,
        bytes: u64,
        opens: &[OpenForWrite],
    ) -> Option<Diagnosis> {
        let read =
            |rest: &str| self.actor_error(step, &format!("read {name} ({bytes} bytes){rest}"));
        if let Some(change) = self.find_change_by_earlier_job(step) {
            return Some(self.blame(
                read(", a file of the earlier job"),
                change,
                rule::EARLIER_JOB,
            ));
        }
        let Some(first) = opens.first() else {
            return self
                .has_earlier_job()
                .then(|| read(", which this job had not written").rule(rule::EARLIER_JOB));
        };
        for opening in opens {
            let Step { who, what: Event::File(_, file), .. } = &self.steps[opening.step] else {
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
                || self.journal.next_write.get(who) == Some(&file.inode);
            if !opening.is_closed && *who != self.steps[step].who && is_incomplete {
                let has_ended = self.journal.end_of(*who).is_some_and(|(end, _)| end < step);
                let state = if has_ended { "had crashed" } else { "was still at work" };
                let error = read(&format!(" while it was incomplete; its writer {state}"));
                let named = self.journal.last(step, |it| it.who == *who && it.made() == Some(name));
                return Some(self.blame(error, named.unwrap_or(opening.step), rule::ATOMIC_FILES));
            }
            if *who != self.steps[first.step].who {
                let error =
                    read(&format!(", which has two writers:\n{}", self.describe_op(first.step)));
                return Some(self.blame(error, opening.step, rule::ONE_ATTEMPT).hint_only());
            }
        }
        None
    }

    /// Returns the earlier job's last change of the file that a step reads, unless this job has
    /// created the file again since then.
    fn find_change_by_earlier_job(&self, read: usize) -> Option<usize> {
        let inode = self.steps[read].file()?.1.inode;
        let last = self.journal.last(read, |step| {
            let Some((verb, file)) = step.file() else { return false };
            let is_old_change = step.who == Actor::EarlierJob && step.changed().is_some();
            file.inode == inode && (is_old_change || *verb == FileOp::Creates)
        })?;
        (self.steps[last].who == Actor::EarlierJob).then_some(last)
    }

    /// Returns whether the process that opened a file at step `opening` writes it after `after`.
    fn writes_later(&self, opening: usize, after: usize) -> bool {
        let inode = |step: &Step| Some((step.who, step.file()?.1.inode));
        let next = self.journal.next(after, |step| inode(step) == inode(&self.steps[opening]));
        matches!(next.and_then(|next| self.steps[next].file()), Some((FileOp::Writes, _)))
    }

    /// If a worker has panicked, names the last file that it read in its task, and the file's writer.
    pub(crate) fn describe_read_before_panic(&self) -> Option<String> {
        let panic = self.journal.panic()?;
        let who @ Actor::Worker(_) = self.steps[panic].who else { return None };
        let steps = self.steps_between_rpcs(who, panic);
        let is_read = |it: &&usize| matches!(self.steps[**it].file(), Some((FileOp::Reads(_), _)));
        let index = steps.iter().rfind(is_read);
        if let Some((name, at)) = self.journal.opened_folders.get(&who)
            && at > index.or(steps.first())?
        {
            return Some(format!("it last tried to read {name:?}, which names a folder"));
        }
        let index = *index?;
        let read = &self.steps[index];
        let (_, file) = read.file()?;
        // The writer may have used a temporary name.
        let write = self.journal.last(index, |step| {
            matches!(step.file(), Some((FileOp::Creates | FileOp::Writes, it)) if it.inode == file.inode)
        });
        let writer = match (self.journal.app_files.get(&file.name), write) {
            (Some(worker), _) => format!("the test's Map or Reduce function, in {worker}"),
            (None, Some(write)) => self.describe_op(write),
            _ if self.input_index(&file.name).is_some() => "the test, as an input".to_owned(),
            _ => "none that the test has seen in this job".to_owned(),
        };
        let read = format!("at {:.3}, {who}{} {}", read.at, read.in_line(), read.what);
        Some(format!("its last read: {read}\n  that file's writer: {writer}"))
    }

    /// Lists the files that these steps have read, and those that they have not found.
    pub(super) fn describe_reads(&self, steps: &[usize]) -> String {
        if !self.are_files_known {
            return "the tests cannot see here which files it read".to_owned();
        }
        let mut files = Vec::new();
        for step in steps {
            match self.steps[*step].file() {
                Some((FileOp::Reads(_), file)) => files.push(file.name.clone()),
                Some((FileOp::Misses, file)) => files.push(format!("{} (not found)", file.name)),
                _ => {}
            }
        }
        let list = printing::without_middle(&story::plain(&files.join(", ")), 80);
        format!(
            "the job has {}, and this worker tried to read {}{}{list}",
            counted(self.maps().count(), "map task"),
            counted(files.len(), "file"),
            if files.is_empty() { "" } else { ": " }
        )
    }

    /// Names a map task of which these steps have read several files. Only one is for a reduce task.
    pub(super) fn find_reads_of_one_map(&self, steps: &[usize]) -> Option<String> {
        let mut names = BTreeMap::<Task, BTreeSet<&str>>::new();
        for &step in steps {
            let Some((FileOp::Reads(_), file)) = self.steps[step].file() else { continue };
            let made = self.journal.last(step, |it| it.made() == Some(&file.name));
            if let Some(task) = made.and_then(|made| self.task_at(self.steps[made].who, made)) {
                names.entry(task).or_default().insert(&file.name);
            }
        }
        let (task, names) = names.iter().max_by_key(|(_, names)| names.len())?;
        (names.len() > 1).then(|| format!("{} wrote {} of them", self.name(*task), names.len()))
    }

    /// Explains why one of these steps did not find a file. A process may probe for a file on
    /// purpose, so a diagnosis that cites a rule takes precedence.
    pub(super) fn explain_not_found(&self, steps: &[usize]) -> Option<Diagnosis> {
        let is_mapping = steps.iter().any(|&step| matches!(self.steps[step].what, Event::Maps(..)));
        let mut unexplained = None;
        for &index in steps {
            let Some((FileOp::Misses, file)) = self.steps[index].file() else { continue };
            let missed = self.actor_error(index, &format!("did not find {}", file.name));
            let takes_away = |step: &Step| match step.file() {
                Some((FileOp::Removes, removed)) => removed.name == file.name,
                Some((FileOp::Renames(old), _)) => *old == file.name,
                _ => false,
            };
            if let Some(removal) = self.journal.last(index, takes_away) {
                let error = self.blame(missed, removal, rule::KEEP_FILES);
                let is_removed = matches!(self.steps[removal].file(), Some((FileOp::Removes, _)));
                let hint = self.dropped_file_hint(removal);
                return Some(match [self.steps[index].who, self.steps[removal].who] {
                    // The coordinator has handled two reports of one task.
                    [Actor::Coordinator, Actor::Coordinator] => {
                        error.rule(rule::ONE_ATTEMPT).hint_only()
                    }
                    [Actor::Coordinator, Actor::Worker(_)] => {
                        Diagnosis { rule: None, hint, ..error }
                    }
                    _ if is_removed => Diagnosis { hint, ..error },
                    // A rename may have taken a temporary name that two attempts share.
                    _ => error.hint_only(),
                });
            }
            if !is_mapping
                && self.steps[index].who != Actor::Coordinator
                && self.input_index(&file.name).is_none()
            {
                if let Some(map) = self.unfinished(self.maps(), index) {
                    return Some(self.blame_task(missed, map, rule::MAPS_FIRST).hint_only());
                }
                if let Some(later) = self.journal.next(index, |it| it.made() == Some(&file.name)) {
                    return Some(self.blame(missed, later, rule::MAPS_FIRST).hint_only());
                }
            }
            let similar = closest_by_prefix(self.steps.iter().filter_map(Step::made), &file.name);
            let similar = similar.map(|name| format!("; the most similar file is {name}"));
            let text = format!(
                "{}, which no process had made yet{}",
                missed.text,
                similar.unwrap_or_default()
            );
            unexplained = Some(Diagnosis::new(index, text));
        }
        unexplained
    }

    /// Finds a late attempt that has written into a finished file.
    pub(super) fn find_rewrite(&self) -> Option<Diagnosis> {
        let (step, name) = self.journal.detected_rewrite.as_ref()?;
        let who = self.steps[*step].who;
        let text = format!("{who} rewrote {name} in place, after another attempt had finished it");
        Some(match self.journal.last(*step, |it| it.who == who && it.changed() == Some(name)) {
            Some(write) => self.blame(Diagnosis::new(*step, text), write, rule::ATOMIC_FILES),
            None => Diagnosis::new(*step, text).rule(rule::ATOMIC_FILES),
        })
    }

    /// Finds a reduce attempt whose input files an earlier attempt removed.
    pub(super) fn find_removed_input(&self) -> Option<Diagnosis> {
        let Diagnosis { step: end, task, .. } = self.find_unreported_output()?;
        for (removal, step) in self.steps.iter().enumerate() {
            let Some((FileOp::Removes, removed)) = step.file() else { continue };
            let misses = |it: &Step| matches!(it.file(), Some((FileOp::Misses, file)) if file.name == removed.name);
            if let Some(miss) = self.journal.next(removal, misses).filter(|miss| *miss < end) {
                let action = format!("did not find {}", removed.name);
                return Some(self.blame(
                    self.actor_error(miss, &action).task(task?),
                    removal,
                    rule::KEEP_FILES,
                ));
            }
        }
        None
    }

    /// Finds a map task whose worker changes a file after its report, and before its next call.
    pub(super) fn find_early_report(&self) -> Option<Diagnosis> {
        for attempt in self.attempts.iter().rev().filter(|it| matches!(it.task, Task::Map(_))) {
            let Some(report) = attempt.report else { continue };
            let is_own = |step: &Step| {
                step.who == attempt.worker
                    && (step.file().is_some_and(|(verb, _)| *verb != FileOp::Closes)
                        || step.call().is_some())
            };
            // A reply may bring the next task, which begins with a read.
            let next = self.journal.next(report + 1, is_own);
            if let Some(next) = next
                && matches!(self.steps[next].file(), Some((FileOp::Renames(_) | FileOp::Writes, _)))
            {
                let action =
                    format!("reported {} before its files were ready", self.name(attempt.task));
                return Some(
                    self.blame(self.actor_error(report, &action), next, rule::MAPS_FIRST)
                        .hint_only(),
                );
            }
        }
        None
    }

    /// Explains a missing output file whose reduce task has keys.
    pub(super) fn find_lost_output(&self) -> Option<Diagnosis> {
        let mut outputs = self.journal.missing.clone();
        outputs.retain(|&number| !self.keys(Task::Reduce(number)).is_empty());
        self.missing_output(&outputs)
    }

    pub(super) fn missing_output(&self, outputs: &[usize]) -> Option<Diagnosis> {
        let (end, ended) = self.end_of_job()?;
        let has_keys = |number: &&usize| !self.keys(Task::Reduce(**number)).is_empty();
        let number = *outputs.iter().find(has_keys).or(outputs.first())?;
        let task = Task::Reduce(number);
        let name = format!("mr-out-{number}");
        let lacks =
            |rest: &str| self.error_at(end, &format!("{ended}, but {name} did not exist{rest}"));
        let touches = |it: &Step| it.changed() == Some(&name);
        if let Some(step) = self.journal.next(end, touches).or(self.journal.last(end, touches)) {
            return Some(self.blame(lacks("").task(task), step, rule::COMPLETE_AT_DONE));
        }
        let Some(attempt) = self.attempts_of(task).rfind(|attempt| attempt.report.is_some()) else {
            let rest = format!(";\nMap has emitted no key for {}", output_names(outputs));
            return Some(lacks(&rest).rule(rule::ALL_OUTPUTS));
        };
        let error = lacks(&format!(", although {} had computed it", attempt.worker)).task(task);
        match self
            .journal
            .last(attempt.report?, |it| it.who == attempt.worker && it.made().is_some())
        {
            Some(step) => {
                let text = format!("{}:", error.text);
                let error =
                    Diagnosis { text, blamed_step: Some(step), ..error.rule(rule::ALL_OUTPUTS) };
                Some(self.follow_file(error, step))
            }
            None => Some(error.rule(rule::ALL_OUTPUTS)),
        }
    }

    pub(super) fn changed_output(&self) -> Option<Diagnosis> {
        let (end, ended) = self.end_of_job()?;
        let changes = |step: &Step| step.changed().is_some_and(|name| name.starts_with("mr-out-"));
        let step = self.journal.next(end, changes)?;
        Some(Diagnosis {
            step,
            ..self.blame(self.error_at(end, &format!("{ended}, but")), step, rule::FINAL_OUTPUTS)
        })
    }

    pub(super) fn stray_file(&self, name: &str) -> Option<Diagnosis> {
        let step = self.journal.last(self.steps.len(), |step| step.made() == Some(name))?;
        Some(self.blame(
            Diagnosis::new(step, format!("{name} begins with mr-out, but is not mr-out-N")),
            step,
            rule::NO_STRAY_FILE,
        ))
    }
}
