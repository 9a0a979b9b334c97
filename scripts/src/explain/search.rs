//! Finds a failure, a shorter run with the same failure, and the moment that decides it.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use super::recipe::{Recipe, any_seed, below};
use super::tries::{Found, NEVER, Tried, Tries};
use crate::dstest::workspace::Test;

/// One in this many tries uses another test of the lab.
const ELSEWHERE: u64 = 6;

/// A failure counts as certain at a time if this many forks at that time all fail.
const FORKS: u64 = 20;

/// The deciding moment is not narrowed down further than this.
pub(super) const RESOLUTION: Duration = Duration::from_micros(500);

const UNPOISONED: &str = "no thread panics with this lock";

/// The interval in which a failure has become certain.
#[derive(Clone, Copy, Debug)]
pub(super) struct Decision {
    /// With other random numbers from this time on, some run does not fail in this way.
    pub(super) open: Duration,
    /// With other random numbers from this time on, all runs fail in this way.
    pub(super) certain: Duration,
}

/// Returns the failure of a seed, or the first failure that random seeds give in this time.
pub(super) fn failure<'a>(
    tries: &Tries,
    tests: &'a [Test],
    seed: Option<u64>,
    time: Duration,
) -> Result<Found<'a>, String> {
    tries.progress.set_message("looking for a failure");
    let (next, found, useless) = (AtomicU64::new(0), Mutex::new(None), Mutex::new(Vec::new()));
    tries.repeat(Instant::now() + time, || {
        let next = next.fetch_add(1, Relaxed) as usize;
        if seed.is_some() && next >= tests.len() {
            return false;
        }
        let recipe = Recipe::new(&tests[next % tests.len()], seed.unwrap_or_else(any_seed));
        match tries.run(&recipe, NEVER) {
            Tried::Failed(failed) => _ = found.lock().expect(UNPOISONED).get_or_insert(*failed),
            Tried::Useless(why) => useless.lock().expect(UNPOISONED).push(why),
            Tried::Passed => {}
        }
        let useless = useless.lock().expect(UNPOISONED).len();
        found.lock().expect(UNPOISONED).is_none() && (useless < tests.len() || useless < next / 2)
    });
    found.into_inner().expect(UNPOISONED).ok_or_else(|| {
        let runs = tries.finish();
        useless.into_inner().expect(UNPOISONED).into_iter().next().unwrap_or(match seed {
            Some(seed) => {
                format!("seed {seed:#x} passes: leave out --seed to search for a failure")
            }
            None => format!("all {runs} runs have passed: there is nothing to explain"),
        })
    })
}

/// Tries random changes of the best run so far, and returns the best run.
pub(super) fn shrink<'a>(
    tries: &Tries,
    original: &Found<'a>,
    others: &'a [Test],
    deadline: Instant,
) -> Found<'a> {
    let has_history = original.failure.message.starts_with("history is not linearizable");
    let (shared, others) = (Mutex::new(original.clone()), Mutex::new(Vec::from_iter(others)));
    tries.repeat(deadline, || {
        let best = shared.lock().expect(UNPOISONED).clone();
        tries.progress.set_message(format!("{} RPCs instead of {}", best.rpcs, original.rpcs));
        let other = {
            let others = others.lock().expect(UNPOISONED);
            others.get(below(ELSEWHERE * others.len() as u64) as usize).copied()
        };
        let recipe = match other {
            Some(test) => best.recipe.moved_to(test),
            None => best.recipe.changed(best.time, best.faults, has_history),
        };
        // A run with fewer calls may take a little longer. Many short tries with new seeds find
        // an early failure sooner than a few long ones.
        let is_new = recipe.seed != best.recipe.seed && !has_history;
        let stop = best.time.mul_f64(1.2) / if is_new { 1 << below(4) } else { 1 };
        match tries.run(&recipe, stop + Duration::from_millis(100)) {
            Tried::Failed(found) if found.is_like(original) => {
                let mut best = shared.lock().expect(UNPOISONED);
                if found.cost() < best.cost() {
                    *best = *found;
                }
            }
            Tried::Useless(_) => others.lock().expect(UNPOISONED).retain(|&t| Some(t) != other),
            _ => {}
        }
        true
    });
    shared.into_inner().expect(UNPOISONED)
}

/// Narrows the deciding moment down by bisection.
pub(super) fn decision(tries: &Tries, best: &Found<'_>, deadline: Instant) -> Decision {
    tries.progress.set_message("looking for the deciding moment");
    let mut decision = Decision { open: Duration::ZERO, certain: best.time };
    while decision.certain - decision.open > RESOLUTION {
        let at = Duration::from_micros((decision.open + decision.certain).as_micros() as u64 / 2);
        let (failed, escaped) = (AtomicU64::new(0), AtomicBool::new(false));
        tries.repeat(deadline, || {
            match tries.run(&best.recipe.forked(at), 2 * best.time + Duration::from_secs(1)) {
                Tried::Failed(found) if found.is_like(best) => _ = failed.fetch_add(1, Relaxed),
                Tried::Useless(_) => {}
                _ => escaped.store(true, Relaxed),
            }
            !escaped.load(Relaxed) && failed.load(Relaxed) < FORKS
        });
        match (escaped.into_inner(), failed.into_inner()) {
            (true, _) => decision.open = at,
            (false, FORKS..) => decision.certain = at,
            _ => break,
        }
    }
    decision
}
