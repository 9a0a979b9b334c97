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

    /// Advances to the next scenario. After the last one, wraps around and returns false.
    pub(super) fn advance(&self) -> bool {
        self.current.with(|current| {
            *current = (*current + 1) % self.files.len().max(1);
            *current > 0
        })
    }
}
