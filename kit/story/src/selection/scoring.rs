//! Selects the steps of a failure report greedily, working backwards from the key steps.

use std::collections::BTreeMap;

use crate::selection::evidence::Evidence;
use crate::selection::{MAX_STEPS, causes};
use crate::steps::Kind;
use crate::steps::run_stats::Run;
use Relevance::{Likely, Required};

/// A step index and its relevance.
pub(crate) type Candidate = (usize, Relevance);

/// How much a step matters, in ascending order. Only `Likely` steps compete by their score.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(crate) enum Relevance {
    /// The likelihood, from 0 to 1, that the step has to do with the failure.
    Likely(f64),
    /// It leads up to the failure, as an election or an earlier request does.
    Background,
    /// The failure cannot be understood without it.
    Required,
    /// It handles a late message, on whose effect the wrong step acts.
    LateInput,
    /// It has written the state that the check rejects.
    Suspect,
    /// It shows what the caller knew in the second of two conflicting calls.
    EarlierPhase,
    /// It is the first of two steps that contradict each other.
    FirstOfPair,
    /// It is the second of them.
    SecondOfPair,
}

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
        new.extend(run.distinct_steps.iter().map(|&index| (index, Likely(UNRELATED_SCORE))));
    }
    while chosen.len() < MAX_STEPS {
        new.retain(|&(index, _)| index >= run.service_start);
        for (index, relevance) in new {
            if scores.get(&index) < Some(&relevance) {
                scores.insert(index, relevance);
            }
        }
        let mut best = (None, Likely(MIN_SCORE));
        for (&index, &relevance) in &scores {
            // The score is expensive to compute, and never exceeds the relevance.
            if relevance >= best.1 && !chosen.contains(&index) {
                let score = score(run, index, relevance, &chosen);
                if score >= best.1 {
                    best = (Some(index), score);
                }
            }
        }
        let (Some(index), _) = best else { break };
        chosen.push(index);
        let causes = if evidence.skips_causes { vec![] } else { causes::likely_causes(run, index) };
        let weight = if let Likely(likelihood) = scores[&index] { likelihood } else { 1.0 };
        new = Vec::from_iter(causes.into_iter().map(|(cause, it)| (cause, Likely(it * weight))));
        new.extend(
            run[index].context_steps.iter().map(|&needed| (run.representative(needed), Required)),
        );
    }
    chosen
}

/// Scores what a step adds to the `chosen` ones. A buggy step usually changes state, and is rare. A
/// step scores lower if similar ones are already chosen.
fn score(run: &Run, index: usize, relevance: Relevance, chosen: &[usize]) -> Relevance {
    let Likely(likelihood) = relevance else { return relevance };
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
    Likely(likelihood * interest * (0.7 + 0.3 * run.rarity(index)) * sameness.product::<f64>())
}
