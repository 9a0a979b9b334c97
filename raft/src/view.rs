//! A read-only copy of a server's state, on which the tests check Raft's invariants.

use crate::raft::Raft;

/// What a server shows of its state, so that the tests can check the rules of Figure 2 at each
/// step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    /// The current term.
    pub term: u64,
    /// The server that has this server's vote in the current term.
    pub voted_for: Option<usize>,
    /// Whether this server believes that it leads.
    pub is_leader: bool,
    /// The last index that the snapshot includes; 0 without a snapshot.
    pub snapshot_index: u64,
    /// The term of the entry at that index; 0 without a snapshot.
    pub snapshot_term: u64,
    /// The terms of the entries after the snapshot, without a dummy entry.
    pub terms: Vec<u64>,
    /// The last index that is known to be committed.
    pub commit_index: u64,
}

impl Raft {
    /// Returns the view, or `None` if the state is locked.
    pub fn view(&self) -> Option<View> {
        let state = self.state.try_lock()?;
        let (log, base) = (state.log(), state.log().base());
        Some(View {
            term: state.term(),
            voted_for: state.durable.voted_for(),
            is_leader: state.is_leader(),
            snapshot_index: base.index,
            snapshot_term: base.term,
            terms: log.entries_from(base.index + 1).iter().map(|entry| entry.term).collect(),
            commit_index: state.commit_index(),
        })
    }
}
