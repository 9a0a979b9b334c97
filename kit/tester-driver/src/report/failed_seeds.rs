//! Remembers failed seeds, to warn when a code change makes one produce a different run.
//!
//! Each test has a file in Cargo's build folder, with a line for each failure: the seed and the
//! hash of the trace. The files only inform the student, so no error fails a test.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

use record::FailureKind;
use record::batch::MANY_SEEDS;

use crate::program::child_test;
use crate::report::outcome::{FailedRun, Run};
use crate::report::past_runs;
use tester_core::run::locks::Once;
use tester_core::run::options::RunOptions;

/// A larger file is discarded.
const MAX_FILE_BYTES: u64 = 64 << 10;

static NOTE_PRINTED: Once<()> = Once::new();

pub(crate) fn add(FailedRun { run, finding, .. }: &FailedRun) {
    if !matches!(finding.kind, FailureKind::Todo | FailureKind::NotRun)
        && is_tracked(run)
        && let Some(file) = past_runs::failed_seeds_path(&run.test)
    {
        let _ = append(&file, run.seed(), run.stats.hash);
    }
}

/// Returns a note if a run passed, but differs from the run that failed with its seed.
pub(crate) fn changed_run_note(run: &Run) -> String {
    let seed = run.seed();
    if RunOptions::has_chosen_seed()
        && is_tracked(run)
        && run.options.report.is_none()
        && let Some(file) = past_runs::failed_seeds_path(&run.test)
        && take_hash(&file, seed).is_some_and(|hash| hash != run.stats.hash)
        && NOTE_PRINTED.set(()).is_ok()
    {
        let note = format!(
            "note: seed {seed:#x} has failed before, but this is a different run. Your edit may \
             have fixed the bug, or may only have moved the schedule. To try {MANY_SEEDS} seeds:"
        );
        let command = run.test.replay(&run.options).batch_line(MANY_SEEDS);
        return format!("{}    {command}\n", printing::wrap(&note, printing::columns()));
    }
    String::new()
}

/// Returns false for runs that a tool has modified, and for the framework's own tests.
fn is_tracked(run: &Run) -> bool {
    let edits = RunOptions::edits();
    let is_varied = edits.stop.is_some() || edits.expected_hash.is_some();
    run.is_virtual() && !is_varied && !child_test::is_child()
}

fn append(file: &Path, seed: u64, hash: u64) -> io::Result<()> {
    fs::create_dir_all(file.parent().expect("the file is in a folder"))?;
    if file.metadata().is_ok_and(|metadata| metadata.len() > MAX_FILE_BYTES) {
        fs::remove_file(file)?;
    }
    // One write, because the processes of dstest share the file.
    let line = format!("{seed} {hash}\n");
    File::options().create(true).append(true).open(file)?.write_all(line.as_bytes())
}

/// Forgets the failures of a seed, and returns the hash of the latest one.
fn take_hash(file: &Path, seed: u64) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    let start = format!("{seed} ");
    let (own, others): (Vec<_>, Vec<_>) =
        text.split_inclusive('\n').partition(|line| line.starts_with(&start));
    let hash = own.last()?[start.len()..].trim_end().parse().ok();
    let _ = fs::write(file, others.concat());
    hash
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_seed_file_of_an_old_release() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, include_str!("a4c7f734.seeds")).unwrap();
        assert_eq!(take_hash(file.path(), 1), Some(11804125935108083305));
        assert_eq!(take_hash(file.path(), 1), None);
    }
}
