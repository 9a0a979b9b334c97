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
    /// Whether another test got the report. This run then had no replay, so less is known about it.
    pub is_duplicate: bool,
    /// Lets a small run come before a long one with a smaller key.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scope: Option<Scope>,
}

/// How much of a lab a failed run involves.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scope {
    /// Whether the run has played a scenario or a small case.
    pub is_small: bool,
    /// The letter of the last part that the test needs.
    pub part: char,
    /// Whether something wrong has happened. Otherwise something has not happened.
    pub is_about_safety: bool,
}

impl Scope {
    /// Returns whether `small` is a small run that the user should read before the `long` one.
    pub fn precedes(small: Option<Scope>, long: Option<Scope>) -> bool {
        let (Some(small), Some(long)) = (small, long) else { return false };
        small.is_small
            && !long.is_small
            && small.part <= long.part
            && (small.is_about_safety || !long.is_about_safety)
    }

    /// Finds the first of some sorted failures that precedes their first, and moves it there.
    pub fn put_small_first<T>(failures: &mut [T], scope: impl Fn(&T) -> Option<Scope>) {
        let first = failures.first().and_then(&scope);
        if let Some(small) = failures.iter().position(|it| Scope::precedes(scope(it), first)) {
            failures[..=small].rotate_right(1);
        }
    }
}

impl Diagnosis {
    /// Returns the diagnosis of a stored failure. The failure's `message` and `place` replace a
    /// missing one, for example after a crash, or in the results of an earlier release.
    pub fn of_stored(finding: Option<&Finding>, message: &str, place: Option<&String>) -> Self {
        finding.and_then(|finding| finding.diagnosis.clone()).unwrap_or_else(|| Diagnosis {
            sentence: message.lines().next().unwrap_or_default().to_owned(),
            places: Vec::from_iter(place.cloned()),
            ..Diagnosis::default()
        })
    }

    /// Returns the sentence, followed by the places.
    pub fn headline(&self) -> String {
        if self.places.is_empty() {
            return self.sentence.clone();
        }
        format!("{} (at {})", self.sentence, self.places.join(", "))
    }
}
