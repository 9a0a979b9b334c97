//! Lets a test repeat its run with one seed, once for each of its cases.

use super::sweep::Trial;
use crate::run::locks::Shared;

/// Selects the case of this run, and tells the driver which cases remain.
#[derive(Default)]
pub struct Cases {
    /// This run's inputs and results, also for systematic fault injection.
    pub trial: Shared<Trial>,
}

impl Cases {
    /// Returns a random one of `values`. If the run passes, the tester repeats it with the same
    /// seed for each other value. With several calls, it tries all combinations, so every run must
    /// make the same calls.
    ///
    /// In real time, and with `LAB_EDITS`, there is only one run. Systematic fault injection adds
    /// its faults only to the first run.
    pub fn each_of<T: Copy>(&self, values: &[T]) -> T {
        let count = values.len();
        let first = labrt::rng().below(count as u64) as usize;
        values[(first + self.select_case(count)) % count]
    }

    /// Returns which of `count` cases this run plays. It is 0 in the first run of a seed.
    pub fn select_case(&self, count: usize) -> usize {
        self.trial.with(|trial| {
            // Each call uses one digit of the case's number, in base `count`.
            let digit = trial.case / trial.case_count() % count;
            trial.choice_counts.push(count);
            digit
        })
    }

    /// Leaves out a later one of the cases, because this run has
    /// shown that it does not apply to the code under test.
    pub fn omit_case(&self, index: usize) {
        self.trial.with(|trial| trial.omitted_cases.push(index));
    }

    /// Leaves out all cases after this one.
    pub fn omit_later_cases(&self) {
        self.trial.with(|trial| trial.omitted_cases.extend(trial.case + 1..trial.case_count()));
    }

    /// Records that the code under test could not follow a step of this
    /// case. The first reason of a run counts, and follows the word
    /// "because" in a warning.
    pub fn cut_case_short(&self, reason: &'static str) {
        self.trial.with(|trial| _ = trial.cut_short_by.get_or_insert(reason));
    }
}
