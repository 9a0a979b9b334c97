//! Iterates over a test's scripted scenarios. Each gets its own run, until one fails.

use crate::run::locks::Shared;

pub(crate) struct ScenarioQueue {
    seeds: Vec<Option<u64>>,
    current: Shared<usize>,
}

impl ScenarioQueue {
    pub(crate) fn new(seeds: Vec<Option<u64>>) -> Self {
        ScenarioQueue { seeds, current: Shared::new(0) }
    }

    /// Returns the index of the scenario that the body must play.
    pub(crate) fn current(&self) -> usize {
        self.current.get()
    }

    pub(super) fn seed(&self) -> Option<u64> {
        *self.seeds.get(self.current())?
    }

    /// Advances to the next scenario. After the last one, wraps around and returns false.
    pub(super) fn advance(&self) -> bool {
        self.current.with(|current| {
            *current = (*current + 1) % self.seeds.len().max(1);
            *current > 0
        })
    }
}
