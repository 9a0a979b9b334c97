//! Finds the threads that spin at the end of a run: they keep running, and never sleep or call.

use std::collections::BTreeMap;

use record::step::{Step, What};

use super::MILLISECOND;

/// The time before the end of the run in which threads are observed.
pub(super) const WINDOW_NANOS: u64 = 100 * MILLISECOND;

/// A thread must pass one call site this often to count as looping.
const MIN_PASSES: u64 = 20;

/// The number of call sites shown for a loop.
const MAX_SITES: usize = 3;

#[derive(Debug, Default)]
struct Passes {
    count: u64,
    finds_closed_channel: bool,
}

/// For each thread: its call sites since its last timeout, RPC or new operation.
#[derive(Debug, Default)]
pub(super) struct Loops(BTreeMap<u64, BTreeMap<String, Passes>>);

impl Loops {
    pub(super) fn record(&mut self, step: &Step<'_>) {
        match (step.what, step.site) {
            (What::Timer | What::Call { .. } | What::Enter { .. } | What::Operation { .. }, _) => {
                self.0.remove(&step.thread);
            }
            (What::Resume { .. } | What::Closed, Some(site)) => {
                let sites = self.0.entry(step.thread).or_default();
                let passes = sites.entry(site.to_string()).or_default();
                passes.count += 1;
                passes.finds_closed_channel |= step.what == What::Closed;
            }
            _ => {}
        }
    }

    /// Returns the call sites of a thread's loop, and whether it finds a closed channel at each.
    pub(super) fn sites(&self, thread: u64) -> Vec<(&str, bool)> {
        let mut sites = Vec::new();
        for (site, passes) in self.0.get(&thread).into_iter().flatten() {
            if passes.count >= MIN_PASSES && passes.finds_closed_channel {
                return vec![(site, true)];
            } else if passes.count >= MIN_PASSES && sites.len() < MAX_SITES {
                sites.push((site.as_str(), false));
            }
        }
        sites
    }
}
