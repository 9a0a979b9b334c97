//! A map keyed by log index, with fast lookups for small indexes.

use std::collections::BTreeMap;

/// Indexes below this limit are stored in a vector. No test has a longer log.
const DENSE: usize = 1 << 20;

/// A map from indexes to values. The harness looks up every applied command, so the
/// usual indexes are positions in a vector. A wrong Raft may report any other index.
#[derive(Default)]
pub(crate) struct ByIndex<T> {
    low: Vec<T>,
    high: BTreeMap<u64, T>,
}

impl<T: Default> ByIndex<T> {
    /// Returns the value of an index. An unused index has no value, or the default.
    pub(crate) fn get(&self, index: u64) -> Option<&T> {
        position(index).map_or_else(|| self.high.get(&index), |at| self.low.get(at))
    }

    /// Returns the value of an index, which begins as the default.
    pub(crate) fn entry(&mut self, index: u64) -> &mut T {
        let Some(at) = position(index) else { return self.high.entry(index).or_default() };
        if at >= self.low.len() {
            self.low.resize_with(at + 1, T::default);
        }
        &mut self.low[at]
    }
}

fn position(index: u64) -> Option<usize> {
    usize::try_from(index).ok().filter(|&at| at < DENSE)
}
