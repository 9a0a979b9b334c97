//! Records what each server applies and reports, and fails the test if a check finds a mistake.

mod logs;
mod server_log;

use std::sync::Arc;

use bytes::Bytes;
use labrt::storage::Persister;
use labrt::sync::Mutex;
use labrt::thread::sleep;
use tester::faults::Machine;
use tester::unstable::Shared;
use tester::{Context, FailureKind, fail, finding};

use super::claims::Claims;
use super::comparison::Note;
use super::evidence::{Diagnosis, Rival};
use super::mistake::Mistake;
use super::{Edition, Life, Snapshots, ms, show};
use logs::Logs;

/// Servers take a snapshot after entries 9, 19, 29, and so on: right before
/// each multiple of this number.
const SNAPSHOT_INTERVAL: u64 = 10;

/// The record of a test, written by appliers and read by the test.
pub struct Ledger {
    logs: Mutex<Logs>,
    /// The test polls these often, so their lock is no step of the simulation.
    claims: Shared<Claims>,
    snapshots: Snapshots,
    edition: Edition,
    context: Context,
}

impl Ledger {
    /// Empty logs of `n` servers.
    pub(crate) fn new(context: &Context, n: usize, snapshots: Snapshots, edition: Edition) -> Self {
        let logs = Mutex::new(Logs::new(n));
        let claims = Shared::default();
        Ledger { logs, claims, snapshots, edition, context: context.clone() }
    }

    /// Passes a call of a server to the comparison with Figure 2.
    pub(crate) fn note(&self, life: Life, note: &Note) {
        self.context.state().note_for_comparison(life.server, note);
    }

    /// Returns the machine of the server that is being constructed, if the test has faults.
    pub(crate) fn booting_machine(&self) -> Option<Arc<Machine>> {
        self.context.faults()?.booting()
    }

    /// Returns whether a scenario controls the services.
    pub(crate) fn is_scripted(&self) -> bool {
        self.snapshots == Snapshots::Manual
    }

    /// Accepts empty commands from now on.
    pub(crate) fn allow_empty_commands(&self) {
        self.logs.lock().has_empty_commands = true;
    }

    /// Remembers that a server has reported that it leads a term.
    #[track_caller]
    pub(crate) fn leads(&self, life: Life, term: u64) {
        let result = self.claims.with(|claims| claims.leads(life, term));
        self.fatal_on_error(result);
    }

    /// Remembers that a leader has accepted a command.
    #[track_caller]
    pub(crate) fn takes(&self, life: Life, index: u64, term: u64, command: Bytes) {
        let result = self.claims.with(|claims| claims.takes(life, index, term, command));
        let has_rivals = self.claims.with(|claims| claims.has_rivals(index));
        self.context.cover("a leader is lost with uncommitted entries", has_rivals);
        self.fatal_on_error(result);
    }

    /// Returns the term of an applied command, if it is known.
    pub(crate) fn term_of(&self, index: u64, command: &Bytes) -> Option<u64> {
        self.claims.with(|claims| claims.term_of(index, command))
    }

    /// Returns an index at which a command was applied, although `start` has never returned it.
    pub(crate) fn unannounced_index(&self, command: &Bytes) -> Option<u64> {
        let logs = self.logs.lock();
        (1..=logs.max_index).find(|&index| {
            matches!(logs.agreed.get(index), Some(Some((_, agreed))) if agreed == command)
                && !self.claims.with(|claims| claims.has_taken(index, command))
        })
    }

    /// Returns the earliest term that this incarnation may report from now on.
    pub(crate) fn earliest_term(&self, life: Life) -> u64 {
        self.claims.with(|claims| claims.earliest_term(life))
    }

    /// Checks and remembers the term that a server reports. `earliest` is the
    /// result of [`earliest_term`](Self::earliest_term) before the server was
    /// asked.
    #[track_caller]
    pub(crate) fn reports(&self, life: Life, term: u64, earliest: u64) {
        let result = self.claims.with(|claims| claims.reports(life, term, earliest));
        self.fatal_on_error(result);
    }

    #[track_caller]
    fn fatal_on_error(&self, result: Result<(), Mistake>) {
        if let Err(mistake) = result {
            mistake.raise();
        }
    }

    /// Starts a new incarnation of a server with this storage.
    pub(crate) fn begin(
        &self,
        life: Life,
        persister: &Arc<Persister>,
        machine: Option<Arc<Machine>>,
    ) {
        let i = life.server;
        let snapshot = match self.snapshots {
            Snapshots::Off => Bytes::new(),
            Snapshots::On | Snapshots::Eager | Snapshots::Manual => persister.snapshot(),
        };
        let mut logs = self.logs.lock();
        // The server may have crashed and restarted while its constructor waited for this lock.
        if logs.servers[i].incarnation > life.incarnation {
            return;
        }
        logs.evidence.has_restarts |= life.incarnation > 1;
        // A server that has never led may have had nothing to save.
        if persister.peek_sizes() == Some((0, 0))
            && let Some(term) = self.claims.with(|claims| claims.led_term(i))
        {
            let evidence = format!(
                "S{i} led T{term}, but left no saved state when it crashed. A server must save its \
                 term, its vote and its log"
            );
            self.context.report().explain_cause("persistence", &evidence);
            logs.evidence.has_cause = true;
        }
        let log = &mut logs.servers[i];
        log.incarnation = life.incarnation;
        log.machine = machine;
        log.last_applied = 0;
        log.snapshot_end = 0;
        if self.edition == Edition::Y2025 {
            log.commands.clear();
        }
        logs.evidence.begin(i, persister);
        if life.incarnation > 1 && logs.max_index > 0 {
            self.check_persistence(&logs, i);
        }
        if !snapshot.is_empty()
            && let Err(error) = logs.ingest(i, snapshot, None)
        {
            drop(logs);
            self.fail(error);
        }
    }

    /// Fails the test if most servers have saved nothing, although a command is committed. The
    /// failure waits for the end of the test, because a lost vote or entry makes a clearer report.
    fn check_persistence(&self, logs: &Logs, restarted: usize) {
        // The parts A and B come before persistence. A test without a tag may belong to them.
        let is_needed = self.context.state().tag().is_some_and(|tag| !tag.ends_with(['A', 'B']));
        let servers = logs.evidence.servers_without_state();
        let count = servers.len();
        let n = logs.servers.len();
        let index = logs.max_index;
        if is_needed && 2 * count > n {
            let hint = "only the `Persister` survives a real crash; a `static` does not";
            self.context.state().at_end(move || {
                fail!(
                    Violation { index, servers, hint },
                    "{count} of {n} servers had saved nothing when S{restarted} restarted\n\
                     index {index} was committed, so a majority must have saved it"
                )
            });
        }
    }

    /// Reports an error that an applier found in its Raft.
    #[track_caller]
    pub(crate) fn fail(&self, Mistake { finding, message }: Mistake) {
        self.context.fail_with(*finding, format!("apply error: {message}"));
    }

    /// Remembers that a server applied a command. If the server should take a
    /// snapshot now, returns that snapshot.
    pub(crate) fn apply(
        &self,
        life: Life,
        index: u64,
        command: Bytes,
    ) -> Result<Option<Bytes>, Mistake> {
        let strict = self.snapshots != Snapshots::Off;
        let mut logs = self.logs.lock();
        if !logs.is_current(life) {
            return Ok(None);
        }
        if let Err(mut error) = logs.apply(life.server, index, command.clone(), strict) {
            let is_different = error.finding.kind == FailureKind::Disagreement;
            if is_different && !std::mem::replace(&mut logs.is_explained, true) {
                error.finding.hints.extend(self.explain(&logs, life.server, index, &command));
            }
            return Err(error);
        }
        if labrt::replaying() {
            let idle_term = self.claims.with(|claims| claims.idle_term(life));
            logs.evidence.collect(life.server, index, &command, idle_term);
        }
        self.context.progress().raise_ops(logs.max_index);
        let due = match self.snapshots {
            Snapshots::Off | Snapshots::Manual => false,
            Snapshots::On => (index + 1).is_multiple_of(SNAPSHOT_INTERVAL),
            Snapshots::Eager => labrt::rng().chance(1, 5),
        };
        if due {
            self.context.cover("a follower installs a snapshot", false);
        }
        Ok(due.then(|| logs.snapshot(life.server, index)))
    }

    /// Returns the commands that a server has applied since its start, or has in its snapshot.
    pub(crate) fn applied(&self, server: usize) -> Vec<Bytes> {
        let log = &self.logs.lock().servers[server];
        (1..=log.last_applied).filter_map(|index| log.at(index)).cloned().collect()
    }

    /// Returns the last index in a server's latest snapshot.
    pub(crate) fn snapshot_end(&self, server: usize) -> usize {
        self.logs.lock().servers[server].snapshot_end as usize
    }

    /// Returns the last command in a server's latest snapshot.
    pub(crate) fn last_in_snapshot(&self, server: usize) -> Option<Bytes> {
        let log = &self.logs.lock().servers[server];
        log.at(log.snapshot_end).cloned()
    }

    /// Returns a server's snapshot up to an index that it has applied. Returns `None` if its latest
    /// snapshot covers this index.
    pub(crate) fn snapshot(&self, server: usize, index: u64) -> Option<Bytes> {
        let mut logs = self.logs.lock();
        (index > logs.servers[server].snapshot_end).then(|| logs.snapshot(server, index))
    }

    /// Diagnoses why two servers applied different commands at this index. A replay has more
    /// evidence. Returns the possible causes, unless the evidence proves one.
    fn explain(&self, logs: &Logs, server: usize, index: u64, command: &Bytes) -> Option<String> {
        let (first, agreed) = logs.agreed.get(index)?.as_ref()?;
        self.context.report().explain_in_replay();
        let rival = |server, command| Rival { server, term: self.term_of(index, command) };
        let (lines, diagnosis) =
            logs.evidence.explain(index, rival(*first, agreed), rival(server, command));
        lines.into_iter().for_each(|line| self.context.explain(line));
        match diagnosis? {
            Diagnosis::Figure8(evidence) => {
                self.context.report().explain_cause("old-term-commit", &evidence);
            }
            Diagnosis::Possible(causes) => return Some(causes),
        }
        None
    }

    /// Simulates a service that needs some time to finish a snapshot.
    pub(crate) fn finish_snapshot(&self) {
        if self.snapshots == Snapshots::Eager {
            sleep(ms(labrt::rng().below(30)));
        }
    }

    /// Restores a server from a snapshot that it received from its Raft.
    pub(crate) fn ingest(&self, life: Life, index: u64, snapshot: Bytes) -> Result<(), Mistake> {
        let mut logs = self.logs.lock();
        if self.snapshots == Snapshots::Off || !logs.is_current(life) {
            return Ok(());
        }
        let (i, applied) = (life.server, logs.servers[life.server].last_applied);
        if self.snapshots != Snapshots::On && index < applied {
            let message = format!(
                "server {i} went back from index {applied} to snapshot {index}\n\
                 Raft must not deliver a snapshot that covers less than the service has applied"
            );
            return Err(Mistake::new(
                finding!(Violation { index, servers: [i], expected: applied }),
                message,
            ));
        }
        self.context.cover("a follower installs a snapshot", index > applied);
        logs.servers[i].has_installed |= index > applied;
        logs.ingest(life.server, snapshot, Some(index))
    }

    /// Returns whether a snapshot from its Raft has advanced the applied index of server `i`.
    pub fn has_installed(&self, i: usize) -> bool {
        self.logs.lock().servers[i].has_installed
    }

    /// Returns how many servers have applied a command at this index, and that
    /// command.
    pub(crate) fn committed(&self, index: u64) -> Result<(usize, Option<Bytes>), Mistake> {
        let logs = self.logs.lock();
        let mut found: Option<&Bytes> = None;
        let mut count = 0;
        for command in logs.servers.iter().filter_map(|log| log.at(index)) {
            if let Some(first) = found
                && first != command
            {
                let (first, other) = (show(first), show(command));
                let message =
                    format!("committed values do not match: index {index}, {first}, {other}");
                return Err(Mistake::new(
                    finding!(Disagreement { index, expected: first, found: other }),
                    message,
                ));
            }
            found = Some(command);
            count += 1;
        }
        Ok((count, found.cloned()))
    }

    /// Returns the last index that a server has applied since its start, or has in its snapshot.
    pub fn last_applied(&self, server: usize) -> u64 {
        self.logs.lock().servers[server].last_applied
    }
}
