//! Checks that all servers apply the same commands, in the order of their indexes.

use bytes::Bytes;
use tester::finding;

use super::server_log::ServerLog;
use crate::by_index::ByIndex;
use crate::evidence::Evidence;
use crate::mistake::Mistake;
use crate::{Life, causes, show};

/// The logs of all servers.
pub(super) struct Logs {
    pub(super) servers: Vec<ServerLog>,
    /// The command at each applied index, and the first server that applied it.
    pub(super) agreed: ByIndex<Option<(usize, Bytes)>>,
    pub(super) max_index: u64,
    pub(super) evidence: Evidence,
    /// Whether the report already explains a disagreement. It explains only the first one.
    pub(super) is_explained: bool,
    /// Whether the test offers empty commands.
    pub(super) has_empty_commands: bool,
}

impl Logs {
    /// Empty logs of `n` servers.
    pub(super) fn new(n: usize) -> Self {
        Logs {
            servers: vec![ServerLog::default(); n],
            agreed: ByIndex::default(),
            max_index: 0,
            evidence: Evidence::new(n),
            is_explained: false,
            has_empty_commands: false,
        }
    }

    /// Returns whether this is the server's current incarnation, which alone may add to its log.
    /// After its machine has failed, it may apply entries whose saves are lost.
    pub(super) fn is_current(&self, life: Life) -> bool {
        let ServerLog { incarnation, machine, .. } = &self.servers[life.server];
        *incarnation == life.incarnation && !machine.as_ref().is_some_and(|it| it.has_failed())
    }

    /// Remembers that server `i` applied a command. Returns an error if a
    /// server has ever applied a different command at the same index. Otherwise
    /// returns whether `i` has applied the previous index.
    fn check(&mut self, i: usize, index: u64, command: Bytes) -> Result<bool, Mistake> {
        self.agree(i, index, &command)?;
        self.max_index = self.max_index.max(index);
        let log = &mut self.servers[i];
        log.put(index, command);
        Ok(index > 1 && log.at(index - 1).is_some())
    }

    /// Checks that server `i` has applied the same command at an index as all
    /// other servers. The first server that applies the index determines the
    /// command. The other servers must apply the same command even if the first
    /// server crashes, because the command is committed.
    fn agree(&mut self, i: usize, index: u64, command: &Bytes) -> Result<(), Mistake> {
        let (j, agreed) = self.agreed.entry(index).get_or_insert_with(|| (i, command.clone()));
        if agreed != command {
            let (new, old) = (show(command), show(agreed));
            let who = if *j == i { "it".to_owned() } else { format!("S{j}") };
            let has_restarted = *j == i && self.servers[i].incarnation > 1;
            let when = if has_restarted { ", perhaps before a restart" } else { "" };
            let message = format!(
                "commit index={index} server={i} {new} != server={j} {old} (different commands)\n\
                 S{i} applies the command {new} at index {index}, but {who} has applied {old} \
                 there{when}"
            );
            return Err(Mistake::new(
                finding!(Disagreement { index, servers: [*j, i], expected: old, found: new }),
                message,
            ));
        }
        Ok(())
    }

    /// Checks and records that server `i` applied a command.
    pub(super) fn apply(
        &mut self,
        i: usize,
        index: u64,
        command: Bytes,
        strict: bool,
    ) -> Result<(), Mistake> {
        let end = self.servers[i].snapshot_end;
        if command.is_empty() && !self.has_empty_commands {
            // The test offers no empty command, so it comes from Raft itself.
            let hint = causes::possible([
                "Raft applies the placeholder at the start of its log: an index is off by one",
                "Raft appends an entry of its own, such as a no-op: the tests count indexes",
                "a server loses the command when it copies, saves or restores the entry",
            ]);
            let message = format!("server {i} applied an empty command at index {index}");
            return Err(Mistake::new(finding!(Violation { index, servers: [i], hint }), message));
        }
        let expected = self.servers[i].last_applied + 1;
        if strict && index != expected {
            let after = match end > 0 && end + 1 == expected {
                true => format!(" after the snapshot up to {end}"),
                false => String::new(),
            };
            let message =
                format!("server {i} apply error, expected index {expected}{after}, got {index}");
            return Err(Mistake::new(
                finding!(Violation { index, servers: [i], expected }),
                message,
            ));
        }
        let had_previous = self.check(i, index, command)?;
        if index > 1 && !had_previous {
            let has_restarted = expected == 1 && self.servers[i].incarnation > 1;
            let when = if has_restarted { "after its restart, " } else { "" };
            let message = format!(
                "server {i} apply out of order {index}\n\
                 {when}S{i} applies index {index}, but must apply index {expected} next"
            );
            return Err(Mistake::new(finding!(Violation { index, servers: [i] }), message));
        }
        self.servers[i].last_applied = index;
        Ok(())
    }

    /// Takes the snapshot of server `i` up to an index.
    pub(super) fn snapshot(&mut self, i: usize, index: u64) -> Bytes {
        self.servers[i].snapshot_end = index;
        self.evidence.has_snapshots = true;
        self.servers[i].encode(index)
    }

    /// Restores server `i` from a snapshot. If `expected` is given, the
    /// snapshot must end at this index.
    pub(super) fn ingest(
        &mut self,
        i: usize,
        snapshot: Bytes,
        expected: Option<u64>,
    ) -> Result<(), Mistake> {
        let Some(index) = self.servers[i].decode(snapshot) else {
            let message = format!(
                "server {i} snapshot decode error\n\
                 S{i} has saved or delivered bytes that no service has passed to `snapshot`"
            );
            return Err(Mistake::new(finding!(Violation { servers: [i] }), message));
        };
        if let Some(expected) = expected.filter(|expected| *expected != index) {
            let message = format!(
                "server {i} snapshot doesn't match its index: the snapshot ends at index {index}, but \
                 Raft delivered it as a snapshot up to {expected}"
            );
            return Err(Mistake::new(
                finding!(Violation { index, servers: [i], expected }),
                message,
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_commands_at_an_index_are_an_error() {
        let mut logs = Logs::new(2);
        assert_eq!(logs.apply(0, 1, Bytes::from_static(b"a"), false), Ok(()));
        let error = logs.apply(1, 1, Bytes::from_static(b"b"), false);
        let Mistake { finding, message } = error.unwrap_err();
        let (first, second) = message.split_once('\n').unwrap();
        assert_eq!(first, r#"commit index=1 server=1 b"b" != server=0 b"a" (different commands)"#);
        assert!(second.ends_with(r#"b"b" at index 1, but S0 has applied b"a" there"#), "{second}");
        assert_eq!((finding.index, finding.servers), (Some(1), vec![0, 1]));
    }

    #[test]
    fn an_empty_command_is_an_error_with_possible_causes() {
        let mut logs = Logs::new(1);
        let error = logs.apply(0, 1, Bytes::new(), false).unwrap_err();
        assert_eq!(error.message, "server 0 applied an empty command at index 1");
        assert!(error.finding.hints[0].starts_with("possible causes:"));
    }

    #[test]
    fn gaps_are_an_error() {
        let mut logs = Logs::new(2);
        let error = logs.apply(0, 2, Bytes::from_static(b"a"), false);
        let expected =
            "server 0 apply out of order 2\nS0 applies index 2, but must apply index 1 next";
        assert_eq!(error.unwrap_err().message, expected);
        let error = logs.apply(1, 2, Bytes::from_static(b"a"), true);
        assert_eq!(error.unwrap_err().message, "server 1 apply error, expected index 1, got 2");
    }
}
