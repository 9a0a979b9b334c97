//! The summary of a failure that the report and all tools quote.

use serde::{Deserialize, Serialize};

use crate::Finding;

/// What is wrong, and where.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Diagnosis {
    /// The first sentence of the report.
    pub sentence: String,
    /// The lines of the code under test, as in "raft/src/raft.rs:12 in `start`".
    pub places: Vec<String>,
    /// Of several failures, the user should read the one with the smallest key first.
    pub sort_key: Vec<u64>,
}

impl Diagnosis {
    /// Returns the diagnosis of a stored failure. The failure's `message` and `place` fill in what
    /// is unknown, for example after a crash, or in the results of an earlier release.
    pub fn of_stored(finding: Option<&Finding>, message: &str, place: Option<&String>) -> Self {
        let known = finding.and_then(|finding| finding.diagnosis.clone());
        // The place of a later check says nothing about a broken rule.
        let is_about_rule = known.is_some() && finding.is_some_and(|it| it.breach.is_some());
        let sentence = message.lines().next().unwrap_or_default().to_owned();
        let mut diagnosis = known.unwrap_or(Diagnosis { sentence, ..Diagnosis::default() });
        if diagnosis.places.is_empty() && !is_about_rule {
            diagnosis.places.extend(place.cloned());
        }
        diagnosis
    }

    /// Returns the sentence, followed by the places.
    pub fn headline(&self) -> String {
        if self.places.is_empty() {
            return self.sentence.clone();
        }
        format!("{} (at {})", self.sentence, self.places.join(", "))
    }
}
