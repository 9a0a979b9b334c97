//! Accumulates the results of a batch of test runs, and merges those of several machines.
//!
//! These types also define the format of the file that `--json` writes.
//! `docs/formats.md` describes the format.

mod failures;
mod tally;
#[cfg(test)]
mod tests;
mod validation;

use anyhow::{Result, bail};
use record::warning::WarnedRuns;
use serde::{Deserialize, Serialize};

use super::Clock;
use super::workspace::Test;
pub use failures::{FailureGroup, FailureRecord, FailureSignature};
pub use tally::{ProcessTimes, Tally, describe_undecided};

const FORMAT_VERSION: u32 = 1;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Results {
    /// The version of the file format.
    format: u32,
    pub clock: Clock,
    /// The seconds that the batch took. For merged batches this is the longest time.
    pub wall_s: f64,
    /// Whether the batch ended before it had made all runs.
    pub interrupted: bool,
    pub tests: Vec<Tally>,
}

impl Results {
    /// Creates results without any run.
    pub fn new(clock: Clock, tests: &[Test]) -> Self {
        let tests = tests.iter().map(Tally::new).collect();
        Results { format: FORMAT_VERSION, clock, wall_s: 0.0, interrupted: false, tests }
    }

    /// Returns the shortest unambiguous name of a test.
    pub fn display_name(&self, tally: &Tally) -> String {
        let all = self.tests.iter().map(|tally| (&*tally.package, &*tally.test));
        super::names::display_name((&tally.package, &tally.test), all)
    }

    pub fn runs(&self) -> u64 {
        total(&self.tests, |tally| tally.runs)
    }

    pub fn failed(&self) -> u64 {
        total(&self.tests, |tally| tally.failed)
    }

    /// Returns the runs of all tests that have passed with a warning.
    pub fn warnings(&self) -> Vec<WarnedRuns> {
        let mut all = Vec::new();
        for warned in self.tests.iter().flat_map(|tally| &tally.warnings) {
            warned.add_to(&mut all);
        }
        all
    }

    /// Adds the results of another batch. Returns the number of runs that both have.
    pub fn merge(&mut self, other: Results) -> Result<u64> {
        if other.clock != self.clock {
            bail!("cannot merge a batch in virtual time with a batch in real time");
        }
        self.wall_s = self.wall_s.max(other.wall_s);
        self.interrupted |= other.interrupted;
        let (mut unmatched, mut duplicates) = (Vec::from_iter(0..self.tests.len()), 0);
        for theirs in other.tests {
            let name = |tally: &Tally| (tally.package.clone(), tally.test.clone());
            match unmatched.iter().position(|&at| name(&self.tests[at]) == name(&theirs)) {
                Some(at) => {
                    duplicates += self.tests[unmatched.remove(at)].merge(theirs, self.clock)?;
                }
                None => self.tests.push(theirs),
            }
        }
        self.validate().map(|()| duplicates)
    }

    /// Parses the text of a file that `--json` wrote.
    pub fn parse(text: &str) -> Result<Self> {
        let results: Results = serde_json::from_str(text)?;
        if results.format != FORMAT_VERSION {
            bail!("the file has format {}, not {FORMAT_VERSION}", results.format);
        }
        results.validate()?;
        Ok(results)
    }

    /// Returns the text of the JSON file: the results, and for each test the figures that
    /// are computed from them.
    pub fn to_json(&self) -> String {
        let mut value = serde_json::to_value(self).expect("text and numbers become JSON");
        let tests = value["tests"].as_array_mut().expect("`tests` is a list");
        for (entry, tally) in tests.iter_mut().zip(&self.tests) {
            let (low, high) = tally.confidence_interval();
            entry["failure_rate"] = tally.failure_rate().into();
            entry["failure_rate_95"] = vec![low, high].into();
            entry["go_s"] = tally.go_seconds().into();
        }
        let mut text = serde_json::to_string_pretty(&value).expect("a value becomes JSON");
        text.push('\n');
        text
    }
}

/// Returns the sum over tests.
fn total(tests: &[Tally], count: impl Fn(&Tally) -> u64) -> u64 {
    tests.iter().map(count).fold(0, u64::saturating_add)
}
