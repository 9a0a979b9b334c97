//! The storage that OmniPaxos asks for. Each write saves a copy of the whole state.

use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{StopSign, Storage, StorageOp, StorageResult};
use replica::Io;

use crate::{Cmd, Commands, Omni};

/// What survives a crash.
#[derive(Clone, Default)]
pub struct Saved<const S: bool> {
    /// The entries from the index `trimmed` on.
    log: Vec<Cmd<S>>,
    trimmed: usize,
    promise: Option<Ballot>,
    accepted: Option<Ballot>,
    decided: usize,
    compacted: usize,
    snapshot: Option<Commands>,
    stop_sign: Option<StopSign>,
}

pub(crate) struct Disk<const S: bool> {
    pub(crate) saved: Saved<S>,
    pub(crate) io: Io<Omni<S>>,
}

impl<const S: bool> Storage<Cmd<S>> for Disk<S> {
    fn write_atomically(&mut self, operations: Vec<StorageOp<Cmd<S>>>) -> StorageResult<()> {
        let saved = &mut self.saved;
        for operation in operations {
            match operation {
                StorageOp::AppendEntry(entry) => saved.log.push(entry),
                StorageOp::AppendEntries(entries) => saved.log.extend(entries),
                StorageOp::AppendOnPrefix(from, entries) => {
                    saved.log.truncate(from - saved.trimmed);
                    saved.log.extend(entries);
                }
                StorageOp::SetPromise(ballot) => saved.promise = Some(ballot),
                StorageOp::SetDecidedIndex(index) => saved.decided = index,
                StorageOp::SetAcceptedRound(ballot) => saved.accepted = Some(ballot),
                StorageOp::SetCompactedIdx(index) => saved.compacted = index,
                StorageOp::Trim(index) => {
                    saved.log.drain(..(index - saved.trimmed).min(saved.log.len()));
                    saved.trimmed = index;
                }
                StorageOp::SetStopsign(sign) => saved.stop_sign = sign,
                StorageOp::SetSnapshot(snapshot) => saved.snapshot = snapshot,
            }
        }
        self.io.save(saved.clone());
        Ok(())
    }

    fn append_entry(&mut self, entry: Cmd<S>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::AppendEntry(entry)])
    }

    fn append_entries(&mut self, entries: Vec<Cmd<S>>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::AppendEntries(entries)])
    }

    fn append_on_prefix(&mut self, from: usize, entries: Vec<Cmd<S>>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::AppendOnPrefix(from, entries)])
    }

    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetPromise(ballot)])
    }

    fn set_decided_idx(&mut self, index: usize) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetDecidedIndex(index)])
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetAcceptedRound(ballot)])
    }

    fn set_compacted_idx(&mut self, index: usize) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetCompactedIdx(index)])
    }

    fn trim(&mut self, index: usize) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::Trim(index)])
    }

    fn set_snapshot(&mut self, snapshot: Option<Commands>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetSnapshot(snapshot)])
    }

    fn set_stopsign(&mut self, sign: Option<StopSign>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetStopsign(sign)])
    }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Cmd<S>>> {
        let Saved { log, trimmed, .. } = &self.saved;
        // OmniPaxos asks for an empty list if any of the entries is missing.
        if from < *trimmed || to < from {
            return Ok(Vec::new());
        }
        Ok(log.get(from - trimmed..to - trimmed).unwrap_or_default().to_vec())
    }

    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Cmd<S>>> {
        self.get_entries(from, self.saved.trimmed + self.saved.log.len())
    }

    fn get_log_len(&self) -> StorageResult<usize> {
        Ok(self.saved.log.len())
    }

    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.saved.promise)
    }

    fn get_decided_idx(&self) -> StorageResult<usize> {
        Ok(self.saved.decided)
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.saved.accepted)
    }

    fn get_compacted_idx(&self) -> StorageResult<usize> {
        Ok(self.saved.compacted)
    }

    fn get_snapshot(&self) -> StorageResult<Option<Commands>> {
        Ok(self.saved.snapshot.clone())
    }

    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(self.saved.stop_sign.clone())
    }
}
