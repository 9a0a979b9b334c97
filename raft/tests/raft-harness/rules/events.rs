//! Traces the changes of a server's `View`, so that the timeline can draw any Raft.

use labrt::trace::{self, Declared};
use tester::rules::Kind;

use super::Step;
use crate::view::View;

labrt::trace_events! {
    /// A server's view has a new term, role or vote.
    Role = "view_role" { term: u64, is_leader: bool, vote: Option<usize> }

    /// A server's view has new entries of one term, and none after `last`.
    Entries = "view_entries" { first: u64, last: u64, term: u64 }

    /// A server's view has a new snapshot.
    Snapshot = "view_snapshot" { index: u64, term: u64 }

    /// A server's view has a new commit index.
    Commit = "view_commit" { index: u64, term: Option<u64> }
}

/// Does nothing unless the run is recorded.
pub(super) fn record(step: &Step) {
    let is_recorded = trace::is_recorded() && step.kind != Kind::Reply;
    let Some(before) = step.before().filter(|_| is_recorded) else { return };
    let after = step.after();
    let role = |view: &View| (view.term, view.is_leader, view.voted_for);
    if role(before) != role(after) || step.kind == Kind::Start {
        note(Role { term: after.term, is_leader: after.is_leader, vote: after.voted_for });
    }
    if before.snapshot_index != after.snapshot_index {
        note(Snapshot { index: after.snapshot_index, term: after.snapshot_term });
    }
    let new = Vec::from_iter(after.entries_from(before.first_difference(after)));
    for run in new.chunk_by(|a, b| a.1 == b.1) {
        note(Entries { first: run[0].0, last: run[run.len() - 1].0, term: run[0].1 });
    }
    let (last, term) = after.last();
    if new.is_empty() && last < before.last().0 {
        note(Entries { first: last + 1, last, term });
    }
    if after.commit_index > before.commit_index {
        note(Commit { index: after.commit_index, term: after.term_at(after.commit_index) });
    }
}

fn note(event: impl Declared) {
    trace::note(event, String::new);
}
