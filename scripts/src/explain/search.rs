//! Finds a failure, shrinks its run, and bisects for the time at which it becomes inevitable.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use record::story::Risk;
use toolbox::runner::workspace::Test;

use super::run_spec::{RunSpec, random_below, random_seed};
use super::trials::{FailedRun, NO_TIME_LIMIT, Trial, Trials};

/// One in this many trials uses a different test of the lab.
const OTHER_TEST_ONE_IN: u64 = 4;

/// Mutation trials get this many times as much time as trials with different limits.
const MUTATION_TIME_RATIO: u64 = 2;

/// Added to a trial's virtual time limit, which is a multiple of the best run's duration.
const TIME_SLACK: Duration = Duration::from_secs(2);

/// Starting a process costs about as much as this many RPCs.
const SPAWN_COST_RPCS: u64 = 60;

/// A failure counts as inevitable at a time if this many forks at that time all fail.
const TRIALS_PER_POINT: u64 = 20;

/// The number of points in time at which the failure's probability is measured.
const PROBABILITY_SAMPLE_POINTS: u32 = 8;

/// The bisection stops at an interval of this length.
pub(super) const BISECT_RESOLUTION: Duration = Duration::from_micros(500);

const LOCK_INVARIANT: &str = "no thread panics with this lock";

/// The critical interval of a run, in which its failure becomes inevitable.
#[derive(Clone, Copy, Debug)]
pub(super) struct CriticalInterval {
    /// Some run that is reseeded at this time avoids the failure.
    pub(super) avoidable_at: Duration,
    /// All sampled runs that are reseeded at this time have the failure.
    pub(super) inevitable_at: Duration,
}

impl CriticalInterval {
    /// Returns the interval that is known without a search: the whole run.
    pub(super) fn whole_run(run: &FailedRun<'_>) -> Self {
        CriticalInterval { avoidable_at: Duration::ZERO, inevitable_at: run.virtual_time }
    }

    /// Returns the bounds in nanoseconds, if the interval is at most a tenth of the run's `length`.
    pub(super) fn bounds_if_narrow(&self, length: Duration) -> Option<(u64, u64)> {
        let CriticalInterval { avoidable_at, inevitable_at } = *self;
        let is_narrow = !avoidable_at.is_zero()
            && inevitable_at - avoidable_at <= (length / 10).max(BISECT_RESOLUTION);
        is_narrow.then_some((avoidable_at.as_nanos() as u64, inevitable_at.as_nanos() as u64))
    }
}

/// Returns the failed run for `seed`, or else the first that random seeds find before the deadline.
pub(super) fn find_failure<'a>(
    trials: &Trials,
    tests: &'a [Test],
    seed: Option<u64>,
    deadline: Instant,
) -> Result<FailedRun<'a>> {
    trials.progress.set_message("looking for a failure");
    let (next, found, unusable) = (AtomicU64::new(0), Mutex::new(None), Mutex::new(Vec::new()));
    let passed = AtomicU64::new(0);
    trials.repeat_on_all_cores(deadline, || {
        let next = next.fetch_add(1, Relaxed) as usize;
        if seed.is_some() && next >= tests.len() {
            return false;
        }
        let spec = RunSpec::new(&tests[next % tests.len()], seed.unwrap_or_else(random_seed));
        match trials.run_test(&spec) {
            Trial::Failed(failed) => _ = found.lock().expect(LOCK_INVARIANT).get_or_insert(*failed),
            Trial::Unusable(why) => unusable.lock().expect(LOCK_INVARIANT).push(why),
            Trial::Passed => _ = passed.fetch_add(1, Relaxed),
            Trial::Stopped => {}
        }
        let unusable = unusable.lock().expect(LOCK_INVARIANT).len();
        found.lock().expect(LOCK_INVARIANT).is_none()
            && (unusable < tests.len() || unusable < next / 2)
    });
    found.into_inner().expect(LOCK_INVARIANT).with_context(|| {
        trials.finish();
        let runs = passed.into_inner();
        let needed = if seed.is_some() { tests.len() as u64 } else { 1 };
        unusable.into_inner().expect(LOCK_INVARIANT).into_iter().next().unwrap_or(match seed {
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
fn minimize_stop_time<'a>(
    trials: &Trials,
    original: &FailedRun<'a>,
    deadline: Instant,
) -> Option<FailedRun<'a>> {
    if !original.has_wrong_result() {
        return None;
    }
    let (mut right, mut wrong, mut best) =
        (Duration::ZERO, original.spec.stop_time_or(original.virtual_time), None);
    while wrong - right > BISECT_RESOLUTION.max(wrong / 50) && trials.has_time(deadline) {
        // Short trials are cheap, so try early stop times first.
        let at = Duration::from_micros((right + wrong).as_micros() as u64 / 2);
        let at = at.min(4 * right + Duration::from_millis(500));
        match trials.run(&original.spec.with_stop_time(at), NO_TIME_LIMIT) {
            Trial::Failed(found) if found.has_wrong_history() && found.fails_like(original) => {
                (wrong, best) = (at, Some(*found));
            }
            // The test has no recorded calls, so nothing ends early.
            Trial::Failed(found) if found.hash == original.hash && right.is_zero() => break,
            _ => right = at,
        }
    }
    // An end time makes the trials of other tests check their histories early too.
    let mut whole = original.clone();
    whole.spec = original
        .spec
        .with_stop_time(original.spec.stop_time_or(original.virtual_time + BISECT_RESOLUTION));
    best.or(Some(whole))
}

/// Samples the number by which a trial divides the best run's duration: 1, 2, 4 and so on. Each
/// divisor gets about the same total time, so there are many short trials and few long ones.
fn sample_time_divisor(rpcs: u64) -> u32 {
    let parts = (0..20)
        .map(|k| 1 << k)
        .take_while(|&parts| parts == 1 || rpcs / parts >= SPAWN_COST_RPCS / 2);
    let weights =
        Vec::from_iter(parts.map(|parts| (parts, (1 << 40) / (rpcs / parts + SPAWN_COST_RPCS))));
    let mut left = random_below(weights.iter().map(|(_, weight)| weight).sum());
    let chosen = weights.iter().find(|(_, weight)| {
        let is_chosen = left < *weight;
        left = left.saturating_sub(*weight);
        is_chosen
    });
    chosen.map_or(1, |&(parts, _)| parts as u32)
}

/// Tries random mutations of the best run so far, and returns the best run.
pub(super) fn shrink<'a>(
    trials: &Trials,
    original: &FailedRun<'a>,
    others: &'a [Test],
    deadline: Instant,
) -> FailedRun<'a> {
    let first = minimize_stop_time(trials, original, deadline).unwrap_or_else(|| original.clone());
    let (shared, others) = (Mutex::new(first.clone()), Mutex::new(Vec::from_iter(others)));
    // Trials with different limits take longer than most, so budget them by time.
    let [resizing, changing] = [(); 2].map(|()| AtomicU64::new(0));
    trials.repeat_on_all_cores(deadline, || {
        let (best, begin) = (shared.lock().expect(LOCK_INVARIANT).clone(), Instant::now());
        trials.progress.set_message(format!("the shortest run has {} RPCs", best.rpcs));
        let (found, spent) =
            match MUTATION_TIME_RATIO * resizing.load(Relaxed) < changing.load(Relaxed) {
                true => (try_random_limits(trials, &best, deadline), &resizing),
                false => (try_mutation(trials, &best, &others), &changing),
            };
        spent.fetch_add(begin.elapsed().as_micros() as u64, Relaxed);
        let mut best = shared.lock().expect(LOCK_INVARIANT);
        if let Some(found) = found.filter(|new| new.fails_like(&first) && new.cost() < best.cost())
        {
            *best = found;
        }
        true
    });
    shared.into_inner().expect(LOCK_INVARIANT)
}

/// Tries different numbers of servers, clients and operations, and returns the run if it fails.
fn try_random_limits<'a>(
    trials: &Trials,
    best: &FailedRun<'a>,
    deadline: Instant,
) -> Option<FailedRun<'a>> {
    let spec = best.spec.with_random_limits(best.virtual_time);
    let Trial::Failed(found) =
        trials.run_limited(&spec, 4 * best.virtual_time + TIME_SLACK, 2 * best.rpcs)
    else {
        return None;
    };
    let earlier = found.has_wrong_history().then(|| minimize_stop_time(trials, &found, deadline));
    Some(earlier.flatten().unwrap_or(*found))
}

/// Tries a mutation of the best run or a different test, and returns the run if it fails. Removes
/// an unusable test from `others`.
fn try_mutation<'a>(
    trials: &Trials,
    best: &FailedRun<'a>,
    others: &Mutex<Vec<&'a Test>>,
) -> Option<FailedRun<'a>> {
    let other = {
        let others = others.lock().expect(LOCK_INVARIANT);
        others.get(random_below(OTHER_TEST_ONE_IN * others.len() as u64) as usize).copied()
    };
    let parts = sample_time_divisor(best.rpcs);
    let goal = best.spec.stop_time_or(best.virtual_time) / parts;
    let spec = match other {
        Some(test) => best.spec.for_test(test, goal),
        None => best.spec.mutated(goal, best.faults),
    };
    // Calls are not spread evenly, and a run with fewer calls may take longer.
    let calls = best.rpcs.min(2 * best.rpcs / u64::from(parts));
    match trials.run_limited(&spec, 2 * best.virtual_time + TIME_SLACK, calls) {
        Trial::Failed(found) => return Some(*found),
        Trial::Unusable(_) => others.lock().expect(LOCK_INVARIANT).retain(|&t| Some(t) != other),
        Trial::Passed | Trial::Stopped => {}
    }
    None
}

/// Finds the critical interval by bisection.
pub(super) fn bisect(trials: &Trials, best: &FailedRun<'_>, deadline: Instant) -> CriticalInterval {
    trials.progress.set_message("finding when the failure becomes inevitable");
    let mut interval = CriticalInterval::whole_run(best);
    // Many failures are inevitable from the start, so check that first.
    let mut at = Duration::ZERO;
    while interval.inevitable_at - interval.avoidable_at > BISECT_RESOLUTION {
        let (failed, escaped) = (AtomicU64::new(0), AtomicBool::new(false));
        trials.repeat_on_all_cores(deadline, || {
            match fails_after_reseed(trials, best, at) {
                Some(true) => _ = failed.fetch_add(1, Relaxed),
                Some(false) => escaped.store(true, Relaxed),
                None => {}
            }
            !escaped.load(Relaxed) && failed.load(Relaxed) < TRIALS_PER_POINT
        });
        match (escaped.into_inner(), failed.into_inner()) {
            (true, _) => interval.avoidable_at = at,
            (false, TRIALS_PER_POINT..) => interval.inevitable_at = at,
            _ => break,
        }
        at = Duration::from_micros(
            (interval.avoidable_at + interval.inevitable_at).as_micros() as u64 / 2,
        );
    }
    interval
}

/// Measures how the failure's probability rises, sampling more densely near the critical interval.
pub(super) fn measure_failure_rates(
    trials: &Trials,
    best: &FailedRun<'_>,
    interval: &CriticalInterval,
    deadline: Instant,
) -> Vec<Risk> {
    trials.progress.set_message("measuring the probability of the failure");
    let CriticalInterval { avoidable_at, inevitable_at } = *interval;
    // If the interval is wide, the rise may be anywhere.
    let last = if avoidable_at > inevitable_at / 2 { avoidable_at } else { inevitable_at };
    let before = (0..PROBABILITY_SAMPLE_POINTS - 1).map(|k| last - last / 3_u32.pow(k));
    let times = before.chain([last, inevitable_at]).map(|t| t.as_micros() as u64);
    let mut risks = Vec::from_iter(times.map(|t| Risk { t: t * 1000, failed: 0, tries: 0 }));
    risks.dedup_by_key(|risk| risk.t);
    let (count, next, risks) = (risks.len(), AtomicU64::new(0), Mutex::new(risks));
    // Go round-robin, so that all points have about the same number of trials at the deadline.
    trials.repeat_on_all_cores(deadline, || {
        let next = next.fetch_add(1, Relaxed) as usize;
        let at = Duration::from_nanos(risks.lock().expect(LOCK_INVARIANT)[next % count].t);
        let has_room = next < count * TRIALS_PER_POINT as usize;
        if let Some(has_failed) = has_room.then(|| fails_after_reseed(trials, best, at)).flatten() {
            let risk = &mut risks.lock().expect(LOCK_INVARIANT)[next % count];
            (risk.failed, risk.tries) = (risk.failed + u64::from(has_failed), risk.tries + 1);
        }
        has_room
    });
    risks.into_inner().expect(LOCK_INVARIANT).into_iter().filter(|risk| risk.tries > 0).collect()
}

/// Returns whether the run still fails if it is reseeded at `at`, or `None` if it hangs or aborts.
fn fails_after_reseed(trials: &Trials, best: &FailedRun<'_>, at: Duration) -> Option<bool> {
    match trials.run(&best.spec.reseeded_at(at), 2 * best.virtual_time + Duration::from_secs(1)) {
        Trial::Failed(found) => Some(found.fails_like(best)),
        Trial::Passed => Some(false),
        Trial::Unusable(_) | Trial::Stopped => None,
    }
}
