//! Chooses the steps of the story.

use std::collections::BTreeMap;

use crate::causes;
use crate::run::Run;
use crate::steps::Kind;
use crate::witnesses::{CERTAIN, Witnesses};

/// A step, and how likely it matters: from 0 to 1, or more for one that must be told.
pub(crate) type Lead = (usize, f64);

/// The largest number of steps in a story.
pub(crate) const MOST: usize = 25;

/// A step that is worth less is not told, however short the story is.
const WORTHLESS: f64 = 0.04;

/// The likelihood of a step that no other leads to.
const UNRELATED: f64 = 0.3;

/// Returns the steps of the story, the most important one first.
pub(crate) fn choose(run: &Run, witnesses: &Witnesses) -> Vec<usize> {
    let mut leads = BTreeMap::new();
    let mut chosen = Vec::new();
    let mut new = witnesses.leads.clone();
    // A short run is told whole: what a server has not heard of matters too.
    if run.distinct.len() <= MOST && !witnesses.are_all {
        new.extend(run.distinct.iter().map(|&place| (place, UNRELATED)));
    }
    while chosen.len() < MOST {
        // Only a leaked thread can make an earlier service matter.
        new.retain(|&(place, _)| place >= run.service_start || witnesses.are_all);
        for (place, likelihood) in new {
            let known: &mut f64 = leads.entry(place).or_default();
            *known = known.max(likelihood);
        }
        let mut best = (None, WORTHLESS);
        for (&place, &likelihood) in &leads {
            // No step is worth more than its likelihood, and its worth takes long to compute.
            if likelihood >= best.1 && !chosen.contains(&place) {
                let worth = worth(run, place, likelihood, &chosen);
                if worth >= best.1 {
                    best = (Some(place), worth);
                }
            }
        }
        let (Some(place), _) = best else { break };
        chosen.push(place);
        new = if witnesses.are_all { Vec::new() } else { causes::of(run, place) };
        new.iter_mut().for_each(|lead| lead.1 *= leads[&place].min(1.0));
        new.extend(run[place].needs.iter().map(|&needed| (run.told_as(needed), CERTAIN)));
    }
    chosen
}

/// Returns what a step adds to the `chosen` ones. A mistake mostly changes something, and is
/// rare. A step says less if the story has others like it.
fn worth(run: &Run, place: usize, likelihood: f64, chosen: &[usize]) -> f64 {
    if likelihood > 1.0 {
        return likelihood;
    }
    let step = &run[place];
    let has_effect = !step.changes.is_empty();
    let interest = match step.kind {
        _ if step.is_of_killed => 0.2,
        Kind::Restart => 1.0,
        _ if has_effect && step.is_stale() => 1.0,
        Kind::Arrival if has_effect => 0.95,
        _ if step.changes.iter().any(|(_, change, _)| change.is_loss()) => 0.9,
        Kind::Operation => 0.1,
        _ => 0.85,
    };
    let pattern = |place| run.facts[run.told_as(place)].pattern;
    let sameness = chosen.iter().map(|&other| match &run[other] {
        _ if pattern(other) == pattern(place) => 0.72,
        other if other.sort == step.sort => 0.9,
        _ => 1.0,
    });
    likelihood * interest * (0.7 + 0.3 * run.rarity(place)) * sameness.product::<f64>()
}
