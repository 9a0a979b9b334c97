//! Selects the steps of a failure report greedily, working backwards from the key steps.

use std::collections::BTreeMap;

use crate::selection::evidence::{Evidence, MUST_SHOW};
use crate::selection::{MAX_STEPS, causes};
use crate::steps::Kind;
use crate::steps::run_stats::Run;

/// A step index and its relevance: from 0 to 1, or higher if the step must be shown.
pub(crate) type Candidate = (usize, f64);

/// Steps with a lower score are never shown, however short the summary is.
const MIN_SCORE: f64 = 0.04;

/// The score of a step without a known connection to the failure.
const UNRELATED_SCORE: f64 = 0.3;

/// Returns the indexes of the selected steps, most important first.
pub(crate) fn select_steps(run: &Run, evidence: &Evidence) -> Vec<usize> {
    let mut scores = BTreeMap::new();
    let mut chosen = Vec::new();
    let mut new = evidence.scores.clone();
    // Show a short run in full: what a server never learned matters too.
    if run.distinct_steps.len() <= MAX_STEPS && !evidence.skips_causes {
        new.extend(run.distinct_steps.iter().map(|&index| (index, UNRELATED_SCORE)));
    }
    while chosen.len() < MAX_STEPS {
        new.retain(|&(index, _)| index >= run.service_start);
        for (index, likelihood) in new {
            let known: &mut f64 = scores.entry(index).or_default();
            *known = known.max(likelihood);
        }
        let mut best = (None, MIN_SCORE);
        for (&index, &likelihood) in &scores {
            // The score is expensive to compute, and never exceeds the likelihood.
            if likelihood >= best.1 && !chosen.contains(&index) {
                let score = score(run, index, likelihood, &chosen);
                if score >= best.1 {
                    best = (Some(index), score);
                }
            }
        }
        let (Some(index), _) = best else { break };
        chosen.push(index);
        new = if evidence.skips_causes { Vec::new() } else { causes::likely_causes(run, index) };
        new.iter_mut().for_each(|candidate| candidate.1 *= scores[&index].min(1.0));
        new.extend(
            run[index].context_steps.iter().map(|&needed| (run.representative(needed), MUST_SHOW)),
        );
    }
    chosen
}

/// Scores what a step adds to the `chosen` ones. A buggy step usually changes state, and is rare. A
/// step scores lower if similar ones are already chosen.
fn score(run: &Run, index: usize, likelihood: f64, chosen: &[usize]) -> f64 {
    if likelihood > 1.0 {
        return likelihood;
    }
    let step = &run[index];
    let has_effect = !step.changes.is_empty();
    let interest = match step.kind {
        _ if step.is_after_kill => 0.2,
        Kind::Restart => 1.0,
        _ if has_effect && step.is_stale() => 1.0,
        Kind::Arrival if has_effect => 0.95,
        _ if step.changes.iter().any(|it| it.change.is_loss()) => 0.9,
        Kind::Operation => 0.1,
        _ => 0.85,
    };
    let pattern = |index| run.stats[run.representative(index)].pattern;
    let sameness = chosen.iter().map(|&other| match &run[other] {
        _ if pattern(other) == pattern(index) => 0.72,
        other if other.label == step.label => 0.9,
        _ => 1.0,
    });
    likelihood * interest * (0.7 + 0.3 * run.rarity(index)) * sameness.product::<f64>()
}
