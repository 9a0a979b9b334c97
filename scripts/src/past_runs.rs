//! The results that `cargo test` and dstest have kept, and their sum for each test.
//!
//! `dstest/latest.rs` and the tester's `past_runs.rs` write them.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use serde::Deserialize;

use crate::cargo::Folders;

/// dstest's file in the target folder: a list of batches.
pub(crate) const OF_DSTEST: &str = "dstest.json";

/// The tester's folder in the build folder. Each line of its files is a batch.
const OF_TESTER: &str = "lab-runs";

/// The runs that one command has made of one test.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Batch {
    /// The tested code has all changes before this time. Earlier versions kept the end instead.
    #[serde(alias = "ended")]
    pub(crate) began: SystemTime,
    /// Workspaces can share a target folder. Files of earlier versions name no workspace.
    workspace: Option<PathBuf>,
    pub(crate) package: String,
    /// The path of the test in its binary.
    pub(crate) test: String,
    runs: u64,
    failed: u64,
    #[serde(default)]
    pub(crate) unknown: u64,
    virtual_s: Mean,
    rpcs: Mean,
    failures: Vec<Failure>,
}

#[derive(Clone, Copy, Debug, Deserialize)]
struct Mean {
    mean: f64,
}

/// A failed run.
#[derive(Clone, Debug, Default, Deserialize)]
pub(crate) struct Failure {
    pub(crate) seed: String,
    pub(crate) message: String,
    pub(crate) place: Option<String>,
    /// The command that repeats the run.
    pub(crate) replay: String,
}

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
        let text = fs::read(file).unwrap_or_default();
        let lines = text.split(|&byte| byte == b'\n');
        batches.extend(lines.filter_map(|line| serde_json::from_slice::<Batch>(line).ok()));
    }
    let real = |folder: &Path| folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
    let root = real(root);
    batches.retain(|batch| batch.workspace.as_ref().is_none_or(|own| real(own) == root));
    batches.retain(|batch| batch.failed <= batch.runs);
    batches.sort_by_key(|batch| batch.began);
    batches
}

#[cfg(test)]
impl Batch {
    pub(crate) fn example(
        package: &str,
        name: &str,
        began: SystemTime,
        runs: u64,
        failure: Option<Failure>,
    ) -> Self {
        let (package, test, one) = (package.to_owned(), format!("a::{name}"), Mean { mean: 1.0 });
        let (failed, failures) = (failure.is_some().into(), Vec::from_iter(failure));
        let (workspace, unknown, virtual_s, rpcs) = (None, 0, one, one);
        Batch { began, workspace, package, test, runs, failed, unknown, virtual_s, rpcs, failures }
    }
}

impl Failure {
    /// Returns the first line of the message, and the place.
    pub(crate) fn headline(&self) -> String {
        let place = self.place.as_ref().map(|place| format!(" (at {place})"));
        self.message.lines().next().unwrap_or_default().to_owned() + &place.unwrap_or_default()
    }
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
        let failure = || Some(Failure { seed: "0x2a".to_owned(), ..Failure::default() });
        let batches = [(1, 50, None), (3, 1000, failure()), (4, 1, failure()), (5, 10, None)]
            .map(|(time, runs, failure)| Batch::example("raft", "x_2A", at(time), runs, failure));
        let total = |changed| {
            let total = Total::of(String::new(), &batches, Some(at(changed)));
            (total.runs, total.failed, total.failure.is_some(), total.is_outdated)
        };
        assert_eq!(total(2), (1010, 1, true, false), "a small batch hides no failure");
        assert_eq!(total(5), (10, 0, false, false), "the student has fixed the bug");
        assert_eq!(total(6), (10, 0, false, true));
    }

    /// The tester has a test that writes the same sample.
    #[test]
    fn the_lines_of_the_tester_are_read() {
        let sample = fs::read_to_string(
            handout::kit().unwrap().join("kit/tester/src/report/past_runs.jsonl"),
        );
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
