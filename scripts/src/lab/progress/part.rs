//! The parts of a workspace's labs, each with the results of its tests.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use catalog::course::{Entry, Lab};
use handout::contents::Handout;
use record::batch::Batch;
use record::code::Present;
use record::name;
use toolbox::past_runs::TestHistory;

/// A part of a lab, and the results of its tests.
pub(in crate::lab) struct Part {
    pub(super) lab: &'static Lab,
    /// The package in this workspace.
    pub(super) package: String,
    /// The last word in the names of its tests.
    pub(super) tag: String,
    /// The chapter of the handbook.
    pub(super) chapter: PathBuf,
    /// What the part adds to the state view.
    pub(super) state_view_hint: Option<&'static str>,
    /// Whether the workspace came with a solution of the lab.
    pub(super) is_solved: bool,
    /// The folders of its lab and of that lab's dependencies.
    pub(super) folders: Vec<PathBuf>,
    /// The results of its tests.
    pub(super) tests: Vec<TestHistory>,
    /// The course's points for each of these tests.
    pub(super) points: Vec<f64>,
    /// The results of their simulated versions, which do not decide whether the part is done.
    pub(super) twins: Vec<TestHistory>,
    /// The lab's torture tests that fail with the present code.
    pub(super) failing_torture: Vec<TestHistory>,
}

pub(super) fn parts_of(
    handout: &Handout,
    root: &Path,
    sources: &Present,
    batches: &[Batch],
) -> Vec<Part> {
    let edition = handout.edition;
    let mut parts = Vec::new();
    // A student need not pass the tests without credit.
    for part in handout.parts().filter(|part| part.has_credit()) {
        let lab = part.lab;
        let labs = lab.builds_on.iter().filter_map(|package| Lab::of(package)).chain([lab]);
        let folders = Vec::from_iter(labs.map(|lab| PathBuf::from(edition.package(lab))));
        let package = edition.package(lab);
        let total = |test: &Entry| {
            let in_lab = batches.iter().filter(|batch| batch.package == package);
            let own = in_lab.filter(|batch| edition.is_called(lab, test, &batch.test));
            TestHistory::new(edition.test_name(lab, test.name), own, |it| sources.has(it, &folders))
        };
        let with_credit = || part.tests.iter().filter(|test| test.has_credit);
        let mut twins = Vec::new();
        if lab.real_time.contains(&part.filter()) {
            let written = catalog::sources::tests_in(&root.join(&package).join("tests"));
            for simulated in with_credit().map(|test| name::twin_of(test.name)) {
                if written.iter().any(|path| name::leaf(path) == simulated) {
                    let own = batches
                        .iter()
                        .filter(|it| it.package == package && name::leaf(&it.test) == simulated);
                    twins.push(TestHistory::new(simulated.clone(), own, |it| {
                        sources.has(it, &folders)
                    }));
                }
            }
        }
        let in_lab = batches.iter().filter(|it| it.package == package);
        let failed = in_lab.clone().filter(|it| it.failed > 0).map(|it| name::leaf(&it.test));
        let mut failing_torture = Vec::new();
        for test in BTreeSet::from_iter(failed.filter(|it| name::tag(it) == Some(name::TORTURE))) {
            let own = in_lab.clone().filter(|it| name::leaf(&it.test) == test);
            let history = TestHistory::new(test.to_owned(), own, |it| sources.has(it, &folders));
            if history.fails_now() {
                failing_torture.push(history);
            }
        }
        parts.push(Part {
            twins,
            failing_torture,
            lab,
            chapter: format!("book/src/labs/{}.md", edition.with_words(lab, part.chapter())).into(),
            state_view_hint: part.view(),
            is_solved: handout.solved.contains(&lab.package),
            tests: with_credit().map(total).collect(),
            points: with_credit().map(|test| part.points(test)).collect(),
            package,
            folders,
            tag: part.filter().to_owned(),
        });
    }
    parts
}

/// Returns the first part of each lab. The parts of a lab need not be adjacent.
pub(super) fn first_parts(parts: &[Part]) -> impl Iterator<Item = &Part> {
    let mut seen = BTreeSet::new();
    parts.iter().filter(move |part| seen.insert(part.lab.package))
}

impl Part {
    pub(super) fn name(&self) -> String {
        format!("{} {}", self.package, self.tag)
    }

    pub(super) fn tests_run(&self) -> impl Iterator<Item = &TestHistory> {
        self.tests.iter().filter(|test| test.runs > 0)
    }

    /// Returns whether all tests have passed in all runs.
    pub(super) fn is_done(&self) -> bool {
        self.is_solved || self.tests.iter().all(TestHistory::has_passed)
    }

    /// Returns whether each test has passed at some time. A finished part is no longer
    /// [done](Self::is_done) if one of its tests fails later.
    pub(super) fn is_finished(&self) -> bool {
        self.is_solved || self.tests.iter().all(|test| test.has_ever_passed)
    }

    /// Returns whether a test or a twin has failed with the present code.
    pub(super) fn fails_now(&self) -> bool {
        self.twins.iter().chain(&self.tests).any(TestHistory::fails_now)
    }

    /// Returns whether simulated tests must pass before the slow tests are worth a run.
    pub(super) fn has_pending_twins(&self) -> bool {
        !self.is_done() && self.twins.iter().any(|test| !test.has_passed() || test.is_outdated)
    }

    /// Returns whether the student has changed the code since the last run of a test.
    pub(super) fn is_outdated(&self) -> bool {
        self.tests_run().any(|test| test.is_outdated)
    }
}
