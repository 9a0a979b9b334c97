//! Counts the runs that pass with a warning.
//!
//! A test of the course passes even if a server breaks a rule, because MIT's test would pass too.
//! So each tool that counts passed runs must also show these warnings.

use serde::{Deserialize, Serialize};

/// Runs that have passed with the same kind of warning, and the details of the first one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WarnedRuns {
    /// Whether the invariants have found a broken rule. All other warnings are the second kind.
    pub is_broken_rule: bool,
    /// The number of runs.
    pub runs: u64,
    /// The smallest seed, in hexadecimal.
    pub seed: String,
    /// The first line of that run's warning.
    pub text: String,
    /// The command that repeats that run.
    pub replay: String,
}

impl WarnedRuns {
    /// Adds these runs to a list with one item for each kind. The broken rules come first.
    pub fn add_to(&self, all: &mut Vec<WarnedRuns>) {
        let Some(known) = all.iter_mut().find(|it| it.is_broken_rule == self.is_broken_rule) else {
            return all.insert(if self.is_broken_rule { 0 } else { all.len() }, self.clone());
        };
        let runs = known.runs.saturating_add(self.runs);
        if self.sort_key() < known.sort_key() {
            known.clone_from(self);
        }
        known.runs = runs;
    }

    /// Sorts by seed, and then by test, so that the order in which runs end does not matter.
    fn sort_key(&self) -> (usize, &str, &str) {
        (self.seed.len(), &self.seed, &self.replay)
    }

    /// Returns the count in words, such as `3 runs passed with a broken rule`.
    pub fn describe_count(&self) -> String {
        let runs = if self.runs == 1 { "run" } else { "runs" };
        let kind = if self.is_broken_rule { "a broken rule" } else { "a warning" };
        format!("{} {runs} passed with {kind}", self.runs)
    }

    /// Returns the count, the first run's warning and its command, for a terminal of this width.
    /// `scope` follows the count, and says which runs these are.
    pub fn format(&self, scope: &str, columns: usize) -> String {
        let WarnedRuns { seed, text, replay, .. } = self;
        let lines = format!("warning: {}{scope}\n    seed {seed}: {text}", self.describe_count());
        let lines = printing::wrap(&printing::escaped_lines(&lines), columns);
        // A wrapped command could not be copied.
        format!("{lines}    {}\n", printing::escaped(replay))
    }
}
