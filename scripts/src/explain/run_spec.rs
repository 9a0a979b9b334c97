//! Specifies a run as a seed plus edits (`LAB_EDITS`), and mutates it randomly for shrinking.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::path::{Path, PathBuf};
use std::time::Duration;

use toolbox::runner::workspace::Test;

/// Tests have fewer clients than this, or too many to remove them one by one.
const MAX_CLIENTS: u64 = 20;

/// The edits that cap a test's parameters, each with the values that the search samples.
const LIMIT_CHOICES: [(&str, &[u64]); 3] = [
    ("servers", &[1, 1, 1, 1, 2, 3]),
    ("clients", &[1, 1, 2, 2, 3, 4]),
    ("ops", &[1, 2, 4, 8, 32, 256]),
];

/// Everything that determines a run.
#[derive(Clone, Debug)]
pub(super) struct RunSpec<'a> {
    pub(super) test: &'a Test,
    pub(super) seed: u64,
    /// The times at which the run is reseeded, each with its new seed.
    reseed_points: Vec<(Duration, u64)>,
    /// The indexes of the faults that a randomized fault test skips.
    skipped_faults: Vec<u64>,
    /// The faults from systematic fault injection, or the test's case, as edits.
    pub(super) injected_faults: Option<String>,
    /// Whether the network loses no messages.
    is_lossless: bool,
    /// The time at which the clients stop, so that the history is checked early.
    stop_time: Option<Duration>,
    /// The clients that make no calls.
    idle_clients: Vec<u64>,
    /// Some of [`LIMIT_CHOICES`], with their values.
    limits: BTreeMap<&'static str, u64>,
}

/// Returns a random number below `n`, or 0.
pub(super) fn random_below(n: u64) -> u64 {
    // Std's hash maps use random keys, so the hash of an empty input is a random number.
    RandomState::new().build_hasher().finish() % n.max(1)
}

fn random_time_before(time: Duration) -> Duration {
    Duration::from_micros(random_below(time.as_micros() as u64))
}

/// Returns a random seed that is short enough to type.
pub(super) fn random_seed() -> u64 {
    random_below(1 << 24)
}

impl<'a> RunSpec<'a> {
    pub(super) fn new(test: &'a Test, seed: u64) -> Self {
        let (reseed_points, skipped_faults, idle_clients, limits) = Default::default();
        RunSpec {
            test,
            seed,
            reseed_points,
            skipped_faults,
            injected_faults: None,
            is_lossless: false,
            stop_time: None,
            idle_clients,
            limits,
        }
    }

    /// Returns the spec of the one run of systematic fault injection that has these faults.
    pub(super) fn with_faults(&self, injected_faults: Option<String>) -> Self {
        RunSpec { injected_faults, ..self.clone() }
    }

    pub(super) fn has_injected_fault(&self) -> bool {
        let edits = self.injected_faults.as_deref().unwrap_or_default();
        edits.split(',').any(|edit| edit.starts_with("fault:"))
    }

    /// Returns a spec whose run is identical until `at`, and is then reseeded.
    pub(super) fn reseeded_at(&self, at: Duration) -> Self {
        let mut spec = self.clone();
        spec.reseed_points.retain(|&(earlier, _)| earlier < at);
        spec.reseed_points.push((at, random_seed()));
        spec
    }

    /// Returns a spec whose clients stop at this time.
    pub(super) fn with_stop_time(&self, at: Duration) -> Self {
        RunSpec { stop_time: Some(at), ..self.clone() }
    }

    /// Returns the time at which the clients stop in a run of this length.
    pub(super) fn stop_time_or(&self, length: Duration) -> Duration {
        self.stop_time.map_or(length, |end| end.min(length))
    }

    /// Returns a spec with different limits; `length` is the duration of this spec's run. A smaller
    /// system may need more time to fail, so its clients may stop later.
    pub(super) fn with_random_limits(&self, length: Duration) -> Self {
        let mut spec = match random_below(2) {
            0 => self.for_test(self.test, length),
            _ => self.reseeded_at(random_time_before(length)),
        };
        spec.stop_time = self.stop_time.map(|_| self.stop_time_or(length) * (1 << random_below(3)));
        spec.idle_clients.clear();
        spec.sample_limits();
        spec
    }

    /// Resamples most of the limits, which may also remove some.
    fn sample_limits(&mut self) {
        for (name, values) in LIMIT_CHOICES.into_iter().filter(|_| random_below(3) > 0) {
            match values.get(random_below(values.len() as u64 + 1) as usize) {
                Some(&max) => self.limits.insert(name, max),
                None => self.limits.remove(name),
            };
        }
    }

    /// Returns a random mutation that aims to fail before `goal`. This spec's run has `faults`
    /// faults.
    pub(super) fn mutated(&self, goal: Duration, faults: u64) -> Self {
        let mut spec = self.clone();
        spec.stop_time = self.stop_time.map(|_| goal);
        match random_below(if self.stop_time.is_some() { 9 } else { 6 }) {
            0 | 1 => {
                return RunSpec {
                    idle_clients: spec.idle_clients,
                    ..self.for_test(self.test, goal)
                };
            }
            2 if faults > 0 => {
                spec.skipped_faults.push(random_below(faults + self.skipped_faults.len() as u64));
            }
            2..=5 => spec = spec.reseeded_at(random_time_before(goal)),
            6 => spec.stop_time = Some(goal - random_time_before(random_time_before(goal))),
            _ => {
                let clients = 1 + random_below(MAX_CLIENTS);
                spec.idle_clients.extend((0..clients).filter(|_| random_below(3) == 0));
                spec.idle_clients.sort_unstable();
                spec.idle_clients.dedup();
            }
        }
        spec
    }

    /// Returns a spec for `test` with a new seed. Its end time, if it has one, becomes `goal`.
    pub(super) fn for_test(&self, test: &'a Test, goal: Duration) -> Self {
        let (end, is_lossless) = (self.stop_time.map(|_| goal), random_below(3) == 0);
        let limits = self.limits.clone();
        let mut spec =
            RunSpec { stop_time: end, is_lossless, limits, ..RunSpec::new(test, random_seed()) };
        if random_below(2) == 0 {
            spec.sample_limits();
        }
        spec
    }

    /// Returns the value of `LAB_EDITS`, with further edits.
    pub(super) fn format_edits(&self, more: &[String]) -> String {
        let reseed_points =
            self.reseed_points.iter().map(|(at, seed)| format!("fork:{}:{seed}", at.as_micros()));
        let skipped_faults = self.skipped_faults.iter().map(|fault| format!("skip:{fault}"));
        let end = self.stop_time.map(|at| format!("end:{}", at.as_micros()));
        let idle_clients = self.idle_clients.iter().map(|client| format!("mute:{client}"));
        let limits = self.limits.iter().map(|(name, max)| format!("{name}:{max}"));
        let lossless = self.is_lossless.then(|| "lossless".to_owned());
        let all = reseed_points
            .chain(self.injected_faults.clone())
            .chain(skipped_faults)
            .chain(limits)
            .chain(lossless)
            .chain(end)
            .chain(idle_clients)
            .chain(more.iter().cloned());
        Vec::from_iter(all).join(",")
    }

    /// Returns the path that the tester gives the run's bundle in a folder.
    pub(super) fn bundle_path(&self, folder: &Path) -> PathBuf {
        folder.join(format!("{}-{:#x}", self.test.name(), self.seed))
    }

    /// Returns `LAB_EDITS` for the command that repeats a run with this hash.
    pub(super) fn replay_edits(&self, hash: &str) -> String {
        let end = hash.get(hash.len().saturating_sub(8)..).unwrap_or_default();
        self.format_edits(&[format!("hash:{end}")])
    }
}
