//! Describes a trial: one of the runs that a test makes with one seed.

use super::Injection;
use super::order::Candidates;
use crate::run::options::RunOptions;

/// The case and the faults planned for one run, and the injection points that it found.
#[derive(Clone, Debug, Default)]
pub struct Trial {
    /// The faults of the run, in the order of their points.
    pub faults: Vec<Injection>,
    /// Whether the run lists the points after its last fault.
    pub collects_candidates: bool,
    /// The number of these faults that have happened.
    pub injected_count: usize,
    /// The test's run budget; `None` if it does not use systematic fault injection.
    pub run_budget: Option<u64>,
    /// The points that the run has listed.
    pub candidates: Candidates,
    /// Whether an earlier trial warned of a leak.
    pub has_leaked: bool,
    /// Selects one of a test's cases, or the results of
    /// [`each_of`](crate::faults::cases::Cases::each_of). In case 0, the seed selects these results.
    pub case: usize,
    /// The number of values in each of these calls so far.
    pub choice_counts: Vec<usize>,
    /// The later cases that need no run.
    pub omitted_cases: Vec<usize>,
    /// Why the run could not play all steps of its case.
    pub cut_short_by: Option<&'static str>,
}

impl Trial {
    /// Returns a seed's baseline trial. It has no faults, unless `LAB_EDITS` names some.
    pub fn baseline() -> Self {
        let edits = RunOptions::edits();
        Trial {
            faults: edits.faults.clone(),
            case: edits.case.unwrap_or(0),
            collects_candidates: edits.text.is_empty() || edits.runs_all_trials,
            ..Trial::default()
        }
    }

    /// Returns a run with the same faults and the same case.
    pub fn for_replay(&self) -> Self {
        Trial {
            faults: self.faults.clone(),
            case: self.case,
            has_leaked: self.has_leaked,
            ..Trial::default()
        }
    }

    /// Returns the value of `LAB_EDITS` that selects this run, unless the seed alone does.
    pub fn to_lab_edits(&self) -> Option<String> {
        let mut edits = Vec::from_iter(self.faults.iter().map(Injection::to_string));
        if self.case > 0 {
            edits.push(format!("case:{}", self.case));
        }
        (!edits.is_empty()).then(|| edits.join(","))
    }

    /// Returns the number of combinations of the choices.
    pub fn case_count(&self) -> usize {
        self.choice_counts.iter().product()
    }

    /// Returns whether the run has reached the point of each fault.
    pub fn injected_all_faults(&self) -> bool {
        self.injected_count == self.faults.len()
    }
}
