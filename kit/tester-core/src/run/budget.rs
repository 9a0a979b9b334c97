//! The budget for reading the states of servers. A state grows with its log, so reading it at each
//! step would make a long run slow.

use std::sync::Arc;

use labrt::time::Duration;

use crate::run::locks::Once;

/// An allowance that reads consume. Clones share the time at which it first ran out.
#[derive(Clone, Default)]
pub struct Budget {
    granted: usize,
    spent: usize,
    exhausted_at: Arc<Once<Duration>>,
}

impl Budget {
    /// Returns a budget of which nothing is spent.
    pub fn new(amount: usize) -> Self {
        Budget { granted: amount, ..Budget::default() }
    }

    pub(crate) fn grant(&mut self, amount: usize) {
        self.granted += amount;
    }

    /// Consumes part of the budget.
    pub fn spend(&mut self, amount: usize) {
        self.spent += amount;
    }

    pub(crate) fn granted(&self) -> usize {
        self.granted
    }

    pub(crate) fn remaining(&self) -> usize {
        self.granted.saturating_sub(self.spent)
    }

    /// Returns whether this much is left.
    pub fn allows(&self, cost: usize, now: impl FnOnce() -> Duration) -> bool {
        if cost > self.remaining() {
            self.exhausted_at.get_or_init(now);
        }
        cost <= self.remaining()
    }

    pub(crate) fn exhausted_at(&self) -> Option<Duration> {
        self.exhausted_at.get().copied()
    }
}
