//! Keeps the results of `cargo test` for `lab status`.
//!
//! Each test of each binary has a file in the folder `lab-runs` of Cargo's build folder, with a
//! line of JSON for each batch. The results only inform the student, so no error fails a test.

#![expect(clippy::disallowed_types, clippy::disallowed_methods, reason = "files have real times")]

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use labrt::{Clock, Config, Failure};
use real_lazy_static::lazy_static;
use record::batch::{self, Batch, OF_SEEDS, OF_TESTER};
use record::code::{Code, Present, built};
use record::line::BUILD_CHECKED_VAR;
use record::warning::WarnedRuns;

use crate::program::early_exit;
use crate::program::invocation::invocation;
use crate::program::test_name::TestName;
use crate::report::diagnosis;
use crate::report::outcome::{FailedRun, Outcome};
use tester_core::run::console;
use tester_core::run::locks::Shared;
use tester_core::run::options::{RunOptions, workspace_file};

/// The sums of the batches that have not ended, by the path of their test.
static BATCH_TOTALS: Shared<BTreeMap<String, BatchTotals>> = Shared::new(BTreeMap::new());

lazy_static! {
    static ref BUILD: Option<Build> = Build::current();
    static ref SOURCE_HASHES: Code = BUILD.as_ref().map_or_default(Build::source_hashes);
    static ref TIMESTAMPS: Option<built::Timestamps> =
        BUILD.as_ref().map(|build| built::Timestamps::read(&build.binary, &build.lab_dirs));
}

#[derive(Default)]
struct BatchTotals {
    runs: u64,
    inconclusive: u64,
    warnings: Vec<WarnedRuns>,
    virtual_s: f64,
    rpcs: u64,
}

impl BatchTotals {
    fn add_run(&mut self, outcome: &Outcome) {
        let counts = &outcome.run().counts;
        self.runs += 1;
        if let Some(warned) = outcome.warning() {
            warned.add_to(&mut self.warnings);
        }
        self.inconclusive += counts.inconclusive_checks;
        self.virtual_s += counts.time.as_secs_f64();
        self.rpcs += counts.totals.unwrap_or_default().rpcs;
    }
}

/// The test binary that runs.
struct Build {
    binary: PathBuf,
    workspace: PathBuf,
    /// The folders of the tested lab, and then of the labs that it needs.
    lab_dirs: Vec<PathBuf>,
    results_dir: PathBuf,
    started_at: SystemTime,
}

/// Hashes the sources before the first run. Later, they may be newer than this binary. Ends the
/// process if Cargo has missed a change.
pub(crate) fn hash_sources() {
    real_lazy_static::initialize(&TIMESTAMPS);
    real_lazy_static::initialize(&SOURCE_HASHES);
}

/// Calls [`hash_sources`] before `main`, so that a student's plain `#[test]` is covered too.
pub(crate) fn check_workspace() {
    let is_checked = std::env::var_os(BUILD_CHECKED_VAR).is_some();
    if !is_checked && !invocation().has_any(&["--list"]) && workspace_file().is_some() {
        // SAFETY: before `main`, the process has only one thread.
        unsafe { std::env::set_var(BUILD_CHECKED_VAR, "1") };
        hash_sources();
    }
}

/// Fails the calling test without a result if a rebuild has replaced the binaries that it starts.
/// The tools, which read `LAB_REPORT`, check this themselves.
pub(crate) fn stop_if_rebuilt(test: &str) {
    if RunOptions::from_env().report.is_none()
        && let Some(Err(error)) = TIMESTAMPS.as_ref().map(built::Timestamps::check)
    {
        console::print_wrapped(format!("error: {test} stops: {error}\n"));
        std::panic::resume_unwind(Box::new(error.to_string()));
    }
}

/// Counts a run. The last run of a batch writes the batch's line.
pub(crate) fn add(outcome: &Outcome, is_duplicate: bool) {
    if !is_tracked(RunOptions::from_env()) {
        return;
    }
    let ended = BATCH_TOTALS.with(|sums| {
        let sum = sums.entry(outcome.run().test.path.clone()).or_default();
        sum.add_run(outcome);
        let is_last = sum.runs == outcome.run().options.runs || outcome.failure().is_some();
        is_last.then(|| std::mem::take(sum))
    });
    if let (Some(sum), Some(build)) = (ended, &*BUILD) {
        let _ = build.write(outcome, is_duplicate, &sum, None);
    }
}

/// Replaces a failure that was stored before its replay.
pub(crate) fn replace(first: &FailedRun, replayed: &Outcome) {
    if is_tracked(RunOptions::from_env())
        && RunOptions::edits().text.is_empty()
        && let Some(build) = &*BUILD
    {
        let mut sum = BatchTotals::default();
        sum.add_run(replayed);
        let _ = build.write(replayed, false, &sum, Some(&stored_failure(first, true)));
    }
}

fn stored_failure(failed: &FailedRun, is_duplicate: bool) -> batch::Failure {
    let mut finding = diagnosis::stored_finding(failed);
    if let Some(diagnosis) = &mut finding.diagnosis {
        diagnosis.is_duplicate = is_duplicate;
    }
    let Failure { message, location, .. } = &failed.failure;
    batch::Failure::new(
        failed.run.seed(),
        message,
        location.clone(),
        failed.replay_command(),
        finding,
    )
}

/// Stores runs of one test as a batch of their own. Only the last one may have failed.
pub(crate) fn add_batch(outcomes: &[Outcome]) {
    if is_tracked(RunOptions::from_env())
        && let Some(last) = outcomes.last()
        && let Some(Ok(())) = TIMESTAMPS.as_ref().map(built::Timestamps::check)
        && let Some(build) = &*BUILD
    {
        let mut sum = BatchTotals::default();
        for outcome in outcomes {
            sum.add_run(outcome);
        }
        let _ = build.write(last, false, &sum, None);
    }
}

/// Returns the file for the failed seeds of a test. All builds of the test share it.
pub(super) fn failed_seeds_path(test: &TestName) -> Option<PathBuf> {
    let build = BUILD.as_ref()?;
    let stem = lints::test_crate_name(&build.binary)?;
    let mut name = DefaultHasher::new();
    (&build.workspace, &test.package, stem, &test.path).hash(&mut name);
    Some(build.results_dir.with_file_name(OF_SEEDS).join(format!("{:016x}", name.finish())))
}

/// Returns whether runs with these options count. dstest, which reads `LAB_REPORT`, keeps its
/// own results. In real time, or with another limit, correct code may fail.
fn is_tracked(options: &RunOptions) -> bool {
    let Config { clock, limit, .. } = options.config;
    options.report.is_none() && clock == Clock::Virtual && limit == Config::default().limit
}

/// Returns the build folder of Cargo that contains a binary.
pub(super) fn build_folder(binary: &Path) -> Option<&Path> {
    // Cargo keeps this file at the top of its build folder, for all profiles and targets.
    binary.ancestors().find(|folder| folder.join(".rustc_info.json").exists())
}

impl Build {
    fn current() -> Option<Self> {
        let binary = std::env::current_exe().ok()?;
        let package = invocation().package_dir.as_ref()?;
        let workspace = lints::workspace_of(package);
        let lab_dirs = lints::with_dependencies(package, workspace);
        let results_dir = build_folder(&binary)?.join(OF_TESTER);
        let started_at = SystemTime::now();
        Some(Build { results_dir, workspace: workspace.to_owned(), lab_dirs, binary, started_at })
    }

    /// Hashes the binary's sources. The result is empty if they changed after the build.
    fn source_hashes(&self) -> Code {
        let code = Present::at(&self.workspace).code(&self.lab_dirs);
        let changes = built::check(&self.binary, &self.workspace, &self.lab_dirs);
        if let Some(error) = &changes.error {
            console::print(format!("error: {error}\n"));
            early_exit::end_process(early_exit::FAILURE_STATUS);
        }
        if let Some(file) = changes.missed.first() {
            let file = printing::escaped_name(file.trim_prefix(&self.workspace));
            console::print_wrapped(format!(
                "warning: Cargo may have missed a change of {file}, which is older than the build. \
                 These tests may run your earlier code, and do not count: run `cargo clean`.\n"
            ));
        }
        if changes == built::Changes::default() { code } else { Code::default() }
    }

    fn write(
        &self,
        last: &Outcome,
        is_duplicate: bool,
        sum: &BatchTotals,
        replaced: Option<&batch::Failure>,
    ) -> std::io::Result<()> {
        let test = &last.run().test;
        let mut batch = Batch::new(self.started_at, &test.package, &test.path);
        batch.workspace = Some(self.workspace.to_string_lossy().into_owned().into());
        batch.code = Some(SOURCE_HASHES.clone());
        batch.runs = sum.runs;
        batch.unknown = sum.inconclusive;
        batch.warnings.clone_from(&sum.warnings);
        batch.virtual_s.mean = sum.virtual_s / sum.runs as f64;
        batch.rpcs.mean = sum.rpcs as f64 / sum.runs as f64;
        if let Some(failed) = last.failed() {
            batch.failed = 1;
            batch.failures.push(stored_failure(failed, is_duplicate));
        }
        let mut name = DefaultHasher::new();
        (&self.workspace, &self.binary, &test.path).hash(&mut name);
        let path = self.results_dir.join(format!("{:016x}.jsonl", name.finish()));
        batch::save(&path, vec![batch], &|_| true, replaced)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn code_that_has_changed_since_the_build_is_unknown() {
        let folder = tempfile::tempdir().expect("the system can create a folder");
        let root = folder.path();
        fs::create_dir_all(root.join("raft/src")).unwrap();
        fs::write(root.join("raft/Cargo.toml"), "[package]\nname = \"raft\"\n").unwrap();
        fs::write(root.join("raft/src/lib.rs"), "bug").unwrap();
        let build = Build {
            binary: root.join("kv-1"),
            workspace: root.to_owned(),
            lab_dirs: vec![root.join("kv"), root.join("raft")],
            results_dir: root.join(OF_TESTER),
            started_at: SystemTime::UNIX_EPOCH,
        };
        fs::write(root.join("kv-1.d"), "raft/src/lib.rs:\n").unwrap();
        assert_ne!(build.source_hashes(), Code::default());
        fs::write(root.join("raft/src/lib.rs"), "saved after the build").unwrap();
        assert_eq!(build.source_hashes(), Code::default());
    }

    #[test]
    fn saved_batch_has_averages_and_failure() {
        let folder = tempfile::tempdir().expect("the system can create a folder");
        let build = Build {
            binary: "raft-1".into(),
            workspace: "/labs".into(),
            lab_dirs: Vec::new(),
            results_dir: folder.path().to_owned(),
            started_at: SystemTime::UNIX_EPOCH,
        };
        let failed = FailedRun::example("no leader\nall are candidates", Some("a.rs:1:2"));
        let sum = BatchTotals {
            runs: 4,
            inconclusive: 1,
            warnings: Vec::new(),
            virtual_s: 10.0,
            rpcs: 200,
        };
        build.write(&Outcome::Failed(failed), false, &sum, None).expect("there is room");
        let files = fs::read_dir(&folder).unwrap();
        let text = Vec::from_iter(files.flat_map(|file| fs::read(file.unwrap().path()).unwrap()));
        let batch = Batch::of_lines(&text).next().expect("a file has the batch");
        assert_eq!((batch.runs, batch.failed, batch.unknown), (4, 1, 1));
        assert_eq!((batch.virtual_s.mean, batch.rpcs.mean), (2.5, 50.0));
        assert_eq!(batch.workspace, Some("/labs".into()));
        assert_eq!([batch.package, batch.test], ["raft", "election::x_2A"]);
        let failure = &batch.failures[0];
        assert_eq!([failure.headline(), failure.seed.clone()], ["no leader (at a.rs:1)", "0x2a"]);
        assert!(failure.replay.contains("0x2a"), "{}", failure.replay);
    }
}
