//! Finds a failure, shrinks its run, and bisects for the time at which it becomes inevitable.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use record::story::Risk;

use super::recipe::{Recipe, any_seed, below};
use super::tries::{Found, NEVER, Tried, Tries};
use crate::runner::workspace::Test;

/// One in this many trials uses a different test of the lab.
const ELSEWHERE: u64 = 4;

/// Mutation trials get this many times as much time as trials with different limits.
const RESIZING: u64 = 2;

/// Added to a trial's virtual time limit, which is a multiple of the best run's duration.
const SPARE: Duration = Duration::from_secs(2);

/// Starting a process costs about as much as this many RPCs.
const START: u64 = 60;

/// A failure counts as inevitable at a time if this many forks at that time all fail.
const FORKS: u64 = 20;

/// The number of points in time at which the failure's probability is measured.
const POINTS: u32 = 8;

/// The bisection stops at an interval of this length.
pub(super) const RESOLUTION: Duration = Duration::from_micros(500);

const UNPOISONED: &str = "no thread panics with this lock";

/// The interval in which a failure becomes inevitable.
#[derive(Clone, Copy, Debug)]
pub(super) struct Decision {
    /// Some run that is reseeded at this time avoids the failure.
    pub(super) open: Duration,
    /// All sampled runs that are reseeded at this time have the failure.
    pub(super) certain: Duration,
}

impl Decision {
    /// Returns the interval that is known without a search: the whole run.
    pub(super) fn unknown(run: &Found<'_>) -> Self {
        Decision { open: Duration::ZERO, certain: run.time }
    }

    /// Returns the bounds in nanoseconds, if the interval is at most a tenth of the run's `length`.
    pub(super) fn narrow(&self, length: Duration) -> Option<(u64, u64)> {
        let Decision { open, certain } = *self;
        let is_narrow = !open.is_zero() && certain - open <= (length / 10).max(RESOLUTION);
        is_narrow.then_some((open.as_nanos() as u64, certain.as_nanos() as u64))
    }
}

/// Returns the failure of a seed, or the first failure that random seeds give in this time.
pub(super) fn failure<'a>(
    tries: &Tries,
    tests: &'a [Test],
    seed: Option<u64>,
    deadline: Instant,
) -> Result<Found<'a>> {
    tries.progress.set_message("looking for a failure");
    let (next, found, useless) = (AtomicU64::new(0), Mutex::new(None), Mutex::new(Vec::new()));
    let passed = AtomicU64::new(0);
    tries.repeat(deadline, || {
        let next = next.fetch_add(1, Relaxed) as usize;
        if seed.is_some() && next >= tests.len() {
            return false;
        }
        let recipe = Recipe::new(&tests[next % tests.len()], seed.unwrap_or_else(any_seed));
        match tries.run_test(&recipe) {
            Tried::Failed(failed) => _ = found.lock().expect(UNPOISONED).get_or_insert(*failed),
            Tried::Useless(why) => useless.lock().expect(UNPOISONED).push(why),
            Tried::Passed => _ = passed.fetch_add(1, Relaxed),
            Tried::Stopped => {}
        }
        let useless = useless.lock().expect(UNPOISONED).len();
        found.lock().expect(UNPOISONED).is_none() && (useless < tests.len() || useless < next / 2)
    });
    found.into_inner().expect(UNPOISONED).with_context(|| {
        tries.finish();
        let runs = passed.into_inner();
        let needed = if seed.is_some() { tests.len() as u64 } else { 1 };
        useless.into_inner().expect(UNPOISONED).into_iter().next().unwrap_or(match seed {
            _ if runs < needed => "time ran out before the test: raise --seconds".to_owned(),
            Some(seed) => {
                format!("seed {seed:#x} passes: leave out --seed to search for a failure")
            }
            None => format!("all {runs} runs have passed: there is nothing to explain"),
        })
    })
}

/// Finds the earliest time at which the clients can stop and still leave a wrong history. A test
/// may notice a wrong value only much later, or with a check of its own.
fn earliest_end<'a>(tries: &Tries, original: &Found<'a>, deadline: Instant) -> Option<Found<'a>> {
    if !original.has_wrong_result() {
        return None;
    }
    let (mut right, mut wrong, mut best) =
        (Duration::ZERO, original.recipe.end_or(original.time), None);
    while wrong - right > RESOLUTION.max(wrong / 50) && tries.has_time(deadline) {
        // Short trials are cheap, so approach a late end from below.
        let at = Duration::from_micros((right + wrong).as_micros() as u64 / 2);
        let at = at.min(4 * right + Duration::from_millis(500));
        match tries.run(&original.recipe.ended(at), NEVER) {
            Tried::Failed(found) if found.has_wrong_history() && found.is_like(original) => {
                (wrong, best) = (at, Some(*found));
            }
            // The test has no recorded calls, so nothing ends early.
            Tried::Failed(found) if found.hash == original.hash && right.is_zero() => break,
            _ => right = at,
        }
    }
    // An end time makes the trials of other tests check their histories early too.
    let mut whole = original.clone();
    whole.recipe = original.recipe.ended(original.recipe.end_or(original.time + RESOLUTION));
    best.or(Some(whole))
}

/// Samples the number by which a trial divides the best run's duration: 1, 2, 4 and so on. Each
/// divisor gets about the same total time, so there are many short trials and few long ones.
fn share(rpcs: u64) -> u32 {
    let parts =
        (0..20).map(|k| 1 << k).take_while(|&parts| parts == 1 || rpcs / parts >= START / 2);
    let weights = Vec::from_iter(parts.map(|parts| (parts, (1 << 40) / (rpcs / parts + START))));
    let mut left = below(weights.iter().map(|(_, weight)| weight).sum());
    let chosen = weights.iter().find(|(_, weight)| {
        let is_chosen = left < *weight;
        left = left.saturating_sub(*weight);
        is_chosen
    });
    chosen.map_or(1, |&(parts, _)| parts as u32)
}

/// Tries random mutations of the best run so far, and returns the best run.
pub(super) fn shrink<'a>(
    tries: &Tries,
    original: &Found<'a>,
    others: &'a [Test],
    deadline: Instant,
) -> Found<'a> {
    let first = earliest_end(tries, original, deadline).unwrap_or_else(|| original.clone());
    let (shared, others) = (Mutex::new(first.clone()), Mutex::new(Vec::from_iter(others)));
    // Trials with different limits take longer than most, so budget them by time.
    let [resizing, changing] = [(); 2].map(|()| AtomicU64::new(0));
    tries.repeat(deadline, || {
        let (best, begin) = (shared.lock().expect(UNPOISONED).clone(), Instant::now());
        tries.progress.set_message(format!("the shortest run has {} RPCs", best.rpcs));
        let (found, spent) = match RESIZING * resizing.load(Relaxed) < changing.load(Relaxed) {
            true => (try_limits(tries, &best, deadline), &resizing),
            false => (try_change(tries, &best, &others), &changing),
        };
        spent.fetch_add(begin.elapsed().as_micros() as u64, Relaxed);
        let mut best = shared.lock().expect(UNPOISONED);
        if let Some(found) = found.filter(|new| new.is_like(&first) && new.cost() < best.cost()) {
            *best = found;
        }
        true
    });
    shared.into_inner().expect(UNPOISONED)
}

/// Tries different numbers of servers, clients and operations, and returns the run if it fails.
fn try_limits<'a>(tries: &Tries, best: &Found<'a>, deadline: Instant) -> Option<Found<'a>> {
    let recipe = best.recipe.resized(best.time);
    let Tried::Failed(found) = tries.run_short(&recipe, 4 * best.time + SPARE, 2 * best.rpcs)
    else {
        return None;
    };
    let earlier = found.has_wrong_history().then(|| earliest_end(tries, &found, deadline));
    Some(earlier.flatten().unwrap_or(*found))
}

/// Tries a mutation of the best run or a different test, and returns the run if it fails. Removes
/// an unusable test from `others`.
fn try_change<'a>(
    tries: &Tries,
    best: &Found<'a>,
    others: &Mutex<Vec<&'a Test>>,
) -> Option<Found<'a>> {
    let other = {
        let others = others.lock().expect(UNPOISONED);
        others.get(below(ELSEWHERE * others.len() as u64) as usize).copied()
    };
    let parts = share(best.rpcs);
    let goal = best.recipe.end_or(best.time) / parts;
    let recipe = match other {
        Some(test) => best.recipe.moved_to(test, goal),
        None => best.recipe.changed(goal, best.faults),
    };
    // Calls are not spread evenly, and a run with fewer calls may take longer.
    let calls = best.rpcs.min(2 * best.rpcs / u64::from(parts));
    match tries.run_short(&recipe, 2 * best.time + SPARE, calls) {
        Tried::Failed(found) => return Some(*found),
        Tried::Useless(_) => others.lock().expect(UNPOISONED).retain(|&t| Some(t) != other),
        Tried::Passed | Tried::Stopped => {}
    }
    None
}

/// Finds the critical interval by bisection.
pub(super) fn decision(tries: &Tries, best: &Found<'_>, deadline: Instant) -> Decision {
    tries.progress.set_message("finding when the failure becomes inevitable");
    let mut decision = Decision::unknown(best);
    // Many failures are inevitable from the start, so check that first.
    let mut at = Duration::ZERO;
    while decision.certain - decision.open > RESOLUTION {
        let (failed, escaped) = (AtomicU64::new(0), AtomicBool::new(false));
        tries.repeat(deadline, || {
            match fails_after_fork(tries, best, at) {
                Some(true) => _ = failed.fetch_add(1, Relaxed),
                Some(false) => escaped.store(true, Relaxed),
                None => {}
            }
            !escaped.load(Relaxed) && failed.load(Relaxed) < FORKS
        });
        match (escaped.into_inner(), failed.into_inner()) {
            (true, _) => decision.open = at,
            (false, FORKS..) => decision.certain = at,
            _ => break,
        }
        at = Duration::from_micros((decision.open + decision.certain).as_micros() as u64 / 2);
    }
    decision
}

/// Measures how the failure's probability rises, sampling more densely near the critical interval.
pub(super) fn risks(
    tries: &Tries,
    best: &Found<'_>,
    decision: &Decision,
    deadline: Instant,
) -> Vec<Risk> {
    tries.progress.set_message("measuring the probability of the failure");
    let Decision { open, certain } = *decision;
    // If the interval is wide, the rise may be anywhere.
    let last = if open > certain / 2 { open } else { certain };
    let before = (0..POINTS - 1).map(|k| last - last / 3_u32.pow(k));
    let times = before.chain([last, certain]).map(|t| t.as_micros() as u64);
    let mut risks = Vec::from_iter(times.map(|t| Risk { t: t * 1000, failed: 0, tries: 0 }));
    risks.dedup_by_key(|risk| risk.t);
    let (count, next, risks) = (risks.len(), AtomicU64::new(0), Mutex::new(risks));
    // Go round-robin, so that all points have about the same number of trials at the deadline.
    tries.repeat(deadline, || {
        let next = next.fetch_add(1, Relaxed) as usize;
        let at = Duration::from_nanos(risks.lock().expect(UNPOISONED)[next % count].t);
        let has_room = next < count * FORKS as usize;
        if let Some(has_failed) = has_room.then(|| fails_after_fork(tries, best, at)).flatten() {
            let risk = &mut risks.lock().expect(UNPOISONED)[next % count];
            (risk.failed, risk.tries) = (risk.failed + u64::from(has_failed), risk.tries + 1);
        }
        has_room
    });
    risks.into_inner().expect(UNPOISONED).into_iter().filter(|risk| risk.tries > 0).collect()
}

/// Returns whether the run still fails if it is reseeded at `at`, or `None` if it hangs or aborts.
fn fails_after_fork(tries: &Tries, best: &Found<'_>, at: Duration) -> Option<bool> {
    match tries.run(&best.recipe.forked(at), 2 * best.time + Duration::from_secs(1)) {
        Tried::Failed(found) => Some(found.is_like(best)),
        Tried::Passed => Some(false),
        Tried::Useless(_) | Tried::Stopped => None,
    }
}
