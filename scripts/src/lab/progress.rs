//! Computes a student's progress from past test runs, for `lab status` and `lab next`.
//!
//! | file | contents |
//! |---|---|
//! | `part` | the results of the course's tests, part by part |
//! | `next_step` | decides on the next step |
//! | `advice` | the text for that step |
//! | `tables` | the tables of `lab status` and `lab points` |

mod advice;
mod next_step;
mod part;
mod tables;
#[cfg(test)]
mod tests;

use std::path::Path;

use anyhow::{Error, Result};
use catalog::course::USUAL_YEAR;
use catalog::edition::Edition;
use handout::contents::Handout;
use handout::record::Record;
use record::batch::Batch;
use record::code::Present;
use record::name;
use toolbox::cargo::{self, BuildDirs};
use toolbox::past_runs::{self, TestHistory};
use toolbox::runner::names::{is_required_torture, needs_real_clock};
use toolbox::runner::workspace::Test;
use toolbox::{root, stdout};

use super::handin::restrictions;
use super::handin::submission::Submission;
use super::torture::{SkipList, Suite, SuiteKind};
pub(super) use next_step::{Step, UnprovenFix};
use part::{Part, first_parts, parts_of};

/// The state of a workspace.
pub(super) struct Progress {
    /// In the order of the course.
    parts: Vec<Part>,
    suites: Vec<Suite>,
    batches: Vec<Batch>,
    sources: Present,
    skipped: SkipList,
}

pub(super) fn print_status() -> Result<()> {
    stdout::print(tables::status_table(&Progress::read_current()?))?;
    let root = root::find()?.folder;
    // `lab submit` reports code that it cannot read.
    if !root::is_repo_root(&root)
        && let Ok(code) = Submission::open(&root)
    {
        for lab in &code.labs {
            for message in restrictions::forbidden_crates(&root, &code, lab) {
                printing::error_line!("warning: {message}");
            }
        }
    }
    Ok(())
}

pub(super) fn print_points() -> Result<()> {
    stdout::print(tables::points_table(&Progress::read_current()?.parts))
}

impl Progress {
    fn read_current() -> Result<Self> {
        let root = root::find()?.folder;
        Self::read(&root, &cargo::build_dirs(&root)?)
    }

    pub(super) fn read(root: &Path, folders: &BuildDirs) -> Result<Self> {
        let handout = if root::is_repo_root(root) {
            let edition = Edition::of(USUAL_YEAR).map_err(Error::msg)?;
            Handout { edition, labs: edition.choose(&[]).map_err(Error::msg)?, solved: Vec::new() }
        } else {
            Record::read(root).map_err(Error::msg)?.handout().map_err(Error::msg)?
        };
        let skipped = SkipList::read(root, &folders.target_directory);
        Ok(Self::new(&handout, root, past_runs::read(root, folders), skipped))
    }

    fn new(handout: &Handout, root: &Path, batches: Vec<Batch>, skipped: SkipList) -> Self {
        let sources = Present::at(root);
        let parts = parts_of(handout, root, &sources, &batches);
        let mut progress = Progress { parts, suites: Vec::new(), batches, sources, skipped };
        progress.collect_failed_twins();
        let finished = progress.finished_part_count();
        for Part { package, failing_torture, .. } in &mut progress.parts {
            failing_torture.retain(|test| !progress.skipped.contains(package, test, finished));
        }
        for first in first_parts(&progress.parts) {
            if first.is_finished() && !first.is_solved {
                progress.suites.push(progress.torture_suite(handout.edition, root, first));
            }
        }
        progress
    }

    /// Moves the twins that have failed into a suite, if their part is done or they are skipped.
    /// From then on, they are treated like torture tests.
    fn collect_failed_twins(&mut self) {
        let finished = self.finished_part_count();
        for part in self.parts.iter_mut().filter(|it| !it.is_solved && !it.twins.is_empty()) {
            let mut suite = Suite::new(SuiteKind::Twins, part.lab, &part.package);
            for twin in std::mem::take(&mut part.twins) {
                if self.skipped.contains(&part.package, &twin, finished) {
                    suite.skipped.push(twin);
                } else if !part.is_done() {
                    part.twins.push(twin);
                } else if twin.failed > 0 || twin.open_failure.is_some() {
                    suite.tests.push(twin);
                }
            }
            self.suites.push(suite);
        }
    }

    /// Returns the torture tests of the lab that begins with this part.
    fn torture_suite(&self, edition: &Edition, root: &Path, first: &Part) -> Suite {
        let Part { lab, package, folders, .. } = first;
        // A helper part is finished once the part with the same tag in a dependent lab is.
        let is_finished = |tag| {
            let uses_lab =
                |part: &&Part| part.lab == *lab || part.lab.builds_on.contains(&lab.package);
            self.parts
                .iter()
                .filter(uses_lab)
                .find(|part| part.tag == tag)
                .is_some_and(|part| part.is_finished() && !part.is_solved)
        };
        let mut parts = edition.parts_and_helpers(lab);
        let unfinished = parts.find(|part| part.has_credit() && !is_finished(part.filter()));
        let mut torture = Suite::new(SuiteKind::Torture, lab, package);
        for path in catalog::sources::tests_in(&root.join(package).join("tests")) {
            let test = name::leaf(&path);
            let is_required =
                is_required_torture(&Test::new(package, &path)) && !path.starts_with("mine::");
            if !is_required || unfinished.is_some_and(|part| part.is_needed_by(test)) {
                continue;
            }
            let is_own = |it: &&Batch| it.package == *package && name::leaf(&it.test) == test;
            let own = self.batches.iter().filter(is_own);
            let total = TestHistory::new(test.to_owned(), own, |it| self.sources.has(it, folders));
            if self.skipped.contains(package, &total, self.finished_part_count()) {
                torture.skipped.push(total);
            } else {
                torture.tests.push(total);
            }
        }
        // A simulated test is quicker, and explains its failure.
        torture.tests.sort_by_key(|test| needs_real_clock(&Test::new(package, &test.name)));
        torture
    }

    /// Returns the failures that `--skip` postpones, with their packages: the twins that hold up
    /// the next part, or else the tests of the first suite that fail with the present code.
    pub(super) fn skippable_failures(&self) -> Vec<(&str, &TestHistory)> {
        let mut failed = Vec::new();
        if let Step::Part(Part { package, twins, .. }) = self.next_step() {
            failed.extend(twins.iter().filter(|it| it.failed > 0).map(|it| (&**package, it)));
        }
        if let Some(suite) = self.failing_suite().filter(|_| failed.is_empty()) {
            failed.extend(suite.failing().map(|test| (&*suite.package, test)));
        }
        failed
    }

    pub(super) fn skip_failures(&self) -> Result<()> {
        for (package, test) in self.skippable_failures() {
            self.skipped.add(package, &test.name, self.finished_part_count())?;
        }
        Ok(())
    }

    fn finished_part_count(&self) -> usize {
        self.parts.iter().filter(|part| part.is_finished()).count()
    }

    /// Returns the package that the student is working on after saving a file in `saved`. Editing a
    /// finished lab or a dependency does not switch away from `before`.
    pub(super) fn active_package(
        &self,
        before: Option<&str>,
        saved: Option<&str>,
    ) -> Option<String> {
        let open =
            |package| self.parts.iter().find(|it| Some(&*it.package) == package && !it.is_done());
        let part = match (open(before), open(saved)) {
            (Some(before), Some(saved)) if before.lab.builds_on.contains(&saved.lab.package) => {
                before
            }
            (before, saved) => saved.or(before).or(self.next_part())?,
        };
        Some(part.package.clone())
    }

    pub(super) fn packages(&self) -> Vec<String> {
        first_parts(&self.parts).map(|part| part.package.clone()).collect()
    }

    pub(super) fn next_package(&self) -> Option<&str> {
        self.next_part().map(|part| part.package.as_str())
    }

    /// Returns the tests of a lab's finished parts, and those of the part after them. That part waits
    /// if the course puts an unfinished part of a different lab before it.
    pub(super) fn unlocked_tests(&self, package: &str) -> Vec<&TestHistory> {
        let mut tests = Vec::new();
        let mut is_waiting = false;
        for part in self.parts.iter().skip_while(|part| part.package != package) {
            if part.package != package {
                is_waiting |= !part.is_finished();
                continue;
            }
            if is_waiting && !part.is_finished() {
                break;
            }
            tests.extend(if part.has_pending_twins() { &part.twins } else { &part.tests });
            if !part.is_done() {
                break;
            }
        }
        tests
    }
}
