//! Assigns seeded bugs to parallel workers, each of which has its own copy of the workspace.
//!
//! The first build of a package in a copy takes much longer than the next ones. So a copy
//! stays with its package, and copies share a package only when no other one is left.

use std::collections::{BTreeSet, VecDeque};

use crate::catalogue::Bug;

/// The bugs that no copy has taken yet.
#[derive(Debug, Default)]
pub(super) struct BugQueue<'a> {
    bugs: VecDeque<&'a Bug>,
    started_packages: BTreeSet<&'a str>,
}

impl<'a> BugQueue<'a> {
    pub(super) fn new(bugs: &'a [Bug]) -> Self {
        BugQueue { bugs: bugs.iter().collect(), started_packages: BTreeSet::new() }
    }

    /// Takes the next bug for a copy whose last bug was `previous`.
    pub(super) fn take(&mut self, previous: Option<&Bug>) -> Option<&'a Bug> {
        let is_built = |bug: &&Bug| previous.is_some_and(|last| last.package == bug.package);
        let is_new = |bug: &&Bug| !self.started_packages.contains(bug.package.as_str());
        let best = self.bugs.iter().position(is_built).or(self.bugs.iter().position(is_new));
        let bug = self.bugs.remove(best.unwrap_or(0))?;
        self.started_packages.insert(&bug.package);
        Some(bug)
    }
}
