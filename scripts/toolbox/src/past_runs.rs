//! Reads the results that `cargo test` and dstest have stored, and totals them for each test.

pub mod store;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::time::SystemTime;

use record::FailureKind;
use record::batch::{self, Batch, Failure, LaterPasses, MANY_SEEDS, OF_DSTEST, OF_TESTER};
use record::code::Code;
use record::warning::WarnedRuns;

use crate::cargo::BuildDirs;
use crate::runner::names::needs_real_clock;
use crate::runner::workspace::Test;

/// The number of runs that confirm a fix in real time, where each run takes seconds.
pub const REAL_TIME_RUNS_FOR_FIX: u64 = 3;

/// The totals of a test's runs with the current code, or else with the most recently tested code.
#[derive(Debug, Default)]
pub struct TestHistory {
    /// The name of the test's function.
    pub name: String,
    pub runs: u64,
    pub failed: u64,
    pub undecided_checks: u64,
    pub warnings: Vec<WarnedRuns>,
    /// The mean duration of a run in virtual seconds.
    pub virtual_s: f64,
    /// The mean number of requests in a run.
    pub rpcs: f64,
    /// The latest failure with a report, which the student has just read. Without one, this is the
    /// latest failure with a diagnosis, or else the first.
    pub failure: Option<Failure>,
    pub last_run: Option<SystemTime>,
    /// Whether the student has changed the code since these runs.
    pub is_outdated: bool,
    /// Whether a run has passed, with any code.
    pub has_ever_passed: bool,
    pub open_failure: Option<OpenFailure>,
}

/// The failures of a test that no later batch has ruled out.
#[derive(Debug)]
pub struct OpenFailure {
    /// The rarest one.
    pub failure: Failure,
    /// The number of passing seeds that confirms a fix, unless several tests share that number.
    pub seeds: u64,
    /// Each version of the code that failed. Empty if a failure was intermittent or in real time.
    always_failed_with: BTreeSet<Code>,
}

impl OpenFailure {
    /// Returns the number of seeds to pass, including the failed one. Tests that failed in every
    /// run of the same code probably had one bug, so they share new seeds. `all` includes `self`.
    pub fn required_seeds(&self, all: &[&OpenFailure]) -> u64 {
        let sharing = |code| all.iter().filter(|it| it.always_failed_with.contains(code)).count();
        match self.always_failed_with.iter().map(sharing).min() {
            Some(tests @ 2..) => 1 + MANY_SEEDS.div_ceil(tests as u64),
            _ => self.seeds,
        }
    }
}

/// Returns the batches of the workspace at `root`, oldest first. Skips corrupt data, such as a
/// partial line from a killed test.
pub fn read(root: &Path, folders: &BuildDirs) -> Vec<Batch> {
    let mut batches = batch::load(&folders.target_directory.join(OF_DSTEST));
    let build = &folders.build_directory;
    let files = fs::read_dir(build.join(OF_TESTER)).into_iter().flatten().flatten();
    for file in files.map(|file| file.path()).filter(|file| file.is_file()) {
        batches.extend(batch::load(&file));
    }
    let is_own = |stored: &Path| is_same_workspace(stored, root, &folders.target_directory);
    batches.retain(|batch| batch.workspace.as_deref().is_none_or(is_own));
    batches.retain(|batch| batch.failed <= batch.runs);
    batches.sort_by_key(|batch| batch.began);
    batches
}

/// Returns whether a path stored in `target` refers to the workspace at `root`. Workspaces can
/// share a target folder, and renaming a workspace moves its target folder too.
pub(crate) fn is_same_workspace(stored: &Path, root: &Path, target: &Path) -> bool {
    let real = |folder: &Path| folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
    real(stored) == real(root) || !stored.exists() && real(target).starts_with(real(root))
}

/// Returns a batch of the test `a::NAME`, in which at most one run has failed. For tests.
pub fn example_batch(
    package: &str,
    name: &str,
    began: SystemTime,
    runs: u64,
    failure: Option<Failure>,
) -> Batch {
    let mut batch = Batch::new(began, package, &format!("a::{name}"));
    batch.runs = runs;
    batch.failed = failure.is_some().into();
    batch.failures.extend(failure);
    batch.virtual_s.mean = 1.0;
    batch.rpcs.mean = 1.0;
    batch
}

impl TestHistory {
    /// Adds up the batches of a test, the oldest first.
    pub fn new<'a>(
        name: String,
        batches: impl IntoIterator<Item = &'a Batch>,
        is_current: impl Fn(&Batch) -> bool,
    ) -> Self {
        let all: Vec<&Batch> = batches.into_iter().filter(|batch| batch.runs > 0).collect();
        let mut own = Vec::from_iter(all.iter().copied().filter(|batch| is_current(batch)));
        let is_outdated = own.is_empty();
        if let Some((last, earlier)) = all.split_last().filter(|_| is_outdated) {
            own.extend(earlier.iter().filter(|it| it.code.is_some() && it.code == last.code));
            own.push(last);
        }
        TestHistory {
            name,
            is_outdated,
            has_ever_passed: all.iter().any(|batch| batch.failed < batch.runs),
            open_failure: open_failure(&all),
            ..Self::total(own)
        }
    }

    fn total<'a>(batches: impl IntoIterator<Item = &'a Batch>) -> Self {
        let mut history = TestHistory::default();
        let mut failed_seeds = BTreeSet::new();
        for batch in batches {
            let seed = batch.failures.first().map(|failure| &failure.seed);
            // Replays of the same failed seed count as one run.
            if batch.runs > 1 || seed.is_none_or(|seed| !failed_seeds.contains(&seed)) {
                history.add(batch);
            }
            failed_seeds.extend(seed);
            history.last_run = Some(batch.began);
        }
        history
    }

    pub fn has_passed(&self) -> bool {
        self.runs > 0 && self.failed == 0
    }

    /// Returns whether a run has failed with the present code.
    pub fn fails_now(&self) -> bool {
        self.failed > 0 && !self.is_outdated
    }

    pub fn fails_with(&self, kind: FailureKind) -> bool {
        self.failure.as_ref().is_some_and(|failure| failure.finding().kind == kind)
    }

    /// Returns whether another run can change the result: the code has changed, or the only
    /// failure may be due to a busy machine.
    pub fn needs_rerun(&self) -> bool {
        self.is_outdated || (self.failed == 1 && self.fails_with(FailureKind::TimedOut))
    }

    fn add(&mut self, batch: &Batch) {
        self.runs = self.runs.saturating_add(batch.runs);
        self.failed = self.failed.saturating_add(batch.failed);
        self.undecided_checks = self.undecided_checks.saturating_add(batch.unknown);
        for warned in &batch.warnings {
            warned.add_to(&mut self.warnings);
        }
        let share = batch.runs as f64 / self.runs as f64;
        self.virtual_s += (batch.virtual_s.mean - self.virtual_s) * share;
        self.rpcs += (batch.rpcs.mean - self.rpcs) * share;
        // A later diagnosis replaces an earlier one, unless only the earlier one had a report.
        let has_report = |it: &Failure| it.finding().diagnosis.map(|it| !it.is_duplicate);
        if let Some(failure) = batch.failures.first()
            && self.failure.as_ref().is_none_or(|old| {
                has_report(failure).is_some_and(|has| has || has_report(old) != Some(true))
            })
        {
            self.failure = Some(failure.clone());
        }
    }
}

/// Returns the failures after which no batch has passed enough seeds.
fn open_failure(batches: &[&Batch]) -> Option<OpenFailure> {
    let mut by_code: BTreeMap<_, Vec<&Batch>> = BTreeMap::new();
    for batch in batches {
        by_code.entry(&batch.code).or_default().push(batch);
    }
    let totals =
        BTreeMap::from_iter(by_code.into_iter().map(|(code, own)| (code, TestHistory::total(own))));
    let mut may_share = true;
    let mut open = Vec::new();
    let mut later = LaterPasses::default();
    for batch in batches.iter().rev() {
        later.add(batch);
        let total = &totals[&batch.code];
        let mut seeds = seeds_for_fix(batch, total);
        if seeds > 0 && needs_real_clock(&Test::new(&batch.package, &batch.test)) {
            seeds = REAL_TIME_RUNS_FOR_FIX;
            may_share = false;
        }
        if seeds > 0 && !later.outrun(batch, seeds) {
            open.push((batch, seeds));
            may_share &= total.failed == total.runs;
        }
    }
    let codes: Option<BTreeSet<Code>> = open.iter().map(|(batch, _)| batch.code.clone()).collect();
    let always_failed_with = codes.filter(|_| may_share).unwrap_or_default();
    let (batch, seeds) = open.into_iter().rev().max_by_key(|(_, seeds)| *seeds)?;
    Some(OpenFailure { failure: batch.failures[0].clone(), seeds, always_failed_with })
}

/// Returns the seeds that a fix of this batch's failure needs, given all runs with the same code.
fn seeds_for_fix(batch: &Batch, total: &TestHistory) -> u64 {
    if batch.failed == 0 || batch.code.is_none() {
        return batch.seeds_for_fix();
    }
    let mut merged = batch.clone();
    merged.runs = total.runs;
    merged.failed = total.failed;
    merged.seeds_for_fix().max(batch.seeds_for_fix())
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) fn code_version(version: u8) -> Code {
        serde_json::from_value(serde_json::json!({"raft": version.to_string()})).unwrap()
    }

    /// Returns what a store keeps. Each batch has a version of the code, its runs, and whether one of
    /// them has failed.
    fn stored(batches: &[(u8, u64, bool)]) -> Vec<Batch> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("runs.jsonl");
        for &(version, runs, fails) in batches {
            let failure = Failure::new(0x2a, "", None, String::new(), Default::default());
            let mut new =
                example_batch("raft", "x_2A", SystemTime::now(), runs, fails.then_some(failure));
            new.code = Some(code_version(version));
            new.workspace = Some("/labs".into());
            batch::save(&file, vec![new], &|_| true, None).unwrap();
        }
        batch::load(&file)
    }

    fn history(batches: &[(u8, u64, bool)], present: u8) -> TestHistory {
        TestHistory::new(String::new(), &stored(batches), |batch| {
            batch.code == Some(code_version(present))
        })
    }

    #[test]
    fn the_batches_of_the_present_code_add_up() {
        let sum = |batches, present| {
            let history = history(batches, present);
            (history.runs, history.failed, history.is_outdated)
        };
        let batches =
            [(1, 50, false), (2, 1000, true), (2, 1, true), (2, 10, false), (3, 5, false)];
        assert_eq!(sum(&batches[..4], 2), (1010, 1, false), "a small batch hides no failure");
        assert_eq!(sum(&batches[..4], 3), (1010, 1, true), "nor does an edit");
        assert_eq!(sum(&batches, 3), (5, 0, false));
        assert_eq!(sum(&batches, 2), (1010, 1, false), "the student has undone the edit");
    }

    #[test]
    fn a_failure_stays_until_many_seeds_pass_with_other_code() {
        for (batches, seeds) in [
            (&[(1, 1, true), (2, 1, false)][..], Some(100)),
            (&[(1, 1, true), (2, 99, false), (2, 1, false)], Some(100)),
            (&[(1, 1, true), (1, 500, false), (2, 1, false)], Some(1000)),
            (&[(1, 561, false), (1, 1, true), (2, 600, false)], Some(1000)),
            (&[(1, 30, false), (1, 30, false), (1, 1, true), (2, 100, false)], Some(183)),
            (&[(1, 60, false), (1, 1, true), (1, 1, true), (2, 183, false)], None),
            (&[(2, 500, false), (1, 1, true), (2, 1, false)], Some(100)),
            (&[(1, 50, true), (2, 1, true), (3, 100, false)], Some(150)),
            (&[(1, 9000, true), (2, 1000, false)], None),
            (&[(1, 1, true), (2, 100, false), (3, 1, false)], None),
        ] {
            let open_failure = history(batches, 2).open_failure;
            assert_eq!(open_failure.map(|it| it.seeds), seeds, "{batches:?}");
        }
    }

    #[test]
    fn the_runs_in_both_stores_show_how_rare_a_failure_is() {
        let mut batches = vec![(1, 100, false); 5];
        batches.push((2, 300, false));
        for passes in [stored(&[(1, 561, false), (2, 600, false)]), stored(&batches)] {
            let failure = stored(&[(1, 1, true), (2, 100, false)]);
            let history = TestHistory::new(String::new(), passes.iter().chain(&failure), |_| false);
            assert_eq!(history.open_failure.map(|it| it.seeds), Some(1000));
        }
    }

    #[test]
    fn intermittent_or_lone_failures_need_the_full_seed_count() {
        let other = history(&[(2, 1, true), (4, 1, true)], 9).open_failure.unwrap();
        for (batches, seeds) in [
            (&[(1, 1, false), (2, 1, true), (9, 1, false)][..], 51),
            (&[(2, 1, true), (4, 1, true), (9, 1, false)], 51),
            (&[(2, 1, false), (2, 1, true), (9, 1, false)], 100),
            (&[(1, 5, true), (2, 1, true), (9, 1, false)], 100),
            (&[(1, 1, true), (2, 1, true), (9, 1, false)], 100),
            (&[(2, 1, true), (3, 1, true), (4, 1, true)], 100),
            (&[(1, 1, true), (3, 100, false), (4, 1, true)], 51),
        ] {
            let own = history(batches, 9).open_failure.unwrap();
            assert_eq!(own.required_seeds(&[&own, &other]), seeds, "{batches:?}");
        }
    }

    /// With cubic time, this test would never end.
    #[test]
    fn many_failed_runs_are_stored_and_added_up() {
        let failed = |seed: u64| {
            let failure = Failure::new(seed, "", None, String::new(), Default::default());
            let mut batch = example_batch("raft", "x_2A", SystemTime::now(), 1, Some(failure));
            batch.code = Some(code_version((seed / 15_000) as u8));
            batch.workspace = Some("/labs".into());
            batch
        };
        let file = tempfile::tempdir().unwrap();
        let file = file.path().join("runs.jsonl");
        fs::write(&file, String::from_iter((0..30_000).flat_map(|it| failed(it).line()))).unwrap();
        batch::save(&file, vec![failed(30_000)], &|_| true, None).unwrap();
        let history = TestHistory::new(String::new(), &batch::load(&file), |_| true);
        let open = history.open_failure.unwrap();
        assert_eq!((history.failed, open.required_seeds(&[&open, &open])), (30_001, 51));
    }

    #[test]
    fn a_test_with_processes_is_repeated_three_times() {
        for (test, seeds) in
            [("wc_MR", 3), ("indexer_survives_kill_9_X", 3), ("simulated_a_X", 100)]
        {
            let failure = Failure::new(1, "", None, String::new(), Default::default());
            let mut batch = example_batch("mapreduce", test, SystemTime::now(), 1, Some(failure));
            batch.code = Some(code_version(1));
            assert_eq!(open_failure(&[&batch]).map(|it| it.seeds), Some(seeds), "{test}");
        }
    }

    #[test]
    fn results_stored_by_cargo_test_are_read() {
        let sample = include_str!("../../../kit/record/src/batch.jsonl");
        let build = tempfile::tempdir().unwrap();
        fs::create_dir(build.path().join("lab-runs")).unwrap();
        fs::write(build.path().join("lab-runs/1.jsonl"), format!("{sample}{}", &sample[..90]))
            .unwrap();
        let build_directory = build.path().to_owned();
        let folders = BuildDirs { target_directory: "none".into(), build_directory };
        let history = TestHistory::new(String::new(), &read("/labs".as_ref(), &folders), |_| true);
        let TestHistory { runs, failed, undecided_checks: unknown, virtual_s, rpcs, .. } = history;
        assert_eq!((runs, failed, unknown, virtual_s, rpcs), (4, 1, 1, 2.5, 50.0));
        assert_eq!(history.failure.unwrap().headline(), "no leader (at a.rs:1:2)");
        assert!(read("/other".as_ref(), &folders).is_empty());
    }
}
