//! Stored test results. A batch summarizes the runs of one test by one command. `cargo test` and
//! dstest write batches, and `lab status` aggregates them.

#![expect(clippy::disallowed_types, reason = "files have real times")]

mod store;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::SystemTime;

use serde::{Deserialize, Serialize};

use crate::code::Code;
use crate::warning::WarnedRuns;
use crate::{Diagnosis, FailureKind, Finding, legacy};
pub use store::{load, save};

/// dstest's file in Cargo's target folder: a list of batches.
pub const OF_DSTEST: &str = "dstest.json";

/// The tester's folder in Cargo's build folder. Each line of its files is a batch.
pub const OF_TESTER: &str = "lab-runs";

/// The sibling folder in which the tester stores failed seeds.
pub const OF_SEEDS: &str = "lab-seeds";

/// The minimum number of seeds that must pass before a failure counts as fixed.
pub const MANY_SEEDS: u64 = 100;

/// The number of seeds that confirms the fix of any failure, however rare.
const MAX_SEEDS: u64 = 10 * MANY_SEEDS;

/// The number of code versions whose failures are kept for each test. Bounds the store's size.
const MAX_CODE_VERSIONS: usize = 32;

/// A summary of the runs of one test by one command.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Batch {
    /// When the command began. Earlier versions kept the end instead.
    #[serde(alias = "ended")]
    pub began: SystemTime,
    /// Workspaces can share a target folder. Files of earlier versions name no workspace.
    pub workspace: Option<PathBuf>,
    /// The hashes of the tested sources. Absent in legacy files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<Code>,
    /// The package of the test.
    pub package: String,
    /// The path of the test in its binary.
    pub test: String,
    /// Finished runs.
    pub runs: u64,
    /// Failed runs.
    pub failed: u64,
    /// Checks without a result.
    #[serde(default)]
    pub unknown: u64,
    /// The runs that have passed with a warning.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<WarnedRuns>,
    /// Lab seconds per run.
    pub virtual_s: Mean,
    /// Requests per run.
    pub rpcs: Mean,
    /// The first failed run, if there is one.
    pub failures: Vec<Failure>,
    /// Whether this batch counts as [`MANY_SEEDS`] passes, although it may have fewer runs. If
    /// several tests failed in every run of the same code, `lab next` divides the seeds among them.
    /// For example, each of four such tests must pass only about a quarter of them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_passed_share: bool,
}

/// The average of a per-run metric.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Mean {
    /// The arithmetic mean.
    pub mean: f64,
}

/// A failed run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Failure {
    /// The seed, in hexadecimal.
    pub seed: String,
    /// The message.
    pub message: String,
    /// The file, line and column of the failure.
    pub place: Option<String>,
    /// The command that repeats the run.
    pub replay: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    finding: Option<Finding>,
}

impl Batch {
    /// Creates a batch without runs.
    pub fn new(began: SystemTime, package: &str, test: &str) -> Self {
        Batch {
            began,
            workspace: None,
            code: None,
            package: package.to_owned(),
            test: test.to_owned(),
            runs: 0,
            failed: 0,
            unknown: 0,
            warnings: Vec::new(),
            virtual_s: Mean::default(),
            rpcs: Mean::default(),
            failures: Vec::new(),
            has_passed_share: false,
        }
    }

    /// Returns how many seeds must pass before the failure of this batch counts as fixed, or 0. An
    /// edit moves the schedule, so the failed seed alone proves nothing. A bug that is still there
    /// would fail about three of these seeds, unless it is very rare.
    pub fn seeds_for_fix(&self) -> u64 {
        match self.failures.first().map(|failure| failure.finding().kind) {
            None | Some(FailureKind::Todo | FailureKind::NotRun) => 0,
            Some(_) => {
                let seeds = self.runs.saturating_mul(3) / self.failed.max(1);
                seeds.clamp(MANY_SEEDS, MAX_SEEDS)
            }
        }
    }

    /// Returns whether this batch passed at least `seeds` seeds on different code than `earlier`.
    fn outruns(&self, earlier: &Batch, seeds: u64) -> bool {
        self.failed == 0 && self.credited_runs() >= seeds && self.code_differs(earlier)
    }

    /// Returns whether this batch makes an earlier batch of the same test unnecessary.
    ///
    /// A batch with a failure stays until different code passes enough seeds, or has a failure that
    /// needs at least as many. A batch without one stays until different code passes as many seeds.
    /// For example, 100 passes in dstest's file may be the only proof that a failure in the file of
    /// `cargo test` is fixed, so one later pass must not replace them.
    pub fn replaces(&self, earlier: &Batch) -> bool {
        if earlier.failed == 0 {
            return self.outruns(earlier, earlier.credited_runs());
        }
        let seeds = earlier.seeds_for_fix();
        self.outruns(earlier, seeds) || self.code_differs(earlier) && self.seeds_for_fix() >= seeds
    }

    /// Returns for each of `stored` whether this batch [`replaces`](Self::replaces) it, but keeps
    /// the batches of code whose failure is not fixed yet. `stored` are all earlier batches of the
    /// test, the oldest first.
    ///
    /// For example, some code passes 99 seeds in one batch and fails one seed in the next. Only
    /// both batches together show that the failure is rare, and that its fix needs many seeds.
    fn replaces_given_history(&self, stored: &[&Batch]) -> Vec<bool> {
        let mut by_code: BTreeMap<_, CodeSummary> = BTreeMap::new();
        for batch in stored {
            let code = by_code.entry(&batch.code).or_default();
            if batch.code.is_none() {
                continue;
            }
            if self.replaces(batch) {
                code.replaced_runs = code.replaced_runs.saturating_add(batch.runs);
            }
            let seeds = batch.seeds_for_fix();
            code.has_passed |= batch.failed < batch.runs;
            code.has_failed |= seeds > 0;
            code.is_unfixed |= seeds > 0 && !self.outruns(batch, seeds);
        }
        let is_intermittent = (1..self.runs).contains(&self.failed);
        let mut versions = Vec::from_iter(stored.iter().rev().map(|it| &it.code));
        versions.dedup();
        versions.truncate(MAX_CODE_VERSIONS);
        let mut replaced = Vec::new();
        for earlier in stored {
            let code = &by_code[&earlier.code];
            let is_recent = versions.contains(&&earlier.code);
            // All runs of some code decide how rare its failure is, and the other store may have
            // more of them. So 100 passes do not replace one failure here, if 561 runs have passed
            // there.
            let runs = code.replaced_runs.max(earlier.runs);
            let shows_rate = code.has_failed || runs.saturating_mul(3) > self.runs.max(MANY_SEEDS);
            let is_evidence = is_recent || code.has_passed && !is_intermittent;
            let is_needed =
                is_recent && shows_rate && self.runs < MAX_SEEDS || code.is_unfixed && is_evidence;
            replaced.push(self.replaces(earlier) && !is_needed);
        }
        replaced
    }

    fn credited_runs(&self) -> u64 {
        if self.has_passed_share { self.runs.max(MANY_SEEDS) } else { self.runs }
    }

    fn code_differs(&self, earlier: &Batch) -> bool {
        self.code != earlier.code || self.code.is_none()
    }

    /// Returns the line for the tester's folder, or `None` if JSON cannot hold the workspace's path.
    pub fn line(&self) -> Option<String> {
        serde_json::to_string(self).ok().map(|json| json + "\n")
    }

    /// Parses one of the tester's files. Skips corrupt lines, which a killed test may leave.
    pub fn of_lines(text: &[u8]) -> impl Iterator<Item = Batch> {
        text.split(|&byte| byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok())
    }
}

/// What the stored batches of one version of the code show, compared with a new batch.
#[derive(Default)]
struct CodeSummary {
    replaced_runs: u64,
    has_passed: bool,
    has_failed: bool,
    is_unfixed: bool,
}

/// The batches of a test that can prove the fix of an earlier failure. The largest passed batches
/// of two versions of the code suffice, because one of these differs from the code that failed.
#[derive(Debug, Default)]
pub struct LaterPasses<'a>(Vec<&'a Batch>);

impl<'a> LaterPasses<'a> {
    /// Adds a batch. Add the latest first.
    pub fn add(&mut self, batch: &'a Batch) {
        if batch.failed == 0 {
            self.0.push(batch);
            self.0.sort_by_key(|it| Reverse(it.credited_runs()));
            self.0.dedup_by_key(|it| &it.code);
            self.0.truncate(2);
        }
    }

    /// Returns whether a batch passed at least `seeds` seeds on different code than `earlier`.
    pub fn outrun(&self, earlier: &Batch, seeds: u64) -> bool {
        self.0.iter().any(|later| later.outruns(earlier, seeds))
    }
}

impl Failure {
    /// Describes a failed run by the first line of its message.
    pub fn new(
        seed: u64,
        message: &str,
        place: Option<String>,
        replay: String,
        finding: Finding,
    ) -> Self {
        let message = message.lines().next().unwrap_or_default().to_owned();
        Failure { seed: format!("{seed:#x}"), message, place, replay, finding: Some(finding) }
    }

    /// Returns the failure's kind and evidence.
    pub fn finding(&self) -> Finding {
        self.finding.clone().unwrap_or_else(|| legacy::finding(&self.message))
    }

    /// Returns the first sentence of the report, and the source location.
    pub fn headline(&self) -> String {
        Diagnosis::of_stored(self.finding.as_ref(), &self.message, self.place.as_ref()).headline()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_line_keeps_its_bytes_and_half_a_line_is_left_out() {
        let sample = include_str!("batch.jsonl");
        let text = format!("{sample}{}", &sample[..90]);
        let lines = Vec::from_iter(Batch::of_lines(text.as_bytes()).filter_map(|it| it.line()));
        assert_eq!(lines, [sample]);
    }
}
