//! Chooses the steps that may explain a failure.
//!
//! For a wrong result, these are the history of its key. For a broken rule, a term, a panic or a
//! kill, they are the steps that the check names. For any other failure, the selection works
//! backwards from the key steps, which the evidence in the [`Finding`] points to. It repeatedly
//! adds the step that most likely caused one of the selected steps.

mod causes;
pub(crate) mod evidence;
pub(crate) mod key_history;
mod named;
mod scoring;

use record::Finding;

use crate::selection::evidence::Evidence;
use crate::steps::run_stats::Run;

pub(crate) const MAX_STEPS: usize = 25;

/// Returns the indexes of the steps, the most important first, and why they were chosen.
pub(crate) fn select(run: &mut Run, finding: &Finding) -> (Vec<usize>, Evidence) {
    if let Some(history) = key_history::select(run, finding) {
        return history;
    }
    run.count_frequencies();
    let mut evidence = evidence::find(run, finding);
    evidence.named = named::find(run, finding);
    if evidence.named.hides_states {
        evidence.servers.clear();
    }
    (scoring::select_steps(run, &evidence), evidence)
}

/// Returns the first `limit` different steps.
pub(crate) fn distinct(steps: Vec<usize>, limit: usize) -> Vec<usize> {
    let mut distinct = Vec::new();
    for step in steps {
        if distinct.len() < limit && !distinct.contains(&step) {
            distinct.push(step);
        }
    }
    distinct
}
