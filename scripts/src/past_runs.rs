//! The results that `cargo test` and dstest have kept, and their sum for each test.

pub(crate) mod latest;

use std::fs;
use std::path::Path;
use std::time::SystemTime;

use record::FailureKind;
use record::batch::{Batch, Failure, OF_DSTEST, OF_TESTER};

use crate::cargo::Folders;

/// The runs of a test with the student's present code. If there are none, its latest batch.
#[derive(Debug, Default)]
pub(crate) struct Total {
    /// The name of the test's function.
    pub(crate) name: String,
    pub(crate) runs: u64,
    pub(crate) failed: u64,
    /// Checks without a result.
    pub(crate) unknown: u64,
    /// The mean lab time of a run.
    pub(crate) virtual_s: f64,
    /// The mean number of requests in a run.
    pub(crate) rpcs: f64,
    /// The first failure.
    pub(crate) failure: Option<Failure>,
    pub(crate) last_run: Option<SystemTime>,
    /// Whether the student has changed the code since these runs.
    pub(crate) is_outdated: bool,
}

/// Returns the batches of the workspace at `root`, the oldest first. Leaves out what is damaged,
/// such as half a line of a killed test.
pub(crate) fn read(root: &Path, folders: &Folders) -> Vec<Batch> {
    let text = fs::read(folders.target_directory.join(OF_DSTEST)).unwrap_or_default();
    let mut batches: Vec<Batch> = serde_json::from_slice(&text).unwrap_or_default();
    let build = folders.build_directory.as_ref().unwrap_or(&folders.target_directory);
    let files = fs::read_dir(build.join(OF_TESTER)).into_iter().flatten().flatten();
    for file in files.map(|file| file.path()).filter(|file| file.is_file()) {
        batches.extend(Batch::of_lines(&fs::read(file).unwrap_or_default()));
    }
    let real = |folder: &Path| folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
    let root = real(root);
    batches.retain(|batch| batch.workspace.as_ref().is_none_or(|own| real(own) == root));
    batches.retain(|batch| batch.failed <= batch.runs);
    batches.sort_by_key(|batch| batch.began);
    batches
}

/// Returns a batch of the test `a::NAME`, in which at most one run has failed.
#[cfg(test)]
pub(crate) fn example(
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

impl Total {
    /// Adds up the batches of a test, the oldest first. `changed` is the time of the last change
    /// of its code.
    pub(crate) fn of<'a>(
        name: String,
        batches: impl IntoIterator<Item = &'a Batch>,
        changed: Option<SystemTime>,
    ) -> Self {
        let own: Vec<&Batch> = batches.into_iter().filter(|batch| batch.runs > 0).collect();
        let current = own.iter().position(|batch| Some(batch.began) >= changed);
        let is_outdated = current.is_none();
        let mut total = Total { name, is_outdated, ..Total::default() };
        let mut failed_seeds = Vec::new();
        for batch in &own[current.unwrap_or(own.len().saturating_sub(1))..] {
            let seed = batch.failures.first().map(|failure| &failure.seed);
            // A student repeats a failed run many times, but it is still one run.
            if batch.runs > 1 || seed.is_none_or(|seed| !failed_seeds.contains(&seed)) {
                total.add(batch);
            }
            failed_seeds.extend(seed);
            total.last_run = Some(batch.began);
        }
        total
    }

    /// Returns whether the test has run, and has passed all these runs.
    pub(crate) fn has_passed(&self) -> bool {
        self.runs > 0 && self.failed == 0
    }

    pub(crate) fn fails_with(&self, kind: FailureKind) -> bool {
        self.failure.as_ref().is_some_and(|failure| failure.finding().kind == kind)
    }

    /// Returns whether another run can change the result: the code has changed, or the only
    /// failure may be due to a busy machine.
    pub(crate) fn is_due(&self) -> bool {
        self.is_outdated || (self.failed == 1 && self.fails_with(FailureKind::TimedOut))
    }

    fn add(&mut self, batch: &Batch) {
        self.runs = self.runs.saturating_add(batch.runs);
        self.failed = self.failed.saturating_add(batch.failed);
        self.unknown = self.unknown.saturating_add(batch.unknown);
        let share = batch.runs as f64 / self.runs as f64;
        self.virtual_s += (batch.virtual_s.mean - self.virtual_s) * share;
        self.rpcs += (batch.rpcs.mean - self.rpcs) * share;
        self.failure = self.failure.take().or_else(|| batch.failures.first().cloned());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn the_batches_of_the_present_code_add_up() {
        let at = |seconds| SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
        let failure = || Some(Failure::new(0x2a, "", None, String::new(), Default::default()));
        let batches = [(1, 50, None), (3, 1000, failure()), (4, 1, failure()), (5, 10, None)]
            .map(|(time, runs, failure)| example("raft", "x_2A", at(time), runs, failure));
        let total = |changed| {
            let total = Total::of(String::new(), &batches, Some(at(changed)));
            (total.runs, total.failed, total.failure.is_some(), total.is_outdated)
        };
        assert_eq!(total(2), (1010, 1, true, false), "a small batch hides no failure");
        assert_eq!(total(5), (10, 0, false, false), "the student has fixed the bug");
        assert_eq!(total(6), (10, 0, false, true));
    }

    #[test]
    fn the_lines_of_the_tester_are_read() {
        let sample = fs::read_to_string(handout::kit().unwrap().join("kit/record/src/batch.jsonl"));
        let (sample, build) = (sample.unwrap(), tempfile::tempdir().unwrap());
        fs::create_dir(build.path().join("lab-runs")).unwrap();
        fs::write(build.path().join("lab-runs/1.jsonl"), format!("{sample}{}", &sample[..90]))
            .unwrap();
        let build_directory = Some(build.path().to_owned());
        let folders = Folders { target_directory: "none".into(), build_directory };
        let total = Total::of(String::new(), &read("/labs".as_ref(), &folders), None);
        let Total { runs, failed, unknown, virtual_s, rpcs, .. } = total;
        assert_eq!((runs, failed, unknown, virtual_s, rpcs), (4, 1, 1, 2.5, 50.0));
        assert_eq!(total.failure.unwrap().headline(), "no leader (at a.rs:1:2)");
        assert!(read("/other".as_ref(), &folders).is_empty());
    }
}
