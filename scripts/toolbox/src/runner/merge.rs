//! Merges the results of a test, and detects overlaps so that `dstest merge` counts no run twice.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};

use super::Clock;
use super::results::{ProcessTimes, Tally};

impl Tally {
    /// Adds the runs of another batch, and returns the number of duplicates. If one side contains
    /// all runs of the other, that side is the result.
    ///
    /// A partial overlap is an error, because runs cannot be subtracted from a mean. So is a seed
    /// that fails only on the smaller side: it ran with different code, and its failure must not
    /// vanish.
    pub(super) fn merge(&mut self, mut other: Tally, clock: Clock) -> Result<u64> {
        if other.runs > self.runs {
            std::mem::swap(self, &mut other);
        }
        let shared_batches = self.batch_ids().overlap(&other.batch_ids());
        let shared_failures = self.failed_seeds().overlap(&other.failed_seeds());
        // In real time, a seed gives a different run each time.
        let shared_seeds = match clock {
            Clock::Virtual => self.seeds.overlap(&other.seeds).max(shared_failures),
            Clock::Real => 0,
        };
        if other.runs == 0 || shared_batches + shared_seeds == 0 {
            self.add(other);
            return Ok(0);
        }
        let test = &other.test;
        if shared_batches < other.batch_ids().count() && shared_seeds < other.runs.into() {
            bail!("an earlier file has some of its runs of {test:?}: leave one file out");
        }
        if shared_failures < other.failed_seeds().count() {
            bail!("an earlier file has other results for the same seeds of {test:?}");
        }
        Ok(other.runs)
    }

    /// Returns an id for each batch: a hash of its process times, which legacy files have too.
    pub(super) fn batch_ids(&self) -> RangeSet {
        let ProcessTimes { real_s, user_s, system_s } = self.processes;
        let mix = |id: u64, seconds: f64| id.rotate_left(21) ^ (seconds * 1e9).round() as u64;
        match self.batches.is_empty() {
            true => {
                RangeSet::from_iter([[real_s, user_s, system_s].into_iter().fold(self.runs, mix)])
            }
            false => self.batches.clone(),
        }
    }

    fn failed_seeds(&self) -> RangeSet {
        self.failures.iter().map(|failed| failed.seed).collect()
    }
}

/// A set of numbers, stored as inclusive ranges. A range is serialized as a string such as
/// `0x1-0x28`, because many JSON readers round 64-bit numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "Vec<String>", try_from = "Vec<String>")]
pub struct RangeSet(BTreeMap<u64, u64>);

impl RangeSet {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the numbers from `first` to `last`.
    pub(super) fn insert(&mut self, mut first: u64, mut last: u64) {
        while let Some((&start, &end)) = self.0.range(..=last.saturating_add(1)).next_back()
            && end.saturating_add(1) >= first
        {
            self.0.remove(&start);
            (first, last) = (first.min(start), last.max(end));
        }
        self.0.insert(first, last);
    }

    pub(super) fn extend(&mut self, other: &RangeSet) {
        other.0.iter().for_each(|(&first, &last)| self.insert(first, last));
    }

    pub(super) fn count(&self) -> u128 {
        self.0.iter().map(|(first, last)| u128::from(last - first) + 1).sum()
    }

    /// Returns the size of the intersection.
    pub(super) fn overlap(&self, other: &RangeSet) -> u128 {
        let mut both = self.clone();
        both.extend(other);
        self.count() + other.count() - both.count()
    }
}

impl FromIterator<u64> for RangeSet {
    fn from_iter<I: IntoIterator<Item = u64>>(numbers: I) -> Self {
        let mut all = RangeSet::default();
        numbers.into_iter().for_each(|number| all.insert(number, number));
        all
    }
}

impl From<RangeSet> for Vec<String> {
    fn from(numbers: RangeSet) -> Self {
        numbers.0.iter().map(|(first, last)| format!("{first:#x}-{last:#x}")).collect()
    }
}

impl TryFrom<Vec<String>> for RangeSet {
    type Error = anyhow::Error;

    fn try_from(ranges: Vec<String>) -> Result<Self> {
        let number = |text: &str| u64::from_str_radix(text.strip_prefix("0x")?, 16).ok();
        let mut numbers = RangeSet::default();
        for range in ranges {
            let ends = range.split_once('-').and_then(|(a, b)| number(a).zip(number(b)));
            let ends = ends.filter(|(first, last)| first <= last);
            let (first, last) = ends.with_context(|| format!("{range:?} is not a range"))?;
            numbers.insert(first, last);
        }
        Ok(numbers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighbours_become_one_range() {
        let numbers = RangeSet::from_iter([3, 1, u64::MAX, 7, 2, 0, 2]);
        let text = ["0x0-0x3", "0x7-0x7", "0xffffffffffffffff-0xffffffffffffffff"];
        assert_eq!(Vec::from(numbers.clone()), text);
        assert_eq!(numbers.overlap(&RangeSet::from_iter(3..9)), 2);
        assert_eq!(RangeSet::try_from(Vec::from(numbers.clone())).unwrap(), numbers);
        assert!(RangeSet::try_from(vec!["0x2-0x1".to_owned()]).is_err());
    }
}
