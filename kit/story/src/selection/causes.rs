//! Estimates which earlier steps of a simulated run caused a given step.

use crate::steps::run_stats::Run;
use crate::steps::{Kind, Party};

/// How many earlier steps of a server or client are considered as causes.
pub(crate) const MAX_LOOKBACK_STEPS: usize = 150;

/// The score of a direct cause, or of the previous write to the same field.
const DIRECT_SCORE: f64 = 0.85;

/// Returns the possible causes of a step, scored by likelihood.
pub(crate) fn likely_causes(run: &Run, index: usize) -> Vec<(usize, f64)> {
    let step = &run[index];
    let mut scores =
        Vec::from_iter(step.causes.iter().map(|&cause| (run.representative(cause), DIRECT_SCORE)));
    for change in &step.changes {
        scores.extend(change.previous_writer.map(|writer| (writer, DIRECT_SCORE)));
    }
    if step.kind != Kind::Loss {
        scores.extend(score_history(run, index, &step.party, step.t));
    }
    if let Some(call) = &step.call {
        scores.extend(score_history(run, index, &call.caller, call.since));
    }
    scores
}

/// Scores a party's steps up to `time`. A step scores higher if it is recent, shares values with
/// the step at `index`, or is rare.
fn score_history(run: &Run, index: usize, party: &Party, time: u64) -> Vec<(usize, f64)> {
    let steps = run.by_party.get(party).map_or_default(Vec::as_slice);
    let earlier = steps[..steps.partition_point(|&other| other < index)].iter().rev();
    let is_known = |other: &&usize| match &run[**other] {
        other if other.kind == Kind::Loss => {
            other.call.as_ref().is_some_and(|c| c.caller == *party)
        }
        other => other.t <= time,
    };
    let tokens = &run.stats[run.representative(index)].tokens;
    let candidate = |(distance, &other): (i32, &usize)| {
        let recency = 0.85_f64.powi(distance);
        let likeness = run.similarity(tokens, other).sqrt();
        let surprise = run.rarity(other) * 0.98_f64.powi(distance);
        (other, (0.25 * recency + 0.55 * likeness + 0.4 * surprise).min(1.0))
    };
    (0..).zip(earlier.filter(is_known).take(MAX_LOOKBACK_STEPS)).map(candidate).collect()
}

/// Returns the latest fault that has hit a server before a time.
pub(crate) fn latest_fault(run: &Run, party: &Party, time: u64) -> Option<usize> {
    let bit = 1_u64.checked_shl(party.server()? as u32)?;
    let earlier =
        &run.distinct_steps[..run.distinct_steps.partition_point(|&index| run[index].t <= time)];
    earlier
        .iter()
        .copied()
        .rfind(|&index| run[index].fault.as_ref().is_some_and(|it| it.victims & bit != 0))
}
