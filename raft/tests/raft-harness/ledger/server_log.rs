//! Stores the commands that one server applied, and encodes them as a snapshot.

use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes};
use tester::faults::Machine;

/// How many bytes the length of a command takes in a snapshot.
const LENGTH_BYTES: usize = size_of::<u32>();

/// A snapshot has this value in place of the length if there is no command at
/// an index.
const NO_COMMAND: u32 = u32::MAX;

/// The commands that one server applied.
#[derive(Clone, Default)]
pub(super) struct ServerLog {
    /// The incarnation that may add to this log.
    pub(super) incarnation: u64,
    /// Its machine, if the test has faults.
    pub(super) machine: Option<Arc<Machine>>,
    /// The last index that this incarnation applied.
    pub(super) last_applied: u64,
    /// The last index in the latest snapshot of this server.
    pub(super) snapshot_end: u64,
    /// Whether a snapshot from its Raft has advanced this server's applied index.
    pub(super) has_installed: bool,
    /// The command at each index. Slot 0 is always empty.
    pub(super) commands: Vec<Option<Bytes>>,
}

impl ServerLog {
    pub(super) fn at(&self, index: u64) -> Option<&Bytes> {
        self.commands.get(slot(index))?.as_ref()
    }

    pub(super) fn put(&mut self, index: u64, command: Bytes) {
        let slot = slot(index);
        if slot >= self.commands.len() {
            self.commands.resize(slot + 1, None);
        }
        self.commands[slot] = Some(command);
    }

    /// Encodes all commands up to `index`: the index, then the length and the
    /// bytes of each command. [`NO_COMMAND`] instead of a length means that there
    /// is no command.
    pub(super) fn encode(&self, index: u64) -> Bytes {
        let commands = &self.commands[..=slot(index)];
        let bytes = commands.iter().flatten().map(Bytes::len).sum::<usize>();
        let mut out = Vec::with_capacity(8 + commands.len() * LENGTH_BYTES + bytes);
        out.put_u64_le(index);
        for command in commands {
            let Some(command) = command else {
                out.put_u32_le(NO_COMMAND);
                continue;
            };
            out.put_u32_le(u32::try_from(command.len()).expect("commands are short"));
            out.put_slice(command);
        }
        out.into()
    }

    /// Restores the commands from an [encoded](Self::encode) snapshot, and
    /// returns its index. The commands share the snapshot's memory.
    pub(super) fn decode(&mut self, mut snapshot: Bytes) -> Option<u64> {
        let index = snapshot.try_get_u64_le().ok()?;
        let mut commands = Vec::with_capacity(slot(index) + 1);
        while snapshot.has_remaining() {
            let length = snapshot.try_get_u32_le().ok()?;
            if length == NO_COMMAND {
                commands.push(None);
                continue;
            }
            if length as usize > snapshot.remaining() {
                return None;
            }
            commands.push(Some(snapshot.split_to(length as usize)));
        }
        if commands.len() != slot(index) + 1 {
            return None;
        }
        self.commands = commands;
        self.last_applied = index;
        self.snapshot_end = index;
        Some(index)
    }
}

/// Returns the slot of an index in the list of commands.
fn slot(index: u64) -> usize {
    usize::try_from(index).expect("an index fits into memory")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_carries_all_commands() {
        let mut log = ServerLog::default();
        for index in 1..=8u8 {
            log.put(index.into(), vec![index; index.into()].into());
        }
        log.put(9, Bytes::new());
        let snapshot = log.encode(9);
        let mut other = ServerLog::default();
        assert_eq!(other.decode(snapshot.clone()), Some(9));
        assert_eq!(other.commands, log.commands);
        assert_eq!(other.last_applied, 9);
        for length in 0..snapshot.len() {
            assert_eq!(other.decode(snapshot.slice(..length)), None, "cut to {length}");
        }
    }
}
