//! Decides whether the points of a result may be wrong. Such points stay out of the gradebook.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::results::{Grade, TestGrade};

/// The note on a grade that is based on fewer runs than planned.
pub(super) const TIME_LIMIT_NOTE: &str = "the time limit has ended the runs early";

/// Parts of the notes with which the releases without `doubts` reported one.
const EARLIER_NOTES: [(&str, Kind); 4] = [
    (" is the solution that the kit hands out", Kind::Solution),
    ("the instructor must check this result", Kind::Build),
    ("perhaps only because their processes share the static", Kind::Static),
    ("the time limit has ended the runs early", Kind::TimeLimit),
];

/// A reason why the instructor must check a result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Doubt {
    pub(super) kind: Kind,
    pub(super) reason: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Kind {
    /// A graded lab is a solution of the kit.
    Solution,
    /// The code fails to compile only with code that the student has not seen.
    Build,
    /// A simulation has failed, and its processes have shared a static.
    Static,
    TimeLimit,
    /// A test has failed only in real time, and the machine was busy both times.
    Load,
    /// Points are missing, and the grader has chosen a different year than the workspace has.
    Year,
}

impl Kind {
    pub(super) fn because(self, reason: impl Into<String>) -> Doubt {
        Doubt { kind: self, reason: reason.into() }
    }

    /// Returns whether grading the same code again can remove the doubt.
    pub(super) fn is_temporary(self) -> bool {
        matches!(self, Kind::TimeLimit | Kind::Load)
    }

    fn remedy(self) -> &'static str {
        match self {
            Kind::Solution => {
                "if the class was handed that solution, name the labs that count, as in `lab grade \
                 --all DIR kvraft`"
            }
            Kind::Build | Kind::Static => "read the failure, and enter the grade yourself",
            Kind::TimeLimit => "grade again with a higher --time-limit",
            Kind::Load => "grade again on an idle machine",
            Kind::Year => "grade that submission alone with its own year, and enter that grade",
        }
    }
}

impl Grade {
    pub(super) fn doubts(&self) -> &[Doubt] {
        self.doubts.as_deref().unwrap_or_default()
    }

    /// Finds the doubts of a result that an earlier release has stored.
    pub(super) fn migrate_doubts(&mut self) {
        if self.doubts.is_some() {
            return;
        }
        let mut doubts = Vec::new();
        for note in self.notes.iter().chain(self.tests.iter().flat_map(|test| &test.notes)) {
            let found = EARLIER_NOTES.iter().find(|(part, _)| note.contains(part));
            doubts.extend(found.map(|(_, kind)| kind.because(note)));
        }
        doubts.extend(self.hidden_problems.iter().flatten().map(|(lab, _)| of_hidden_tests(lab)));
        doubts.dedup();
        self.doubts = Some(doubts);
    }
}

pub(super) fn of_hidden_tests(lab: &str) -> Doubt {
    Kind::Build
        .because(format!("{lab} compiles with the public tests, but not with the hidden ones"))
}

/// Returns the doubts that the runs have raised, each kind once.
pub(super) fn of_runs(tests: &[TestGrade], is_stopped: bool) -> Vec<Doubt> {
    let mut doubts = Vec::new();
    if is_stopped || tests.iter().any(|test| test.is_cut_short) {
        doubts.push(Kind::TimeLimit.because(TIME_LIMIT_NOTE));
    }
    if tests.iter().any(|test| test.failed_under_load) {
        doubts.push(Kind::Load.because("a test fails in real time, but the machine was busy"));
    }
    let mut failures = tests.iter().flat_map(|test| &test.tally.failures);
    if let Some(name) = failures.find_map(|it| it.finding.as_ref()?.shared_static.as_ref()) {
        doubts.push(Kind::Static.because(format!(
            "simulated tests fail, perhaps only because their processes share the static {name}"
        )));
    }
    doubts
}

/// Returns a warning for each doubt, and then what to do. Grading the kit's solution on its own is
/// how an instructor tries the grader, so that doubt counts only for a class.
pub(super) fn warnings<'a>(grades: impl Iterator<Item = &'a Grade>, is_class: bool) -> Vec<String> {
    let mut lines = Vec::new();
    let mut kinds = BTreeSet::new();
    for grade in grades {
        for doubt in grade.doubts().iter().filter(|it| is_class || it.kind != Kind::Solution) {
            lines.push(format!("warning: {}: {}", grade.name, doubt.reason));
            kinds.insert(doubt.kind);
        }
    }
    lines.extend(kinds.into_iter().map(|kind| format!("hint: {}", kind.remedy())));
    lines.dedup();
    lines
}
