//! Iterates over a test's scenario files. Each gets its own run, until one fails.

use crate::report::outcome::ScenarioFile;
use tester_core::run::locks::Shared;

pub(crate) struct ScenarioQueue {
    files: Vec<ScenarioFile>,
    current: Shared<usize>,
}

impl ScenarioQueue {
    pub(crate) fn new(files: Vec<ScenarioFile>) -> Self {
        ScenarioQueue { files, current: Shared::new(0) }
    }

    /// Returns the index of the scenario that the body must play.
    pub(crate) fn current(&self) -> usize {
        self.current.get()
    }

    pub(super) fn file(&self) -> Option<ScenarioFile> {
        self.files.get(self.current()).cloned()
    }

    /// Goes back to the first scenario, for a new seed.
    pub(super) fn rewind(&self) {
        self.current.with(|current| *current = 0);
    }

    /// Advances to the next scenario. Stays at the last one, which a replay must play again.
    pub(super) fn advance(&self) -> bool {
        let has_next = self.current() + 1 < self.files.len();
        self.current.with(|current| *current += usize::from(has_next));
        has_next
    }
}
