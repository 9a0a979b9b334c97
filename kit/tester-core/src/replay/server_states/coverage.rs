//! Tracks which server states a trace search (`LAB_GREP`) could not read in its time range.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use crate::run::locks::Shared;

/// What a search needs from a replay, and what the replay has missed.
#[derive(Debug)]
pub struct Coverage {
    pub(super) range_nanos: RangeInclusive<u64>,
    /// Whether the replay saves its budget for the range.
    pub(super) reserves_budget: bool,
    /// The number of each server's last write before the range. A focused replay reads the state
    /// there, so that the first change in the range includes no earlier ones.
    pub(super) last_writes: Shared<BTreeMap<usize, usize>>,
    pub(super) over_budget: Shared<BTreeSet<usize>>,
    /// The servers with changes that a lock has hidden.
    pub(super) locked_servers: Shared<BTreeSet<usize>>,
}

impl Coverage {
    /// Starts with no missed state in this period.
    pub fn new(range_nanos: RangeInclusive<u64>) -> Self {
        let (last_writes, over_budget, locked_servers) = Default::default();
        Coverage { range_nanos, reserves_budget: false, last_writes, over_budget, locked_servers }
    }

    /// Returns the coverage for a focused replay of a run that ends at `end`, if that can help.
    pub fn for_focused_replay(&self, end: u64) -> Option<Self> {
        let is_whole_run = self.range_nanos.contains(&0) && self.range_nanos.contains(&end);
        if is_whole_run || self.over_budget.get().is_empty() {
            return None;
        }
        let last_writes = Shared::new(self.last_writes.get());
        Some(Coverage {
            reserves_budget: true,
            last_writes,
            ..Coverage::new(self.range_nanos.clone())
        })
    }

    /// Returns the report's notes about the states that could not be read.
    pub fn missed_state_notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for (servers, reason) in [
            (
                &self.over_budget,
                "too large to read: search a shorter range with --time or LAB_TIME",
            ),
            (&self.locked_servers, "locked, so a line may have the changes of several steps"),
        ] {
            let names = Vec::from_iter(servers.get().iter().map(|server| format!("S{server}")));
            if !names.is_empty() {
                notes.push(format!("note: some states of {} were {reason}", names.join(", ")));
            }
        }
        notes
    }
}
