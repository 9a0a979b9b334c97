//! The library's own counters. A job has them in addition to the application's
//! counters.

use mrapps::{Counts, LONGEST_NAME};

use crate::event::Event;

/// The number of bytes of the input files.
pub const INPUT_BYTES: &str = "mr.input_bytes";

/// The number of calls of Map.
pub const INPUT_RECORDS: &str = "mr.input_records";

/// The number of bytes that map tasks write for reduce tasks.
pub const INTERMEDIATE_BYTES: &str = "mr.intermediate_bytes";

/// The number of calls of Reduce, which is also the number of lines in the `mr-out`
/// files.
pub const OUTPUT_KEYS: &str = "mr.output_keys";

/// The number of bytes of the `mr-out` files.
pub const OUTPUT_BYTES: &str = "mr.output_bytes";

/// The number of tasks that a second worker got because the first worker was slow.
pub const BACKUPS: &str = "mr.backup_tasks";

/// The number of records that were skipped.
pub const SKIPPED_RECORDS: &str = "mr.skipped_records";

/// The number of counts that were dropped because a counter's name was too long or
/// there were too many counters.
pub const DROPPED_COUNTS: &str = "mr.dropped_counts";

/// The maximum number of counters of a job, not including [`DROPPED_COUNTS`].
pub(crate) const MOST: usize = 10_000;

/// Adds the counts of an event to the sums of a job. A task counts once, even if
/// two workers have done it.
pub(crate) fn apply(sums: &mut Counts, event: &Event) {
    match event {
        Event::JobStarted { .. } => add(sums, BACKUPS, 0),
        Event::TaskAssigned { is_backup: true, .. } => add(sums, BACKUPS, 1),
        Event::TaskDone { done, .. } => add_all(sums, &done.counts),
        _ => {}
    }
}

/// Adds to one sum. If there is no room for a new name, adds 1 to
/// [`DROPPED_COUNTS`] instead.
pub(crate) fn add(sums: &mut Counts, name: &str, by: u64) {
    if let Some(sum) = sums.get_mut(name) {
        *sum = sum.saturating_add(by);
    } else if name.len() <= LONGEST_NAME && sums.len() < MOST {
        sums.insert(name.to_owned(), by);
    } else {
        *sums.entry(DROPPED_COUNTS.to_owned()).or_default() += 1;
    }
}

/// Adds all counts to the sums.
pub(crate) fn add_all(sums: &mut Counts, counts: &Counts) {
    counts.iter().for_each(|(name, by)| add(sums, name, *by));
}
