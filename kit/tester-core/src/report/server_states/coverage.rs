//! Tracks which states a replay has not read in the time range of a search.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use crate::run::locks::Shared;

/// What a search needs from a replay, and what the replay has missed.
#[derive(Debug)]
pub(crate) struct Coverage {
    /// In nanoseconds.
    pub(super) range: RangeInclusive<u64>,
    /// Whether the replay saves its budget for the range.
    pub(super) is_focused: bool,
    /// The number of each server's last write before the range. A focused replay reads the state
    /// there, so that the first change in the range includes no earlier ones.
    pub(super) last_writes: Shared<BTreeMap<usize, usize>>,
    /// The servers with states that exceeded the budget.
    pub(super) skipped: Shared<BTreeSet<usize>>,
    /// The servers with changes that a lock has hidden.
    pub(super) locked: Shared<BTreeSet<usize>>,
}

impl Coverage {
    pub(crate) fn new(range: RangeInclusive<u64>) -> Self {
        let (last_writes, skipped, locked) = Default::default();
        Coverage { range, is_focused: false, last_writes, skipped, locked }
    }

    /// Returns the coverage for a focused replay of a run that ends at `end`, if that can help.
    pub(crate) fn focused(&self, end: u64) -> Option<Self> {
        let is_whole_run = self.range.contains(&0) && self.range.contains(&end);
        if is_whole_run || self.skipped.get().is_empty() {
            return None;
        }
        let last_writes = Shared::new(self.last_writes.get());
        Some(Coverage { is_focused: true, last_writes, ..Coverage::new(self.range.clone()) })
    }

    /// Returns a line for each reason why states were missed.
    pub(crate) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for (servers, reason) in [
            (&self.skipped, "too large to read: search a shorter range with --time or LAB_TIME"),
            (&self.locked, "locked: let `describe` take only locks that are held briefly"),
        ] {
            let names = Vec::from_iter(servers.get().iter().map(|server| format!("S{server}")));
            if !names.is_empty() {
                notes.push(format!("note: some states of {} were {reason}", names.join(", ")));
            }
        }
        notes
    }
}
