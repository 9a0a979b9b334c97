//! Diagnoses calls of Map and Reduce with wrong arguments, and keys that were never reduced.

use std::collections::BTreeSet;

use super::{Diagnosis, closest_by_prefix};
use crate::journal::Event;
use crate::outputs::{counted, ranges};
use crate::rule;
use crate::tasks::{Task, Tasks};

/// How many characters to keep at each end of a quoted key or value.
const QUOTED_END_CHARS: usize = 30;

const FOREIGN_FILES_HINT: &str = "the task may have read the files of other reduce tasks";

pub(super) fn quoted(text: &str) -> String {
    printing::with_hashed_middle(&format!("{text:?}"), QUOTED_END_CHARS)
}

impl Tasks<'_> {
    /// Finds a call of Map whose file name or content length matches no input.
    pub(super) fn find_bad_map_call(&self) -> Option<Diagnosis> {
        for (index, step) in self.steps.iter().enumerate() {
            let Event::Maps(name, bytes) = &step.what else { continue };
            let wrong = match self.input_index(name).map(|input| &self.journal.inputs[input]) {
                None => format!("the name {}, which is not that of an input", quoted(name)),
                Some((own, _)) if own != name => format!("the name {name:?}, and not {own:?}"),
                Some((_, own)) if own != bytes => format!("{bytes} of the {own} bytes of {name}"),
                Some(_) => continue,
            };
            return Some(self.actor_error(index, &format!("called Map with {wrong}")));
        }
        None
    }

    /// Finds a call of Reduce whose key or values differ from what Map emitted.
    pub(super) fn find_bad_reduce_call(&self) -> Option<Diagnosis> {
        // Unless the journal has the files, unknown pairs are the only sign of an earlier job's.
        let may_be_old = !self.are_files_known && self.has_earlier_job();
        let suspect = if may_be_old { rule::EARLIER_JOB } else { rule::ANY_STRINGS };
        for (index, step) in self.steps.iter().enumerate().filter(|_| self.are_values_known) {
            let Event::Reduces(key, values) = &step.what else { continue };
            let called = |rest| {
                self.actor_error(index, &format!("called Reduce for the key {}{rest}", quoted(key)))
            };
            let Some(emitted) = self.map_output.get(&**key) else {
                let similar = quoted(closest_by_prefix(self.map_output.keys().copied(), key)?);
                return Some(
                    called(format!(", which Map has not emitted\nMap has emitted {similar}"))
                        .rule(suspect)
                        .hint_only(),
                );
            };
            if let Some(value) = values.iter().find(|value| !emitted.contains(&value.as_str())) {
                let similar = quoted(closest_by_prefix(emitted.iter().copied(), value)?);
                let rest = format!(
                    " with the value {}, which Map has not emitted for it\nMap has emitted {similar}",
                    quoted(value)
                );
                return Some(called(rest).rule(suspect).hint_only());
            }
            if values.len() != emitted.len() {
                let count = counted(values.len(), "value");
                let rest = format!(" with {count}, but Map has emitted {}", emitted.len());
                return Some(self.explain_value_count(called(rest), key));
            }
        }
        None
    }

    fn explain_value_count(&self, error: Diagnosis, key: &str) -> Diagnosis {
        let steps = self.steps_between_rpcs(self.steps[error.step].who, error.step);
        let with = |more: String| Diagnosis::new(error.step, format!("{}\n{more}", error.text));
        let task = Task::Reduce(self.partition(key));
        let mut calls = 0;
        let mut partitions = BTreeSet::new();
        for step in &steps {
            let Event::Reduces(other, _) = &self.steps[*step].what else { continue };
            partitions.insert(self.partition(other));
            calls += usize::from(other == key);
        }
        if partitions.len() > 1 {
            let error = with(format!(
                "in one task, it reduced keys that `ihash` gives to the tasks {}\n{}",
                ranges(&Vec::from_iter(partitions)),
                self.describe_reads(&steps)
            ));
            return match self.find_reads_of_one_map(&steps) {
                Some(text) => Diagnosis {
                    text: format!("{}; {text}", error.text),
                    hint: Some(FOREIGN_FILES_HINT.to_owned()),
                    ..error
                },
                None if self.are_files_known => error.rule(rule::PARTITION).hint_only(),
                None => {
                    let hint = format!("{FOREIGN_FILES_HINT}, or {}", rule::PARTITION.hint());
                    Diagnosis { hint: Some(hint), ..error.rule(rule::PARTITION) }
                }
            };
        }
        if calls > 1 {
            return with(format!("it called Reduce {calls} times for this key")).task(task);
        }
        let missed = self.explain_not_found(&steps).filter(|error| error.rule.is_some());
        missed.unwrap_or_else(|| with(self.describe_reads(&steps)).task(task))
    }

    pub(super) fn find_unreduced_key(&self) -> Option<Diagnosis> {
        for attempt in &self.attempts {
            let Some(report) = attempt.report.filter(|_| self.are_values_known) else { continue };
            let keys = self.keys(attempt.task);
            let Some(index) = keys.iter().position(|key| !attempt.keys.contains(key)) else {
                continue;
            };
            let steps = self.steps_between_rpcs(attempt.worker, attempt.start);
            let text = format!(
                "had finished {} without a call of Reduce for {}, which is key {} of its {} in sorted order\n{}",
                self.name(attempt.task),
                quoted(keys[index]),
                index + 1,
                keys.len(),
                self.describe_reads(&steps)
            );
            let missed = self.explain_not_found(&steps).filter(|error| error.rule.is_some());
            return missed.or(Some(self.actor_error(report, &text).task(attempt.task)));
        }
        None
    }
}
