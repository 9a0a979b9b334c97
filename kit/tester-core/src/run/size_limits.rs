//! Test size parameters that `lab explain` may lower to shrink a failing run.

use crate::run::options::RunOptions;
use crate::run::overrides::EarlyEnd;

/// A size parameter that `lab explain` may lower to get a shorter run.
///
/// Correct code must pass with every value from 1 up. Otherwise shrinking could end at a failure
/// that the user's bug did not cause.
///
/// ```
/// assert_eq!(tester::Amount::Servers.up_to(5), 5);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Amount {
    /// The servers of each replicated group.
    Servers,
    /// The clients that make calls at the same time.
    Clients,
    /// The length of a series of similar operations.
    Operations,
}

impl Amount {
    /// Returns `usual`, unless `LAB_EDITS` has a lower limit.
    pub fn up_to(self, usual: usize) -> usize {
        RunOptions::edits().limits.get(&self).map_or(usual, |max| usual.min(max.get()))
    }

    /// Ends the run without a failure if `LAB_EDITS` has a limit below `min`. A test whose workload
    /// needs more than its harness does calls this first.
    pub fn need(self, min: usize) {
        if self.up_to(min) < min {
            EarlyEnd.raise();
        }
    }
}
