//! Records failed runs, and groups those of the same kind.

use std::collections::BTreeMap;
use std::path::PathBuf;

use record::{Diagnosis, FailureKind, Finding};
use serde::{Deserialize, Serialize};

use super::{Results, Tally};
use crate::runner::{Failure, Run};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FailureRecord {
    /// The seed. It is written as text, because many JSON readers do not keep all 64 bits
    /// of a number.
    #[serde(with = "hexadecimal")]
    pub seed: u64,
    /// The panic's message.
    pub message: String,
    /// The panic's file, line and column.
    pub place: Option<String>,
    /// The kind of the failure, and its evidence. Legacy files lack this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finding: Option<Finding>,
    /// The hash of its trace, if the tester reported it.
    pub(crate) hash: Option<String>,
    /// The path of its log, if dstest kept the log.
    pub log: Option<PathBuf>,
    /// The path of its bundle, if it has one.
    #[serde(default)]
    pub bundle: Option<PathBuf>,
    /// The command that repeats the run.
    pub replay: String,
    /// The command that searches for a shorter run, if there is one. Earlier versions lack this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explain: Option<String>,
    /// The kind of a failure that was not replayed. Its own finding may lack a part of that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub counted_as: Option<FailureSignature>,
}

/// Identifies a kind of failure by its normalized diagnosis and its source lines. In the sentence,
/// `#` replaces each number, because indexes, terms and server ids differ from run to run. `None`
/// replaces `Some(#)`, because one run may print `None` where another run prints `Some(7)`. Votes
/// differ in the same way. A panic has only its source line, because its message may have any
/// values.
pub type FailureSignature = (String, Vec<String>);

impl FailureRecord {
    /// Creates the details of a failed run, without log and bundle.
    pub fn new(run: Run, replay: String) -> Self {
        let Failure { message, place, finding } = run.failure.expect("the run failed");
        let hash = run.metrics.map(|metrics| metrics.hash);
        FailureRecord {
            seed: run.seed,
            message,
            place,
            finding: Some(finding),
            hash,
            log: None,
            bundle: None,
            replay,
            explain: None,
            counted_as: None,
        }
    }

    pub fn signature(&self) -> FailureSignature {
        let (sentence, places) = self.counted_as.clone().unwrap_or_else(|| self.whole_signature());
        let is_panic = self.finding.as_ref().is_some_and(|it| {
            it.breach.is_none() && matches!(it.kind, FailureKind::Panic | FailureKind::Assertion)
        });
        match places.first() {
            Some(line) if is_panic => (String::new(), vec![line.clone()]),
            _ => (sentence, places),
        }
    }

    fn whole_signature(&self) -> FailureSignature {
        let mut message = String::new();
        let mut diagnosis = self.diagnosis();
        if let Some(finding) = self.finding.as_ref().filter(|it| it.breach.is_none()) {
            // The sentence about a stuck client quotes its operation, which differs in each run.
            if finding.kind == FailureKind::TimeLimit {
                diagnosis.sentence = self.message.lines().next().unwrap_or_default().into();
            }
            // Two checks can have the same sentence, such as that of `assert_eq!`.
            if diagnosis.places.is_empty() {
                diagnosis.places.extend(self.place.clone());
            }
        }
        for letter in diagnosis.sentence.chars() {
            if !letter.is_ascii_digit() {
                message.push(letter);
            } else if !message.ends_with('#') {
                message.push('#');
            }
        }
        let message = message.replace("Some(#)", "None").replace("vote=S#", "vote=none");
        (message, diagnosis.places)
    }

    /// Returns the first sentence of the report, followed by the source location.
    pub fn headline(&self) -> String {
        self.diagnosis().headline()
    }

    fn diagnosis(&self) -> Diagnosis {
        Diagnosis::of_stored(self.finding.as_ref(), &self.message, self.place.as_ref())
    }
}

/// Failures of one kind.
#[derive(Debug)]
pub struct FailureGroup<'a> {
    pub count: u64,
    /// The replayed failure with the smallest seed, and its test.
    pub first: (&'a Tally, &'a FailureRecord),
    /// Number of failures in each test.
    pub tests: BTreeMap<String, u64>,
    pub log_count: u64,
    /// Among the failures with a bundle, the failure with the smallest seed.
    pub with_bundle: Option<&'a FailureRecord>,
}

impl Results {
    /// Returns all failures grouped by kind, the most frequent first.
    pub fn failure_groups(&self) -> Vec<FailureGroup<'_>> {
        let mut groups: BTreeMap<FailureSignature, FailureGroup> = BTreeMap::new();
        for tally in &self.tests {
            for failed in &tally.failures {
                let new = || FailureGroup::new(tally, failed);
                groups.entry(failed.signature()).or_insert_with(new).add(
                    tally,
                    self.display_name(tally),
                    failed,
                );
            }
        }
        let mut groups: Vec<FailureGroup> = groups.into_values().collect();
        groups.sort_by_key(|group| std::cmp::Reverse(group.count));
        groups
    }
}

impl<'a> FailureGroup<'a> {
    /// Creates the group of a failure, without counting it.
    fn new(tally: &'a Tally, failed: &'a FailureRecord) -> Self {
        let tests = BTreeMap::new();
        FailureGroup { count: 0, first: (tally, failed), tests, log_count: 0, with_bundle: None }
    }

    fn add(&mut self, tally: &'a Tally, label: String, failed: &'a FailureRecord) {
        self.count += 1;
        self.log_count += u64::from(failed.log.is_some());
        *self.tests.entry(label).or_default() += 1;
        let order = |it: &FailureRecord| (it.counted_as.is_some(), it.seed);
        if order(failed) < order(self.first.1) {
            self.first = (tally, failed);
        }
        let with_bundle = failed.bundle.as_ref().map(|_| failed);
        self.with_bundle =
            self.with_bundle.into_iter().chain(with_bundle).min_by_key(|failed| failed.seed);
    }
}

/// Reads and writes a seed as text, such as `0x2a`.
mod hexadecimal {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(seed: &u64, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{seed:#x}"))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
        let text = String::deserialize(from)?;
        let digits =
            text.strip_prefix("0x").ok_or_else(|| Error::custom("a seed begins with 0x"))?;
        u64::from_str_radix(digits, 16).map_err(Error::custom)
    }
}
