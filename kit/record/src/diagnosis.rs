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
    /// Whether `lab search` is likely to find a small run that fails too.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub suggests_search: bool,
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
    /// Returns whether `small` is a small run that the user should read before the `other` one. Of
    /// two small runs, that of the earlier part comes first.
    pub fn precedes(small: Option<Scope>, other: Option<Scope>) -> bool {
        let (Some(small), Some(other)) = (small, other) else { return false };
        small.is_small
            && (small.part < other.part || small.part == other.part && !other.is_small)
            && (small.is_about_safety || !other.is_about_safety)
    }

    /// Moves a small run to the front of some sorted failures, if it precedes all that it passes.
    pub fn put_small_first<T>(failures: &mut [T], scope: impl Fn(&T) -> Option<Scope>) {
        let scopes = Vec::from_iter(failures.iter().map(scope));
        let passes = |at: &usize| scopes[..*at].iter().all(|it| Scope::precedes(scopes[*at], *it));
        if let Some(small) = (1..scopes.len()).rfind(passes) {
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

#[cfg(test)]
mod tests {
    use super::*;

    /// A word has a size, a part, and `!` for safety, as in `sA!` and `lB`.
    fn order(failures: &str) -> String {
        let mut words = Vec::from_iter(failures.split(' '));
        Scope::put_small_first(&mut words, |word| {
            let part = word.chars().nth(1)?;
            let is_small = word.starts_with('s');
            Some(Scope { is_small, part, is_about_safety: word.ends_with('!') })
        });
        words.join(" ")
    }

    #[test]
    fn a_small_run_comes_first_unless_it_needs_a_later_part_or_hides_a_safety_bug() {
        for (sorted, expected) in [
            ("lB lC sB", "sB lB lC"),
            ("lC! sB! sA! sA", "sA! lC! sB! sA"),
            ("lC lA sB", "lC lA sB"),
            ("lB! sA", "lB! sA"),
            ("? sA", "? sA"),
        ] {
            assert_eq!(order(sorted), expected);
        }
    }
}
