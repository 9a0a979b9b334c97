//! Specifies a run as a seed plus edits (`LAB_EDITS`), and mutates it randomly for shrinking.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::runner::workspace::Test;

/// Tests have fewer clients than this, or too many to remove them one by one.
const CLIENTS: u64 = 20;

/// The edits that cap a test's parameters, each with the values that the search samples.
const LIMITS: [(&str, &[u64]); 3] = [
    ("servers", &[1, 1, 1, 1, 2, 3]),
    ("clients", &[1, 1, 2, 2, 3, 4]),
    ("ops", &[1, 2, 4, 8, 32, 256]),
];

/// Everything that determines a run.
#[derive(Clone, Debug)]
pub(super) struct Recipe<'a> {
    pub(super) test: &'a Test,
    pub(super) seed: u64,
    /// The times at which the run is reseeded, each with its new seed.
    forks: Vec<(Duration, u64)>,
    /// The indexes of the faults that a randomized fault test skips.
    skipped: Vec<u64>,
    /// The faults from systematic fault injection, as edits.
    pub(super) swept: Option<String>,
    /// Whether the network loses no messages.
    is_lossless: bool,
    /// The time at which the clients stop, so that the history is checked early.
    end: Option<Duration>,
    /// The clients that make no calls.
    muted: Vec<u64>,
    /// Some of [`LIMITS`], with their values.
    limits: BTreeMap<&'static str, u64>,
}

/// Returns a random number below `n`, or 0.
pub(super) fn below(n: u64) -> u64 {
    // Std's hash maps use random keys, so the hash of an empty input is a random number.
    RandomState::new().build_hasher().finish() % n.max(1)
}

/// Returns a random earlier time.
fn before(time: Duration) -> Duration {
    Duration::from_micros(below(time.as_micros() as u64))
}

/// Returns a random seed that is short enough to type.
pub(super) fn any_seed() -> u64 {
    below(1 << 24)
}

impl<'a> Recipe<'a> {
    pub(super) fn new(test: &'a Test, seed: u64) -> Self {
        let (forks, skipped, muted, limits) = Default::default();
        Recipe {
            test,
            seed,
            forks,
            skipped,
            swept: None,
            is_lossless: false,
            end: None,
            muted,
            limits,
        }
    }

    /// Returns the spec of the one run of systematic fault injection that has these faults.
    pub(super) fn with_swept(&self, swept: Option<String>) -> Self {
        Recipe { swept, ..self.clone() }
    }

    /// Returns a spec whose run is identical until `at`, and is then reseeded.
    pub(super) fn forked(&self, at: Duration) -> Self {
        let mut recipe = self.clone();
        recipe.forks.retain(|&(earlier, _)| earlier < at);
        recipe.forks.push((at, any_seed()));
        recipe
    }

    /// Returns a spec whose clients stop at this time.
    pub(super) fn ended(&self, at: Duration) -> Self {
        Recipe { end: Some(at), ..self.clone() }
    }

    /// Returns the time at which the clients stop in a run of this length.
    pub(super) fn end_or(&self, length: Duration) -> Duration {
        self.end.map_or(length, |end| end.min(length))
    }

    /// Returns a spec with different limits; `length` is the duration of this spec's run. A smaller
    /// system may need more time to fail, so its clients may stop later.
    pub(super) fn resized(&self, length: Duration) -> Self {
        let mut recipe = match below(2) {
            0 => self.moved_to(self.test, length),
            _ => self.forked(before(length)),
        };
        recipe.end = self.end.map(|_| self.end_or(length) * (1 << below(3)));
        recipe.muted.clear();
        recipe.draw_limits();
        recipe
    }

    /// Resamples most of the limits, which may also remove some.
    fn draw_limits(&mut self) {
        for (name, values) in LIMITS.into_iter().filter(|_| below(3) > 0) {
            match values.get(below(values.len() as u64 + 1) as usize) {
                Some(&most) => self.limits.insert(name, most),
                None => self.limits.remove(name),
            };
        }
    }

    /// Returns a random mutation that aims to fail before `goal`. This spec's run has `faults`
    /// faults.
    pub(super) fn changed(&self, goal: Duration, faults: u64) -> Self {
        let mut recipe = self.clone();
        recipe.end = self.end.map(|_| goal);
        match below(if self.end.is_some() { 9 } else { 6 }) {
            0 | 1 => return Recipe { muted: recipe.muted, ..self.moved_to(self.test, goal) },
            2 if faults > 0 => recipe.skipped.push(below(faults + self.skipped.len() as u64)),
            2..=5 => recipe = recipe.forked(before(goal)),
            6 => recipe.end = Some(goal - before(before(goal))),
            _ => {
                let clients = 1 + below(CLIENTS);
                recipe.muted.extend((0..clients).filter(|_| below(3) == 0));
                recipe.muted.sort_unstable();
                recipe.muted.dedup();
            }
        }
        recipe
    }

    /// Returns a spec for `test` with a new seed. If this spec stops its clients, they stop at
    /// `goal`.
    pub(super) fn moved_to(&self, test: &'a Test, goal: Duration) -> Self {
        let (end, is_lossless) = (self.end.map(|_| goal), below(3) == 0);
        let limits = self.limits.clone();
        let mut recipe = Recipe { end, is_lossless, limits, ..Recipe::new(test, any_seed()) };
        if below(2) == 0 {
            recipe.draw_limits();
        }
        recipe
    }

    /// Returns the value of `LAB_EDITS`, with further edits.
    pub(super) fn edits(&self, more: &[String]) -> String {
        let forks = self.forks.iter().map(|(at, seed)| format!("fork:{}:{seed}", at.as_micros()));
        let skipped = self.skipped.iter().map(|fault| format!("skip:{fault}"));
        let end = self.end.map(|at| format!("end:{}", at.as_micros()));
        let muted = self.muted.iter().map(|client| format!("mute:{client}"));
        let limits = self.limits.iter().map(|(name, most)| format!("{name}:{most}"));
        let lossless = self.is_lossless.then(|| "lossless".to_owned());
        let all = forks
            .chain(self.swept.clone())
            .chain(skipped)
            .chain(limits)
            .chain(lossless)
            .chain(end)
            .chain(muted)
            .chain(more.iter().cloned());
        Vec::from_iter(all).join(",")
    }

    /// Returns the path that the tester gives the run's bundle in a folder.
    pub(super) fn bundle_in(&self, folder: &Path) -> PathBuf {
        folder.join(format!("{}-{:#x}", self.test.name(), self.seed))
    }

    /// Returns `LAB_EDITS` for the command that repeats a run with this hash.
    pub(super) fn variable(&self, hash: &str) -> String {
        let end = hash.get(hash.len().saturating_sub(8)..).unwrap_or_default();
        self.edits(&[format!("hash:{end}")])
    }
}
