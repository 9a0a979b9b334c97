//! Decides whether the points of a result may be wrong. Such points stay out of the gradebook.

use serde::{Deserialize, Serialize};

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
    /// A simulation has failed, and its processes have shared a static. Or a test has failed with
    /// real processes, and a static may be the reason.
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

    pub(super) fn remedy(self) -> &'static str {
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

/// Returns the doubt for which a release without `doubts` has written this note, if any.
pub(super) fn of_earlier_note(note: &str) -> Option<Doubt> {
    let (_, kind) = EARLIER_NOTES.iter().find(|(part, _)| note.contains(part))?;
    Some(kind.because(note))
}

pub(super) fn of_hidden_tests(lab: &str) -> Doubt {
    Kind::Build
        .because(format!("{lab} compiles with the public tests, but not with the hidden ones"))
}
