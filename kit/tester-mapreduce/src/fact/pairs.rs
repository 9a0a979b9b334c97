//! Facts about what Map and Reduce have got.

use super::{Fact, most_similar};
use crate::journal::What;
use crate::rule;
use crate::tasks::{Task, Tasks};

/// A key or a value keeps this many characters at each end.
const KEPT: usize = 30;

fn quoted(text: &str) -> String {
    printing::without_middle(&format!("{text:?}"), KEPT)
}

impl Tasks<'_> {
    /// Finds a call of Map that has not got the name or the text of an input.
    pub(super) fn wrong_map(&self) -> Option<Fact> {
        for (index, step) in self.steps.iter().enumerate() {
            let What::Maps(name, bytes) = &step.what else { continue };
            let wrong = match self.input(name).map(|input| &self.journal.inputs[input]) {
                None => format!("the name {}, which is not that of an input", quoted(name)),
                Some((own, _)) if own != name => format!("the name {name:?}, and not {own:?}"),
                Some((_, own)) if own != bytes => format!("{bytes} of the {own} bytes of {name}"),
                Some(_) => continue,
            };
            return Some(self.by(index, &format!("called Map with {wrong}")));
        }
        None
    }

    /// Finds a call of Reduce that has not got what Map has emitted.
    pub(super) fn wrong_reduce(&self) -> Option<Fact> {
        for (index, step) in self.steps.iter().enumerate().filter(|_| self.are_values_known) {
            let What::Reduces(key, values) = &step.what else { continue };
            let called =
                |rest| self.by(index, &format!("called Reduce for the key {}{rest}", quoted(key)));
            let Some(emitted) = self.emitted.get(&**key) else {
                let similar = quoted(most_similar(self.emitted.keys().copied(), key)?);
                return Some(
                    called(format!(",\nwhich Map has not emitted; it has emitted {similar}"))
                        .rule(rule::ANY_STRINGS)
                        .unproven(),
                );
            };
            if let Some(value) = values.iter().find(|value| !emitted.contains(&value.as_str())) {
                let similar = quoted(most_similar(emitted.iter().copied(), value)?);
                let rest = format!(
                    " with the value {},\nwhich Map has not emitted for it; it has emitted {similar}",
                    quoted(value)
                );
                return Some(called(rest).rule(rule::ANY_STRINGS).unproven());
            }
            if values.len() != emitted.len() {
                let rest =
                    format!(" with {} values, but Map has emitted {}", values.len(), emitted.len());
                return Some(self.why_values_differ(called(rest), key));
            }
        }
        None
    }

    fn why_values_differ(&self, fact: Fact, key: &str) -> Fact {
        let stretch = self.stretch(self.steps[fact.step].who, fact.step);
        let with = |more: String| Fact::new(fact.step, format!("{};\n{more}", fact.text));
        let task = Task::Reduce(self.partition(key));
        let mut calls = 0;
        for step in &stretch {
            let What::Reduces(other, _) = &self.steps[*step].what else { continue };
            if self.partition(other) != self.partition(key) {
                let tasks = format!("{} and {}", self.partition(key), self.partition(other));
                return with(format!(
                    "it also reduced {}, but `ihash` gives these keys the tasks {tasks}",
                    quoted(other)
                ))
                .rule(rule::PARTITION)
                .unproven();
            }
            calls += usize::from(other == key);
        }
        if calls > 1 {
            return with(format!("it called Reduce {calls} times for this key")).task(task);
        }
        let missed = self.missed_file(&stretch).filter(|fact| fact.rule.is_some());
        missed.unwrap_or_else(|| with(self.reads(&stretch)).task(task))
    }

    /// Finds a reduce task that has left out a key.
    pub(super) fn unreduced_key(&self) -> Option<Fact> {
        for attempt in &self.attempts {
            let Some(report) = attempt.report.filter(|_| self.are_values_known) else { continue };
            let keys = self.keys(attempt.task);
            let Some(place) = keys.iter().position(|key| !attempt.keys.contains(key)) else {
                continue;
            };
            let stretch = self.stretch(attempt.worker, attempt.first);
            let text = format!(
                "had finished {} without a call of Reduce for {},\nwhich is key {} of its {} in sorted order; {}",
                self.name(attempt.task),
                quoted(keys[place]),
                place + 1,
                keys.len(),
                self.reads(&stretch)
            );
            let missed = self.missed_file(&stretch).filter(|fact| fact.rule.is_some());
            return missed.or(Some(self.by(report, &text).task(attempt.task)));
        }
        None
    }
}
