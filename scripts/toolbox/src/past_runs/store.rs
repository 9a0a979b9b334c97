//! Stores the results of simulated test runs, for `lab status`.

use std::io;
use std::path::Path;
use std::time::SystemTime;

use record::batch::{Batch, Failure, OF_DSTEST};

use crate::runner::results::{FailureRecord, Results, Tally};
use crate::runner::workspace::Test;

/// Returns the results of a test, with the details of one failure.
fn batch_from_tally(tally: &Tally, began: SystemTime) -> Batch {
    let mut batch = Batch::new(began, &tally.package, &tally.test);
    batch.runs = tally.runs;
    batch.failed = tally.failed;
    batch.unknown = tally.unknown;
    batch.warnings.clone_from(&tally.warnings);
    batch.virtual_s.mean = tally.virtual_s.mean();
    batch.rpcs.mean = tally.rpcs.mean();
    if let Some(FailureRecord { seed, message, place, replay, finding, .. }) =
        tally.failures.first().cloned()
    {
        batch.failures.push(Failure::new(
            seed,
            &message,
            place,
            replay,
            finding.unwrap_or_default(),
        ));
    }
    batch
}

/// Stores a batch's results, and removes the results of older code that they supersede. If the
/// batch replayed the failure `repeated`, it replaces that run.
pub fn save(
    root: &Path,
    target: &Path,
    began: SystemTime,
    tests: &[Test],
    batch: &Results,
    repeated: Option<&Failure>,
    has_passed_share: bool,
) -> io::Result<()> {
    let mut batches = Vec::new();
    for test in tests {
        let is_of_test = |tally: &Tally| tally.package == test.package && tally.test == test.path;
        let ran = batch.tests.iter().find(|tally| is_of_test(tally) && tally.runs > 0);
        let Some(tally) = ran else { continue };
        let mut new = batch_from_tally(tally, began);
        new.workspace = Some(root.to_owned());
        new.code = Some(test.source_hashes.clone());
        new.has_passed_share = has_passed_share;
        batches.push(new);
    }
    let is_own = |stored: &Path| super::is_same_workspace(stored, root, target);
    let saved = record::batch::save(&target.join(OF_DSTEST), batches, &is_own, repeated);
    saved.map_err(|error| crate::files::unwritable(target, &error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cargo::BuildDirs;
    use crate::past_runs::read;
    use crate::past_runs::tests::code_version;
    use crate::runner::Clock;

    fn save_runs(root: &str, target: &Path, test: &Test, runs: u64) {
        let tests = std::slice::from_ref(test);
        let mut results = Results::new(Clock::Virtual, tests);
        results.tests[0].runs = runs;
        save(root.as_ref(), target, SystemTime::now(), tests, &results, None, false).unwrap();
    }

    fn stored_runs(root: &str, target: &Path, test: &Test) -> u64 {
        let folders =
            BuildDirs { target_directory: target.to_owned(), build_directory: target.to_owned() };
        let batches = read(root.as_ref(), &folders);
        batches.iter().filter(|batch| batch.test == test.path).map(|batch| batch.runs).sum()
    }

    fn test_with_version(path: &str, version: u8) -> Test {
        Test { source_hashes: code_version(version), ..Test::new("raft", path) }
    }

    #[test]
    fn a_smaller_batch_does_not_evict_results_of_older_code() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path();
        let [x, y] = ["a::x_2A", "a::y_2A"].map(|path| test_with_version(path, 1));
        save_runs("/labs", target, &x, 1000);
        save_runs("/labs", target, &y, 3);
        save_runs("/labs", target, &x, 10);
        assert_eq!([&x, &y].map(|test| stored_runs("/labs", target, test)), [1010, 3]);
        save_runs("/labs", target, &test_with_version("a::x_2A", 2), 20);
        assert_eq!([&x, &y].map(|test| stored_runs("/labs", target, test)), [1020, 3]);
    }

    #[test]
    fn workspaces_with_one_target_folder_keep_their_own_results() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path();
        let test = test_with_version("a::x_2A", 1);
        let runs = |root| stored_runs(root, target, &test);
        save_runs("/alice", target, &test, 3);
        assert_eq!((runs("/alice"), runs("/bob")), (3, 0));
        save_runs("/bob", target, &test, 5);
        assert_eq!((runs("/alice"), runs("/bob")), (3, 5));

        let file = target.join(OF_DSTEST);
        let text = std::fs::read_to_string(&file).unwrap();
        std::fs::write(file, text.replace(r#""workspace":"/bob","#, "")).unwrap();
        assert_eq!(runs("/carol"), 5, "an earlier version has not named the workspace");
    }

    #[test]
    fn a_renamed_workspace_keeps_its_results() {
        let folder = tempfile::tempdir().unwrap();
        let old = folder.path().join("old");
        let new = folder.path().join("new");
        std::fs::create_dir_all(old.join("target")).unwrap();
        let test = test_with_version("a::x_2A", 1);
        save_runs(old.to_str().unwrap(), &old.join("target"), &test, 3);
        std::fs::rename(old, &new).unwrap();
        assert_eq!(stored_runs(new.to_str().unwrap(), &new.join("target"), &test), 3);
    }

    #[test]
    fn concurrent_saves_lose_no_results() {
        let folder = tempfile::tempdir().unwrap();
        let test = test_with_version("a::x_2A", 1);
        std::thread::scope(|scope| {
            for _ in 0..8 {
                scope.spawn(|| (0..10).for_each(|_| save_runs("/labs", folder.path(), &test, 1)));
            }
        });
        assert_eq!(stored_runs("/labs", folder.path(), &test), 80);
    }
}
