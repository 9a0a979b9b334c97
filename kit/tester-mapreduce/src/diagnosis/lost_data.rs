//! Follows data that a worker has written, but that has not reached the outputs.

use super::Diagnosis;
use super::app_calls::quoted;
use crate::journal::{Event, FileOp, Step};
use crate::tasks::{Tasks, base_name};

pub(super) const DROPPED_FILE_HINT: &str =
    "dropping a `NamedTempFile` removes its file; call `persist` or `keep` first";

impl Tasks<'_> {
    /// Returns what happens to the file of a step: its renames, and the step that ends its contents.
    fn later_ops(&self, start: usize) -> Vec<usize> {
        let mut name = self.steps[start].file().map_or("", |(_, file)| &file.name);
        let mut ops = Vec::new();
        for (index, step) in self.steps.iter().enumerate().skip(start + 1) {
            match step.file() {
                Some((FileOp::Renames(old), file)) if old == name => {
                    name = &file.name;
                    ops.push(index);
                }
                Some((FileOp::Writes, _)) => {}
                _ if step.changed() == Some(name) => return [ops, vec![index]].concat(),
                _ => {}
            }
        }
        ops
    }

    /// Returns a hint if a process removes a file that it has made with the crate `tempfile`.
    pub(super) fn dropped_file_hint(&self, removal: usize) -> Option<String> {
        let step = &self.steps[removal];
        let Some((FileOp::Removes, file)) = step.file() else { return None };
        let made = self.journal.last(removal, |it| it.made() == Some(&file.name))?;
        let is_dropped =
            self.steps[made].who == step.who && base_name(&file.name).starts_with(".tmp");
        is_dropped.then(|| DROPPED_FILE_HINT.to_owned())
    }

    /// Adds a file operation to a diagnosis, and what then happened to the file.
    pub(super) fn follow_file(&self, mut error: Diagnosis, start: usize) -> Diagnosis {
        error.text += &format!("\n{}", self.describe_op(start));
        for op in self.later_ops(start) {
            error.text += &format!("\n{}", self.describe_op(op));
            if matches!(self.steps[op].file(), Some((FileOp::Creates, _))) {
                error.text += " again, which emptied it";
            }
            error.hint = error.hint.or(self.dropped_file_hint(op));
        }
        error
    }

    /// Follows a key that Reduce has got, but that the outputs lack.
    pub(super) fn find_lost_line(&self) -> Option<Diagnosis> {
        let lines = self.journal.lines.as_ref().filter(|_| self.are_values_known)?;
        let has_line = |key: &str| {
            lines.iter().any(|line| line.strip_prefix(key).is_some_and(|it| it.starts_with(' ')))
        };
        let key = self.map_output.keys().find(|key| !has_line(key))?;
        let attempt =
            self.attempts.iter().find(|it| it.report.is_some() && it.keys.contains(key))?;
        let reduces = |it: &Step| {
            it.who == attempt.worker && matches!(&it.what, Event::Reduces(own, _) if own == key)
        };
        let reduce = self.journal.next(attempt.start, reduces)?;
        let text = format!(
            "no output line begins with the key {} and a space:\n{}",
            quoted(key),
            self.actor_error(reduce, "called Reduce for it").text
        );
        let error = Diagnosis::new(self.end_of_job()?.0, text);
        // The journal has only some writes of an unbuffered file, so the last may precede Reduce.
        let mut writes = self.steps_between_rpcs(attempt.worker, reduce);
        writes.retain(|&it| matches!(self.steps[it].file(), Some((FileOp::Writes, _))));
        Some(match writes.iter().find(|&&it| it > reduce).or(writes.last()) {
            Some(&write) => self.follow_file(error, write),
            None => error,
        })
    }

    /// Finds a map task that has dropped all of its temporary files.
    pub(super) fn find_dropped_map_files(&self) -> Option<Diagnosis> {
        // A task can keep a file in an unseen way, such as a link. Then a later task may read it.
        let reads_own_file = |step: &Step| matches!(step.file(), Some((FileOp::Reads(_), file)) if self.input_index(&file.name).is_none());
        if self.has_reduced() || self.steps.iter().any(reads_own_file) {
            return None;
        }
        let attempt = self.attempts.iter().find(|it| it.report.is_some())?;
        let steps = self.steps_between_rpcs(attempt.worker, attempt.start);
        let made = Vec::from_iter(steps.into_iter().filter(|&it| self.steps[it].made().is_some()));
        let is_dropped = |&step: &usize| {
            self.later_ops(step).first().is_some_and(|&it| self.dropped_file_hint(it).is_some())
        };
        let first = *made.first().filter(|_| made.iter().all(is_dropped))?;
        let text = format!("{} has left no file:", self.name(attempt.task));
        Some(self.follow_file(Diagnosis::new(attempt.report?, text), first))
    }
}
