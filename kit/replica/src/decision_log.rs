//! Records the commands that the servers decide, and checks the safety of consensus. The servers
//! must agree, so they all serve the register from this one log.

use std::collections::BTreeSet;

use labrt::time::{self, Duration};
use tester::{FailureKind, Finding};

use crate::Command;
use crate::io::CallSite;

/// In a report, a command must not look like an index, a term or a value.
const FIRST_COMMAND: Command = 700_001;

/// For how long a crash can explain later failures.
const HINT_WINDOW: Duration = Duration::from_secs(2);

/// A decision can also depend on a message sent this long before its sender crashed.
const MAX_FLIGHT_TIME: Duration = Duration::from_millis(5);

#[derive(Default)]
pub(crate) struct DecisionLog {
    proposals: Vec<Proposal>,
    decisions: Vec<Decision>,
    /// A client may propose a write again, but only the first one counts.
    written_values: BTreeSet<i64>,
    /// The latest write that any server has revealed to a client.
    visible_write: Option<VisibleWrite>,
    pub(crate) crash_hints: Vec<CrashHint>,
    /// How many reads have bypassed the log, and whether one of them has been allowed.
    pub(crate) fast_reads: usize,
    pub(crate) has_allowed_read: bool,
}

/// Describes the state that a server lost in a crash, which may explain a failure.
pub(crate) struct CrashHint {
    pub(crate) time: Duration,
    pub(crate) text: String,
}

struct Proposal {
    /// The value that the command writes. A read has none.
    write: Option<i64>,
    time: Duration,
    first_index: Option<usize>,
}

/// The first decision for an index.
struct Decision {
    command: Command,
    origin: ApplySite,
    time: Duration,
    /// The register after the command, and the number of commands up to its write.
    value: Option<(i64, usize)>,
}

/// The server and call site that apply a command.
#[derive(Clone, Copy)]
pub(crate) struct ApplySite {
    pub(crate) server: usize,
    pub(crate) site: CallSite,
    /// The call site that restored a snapshot which contains the command or ends right before it.
    pub(crate) restore_site: Option<CallSite>,
}

/// A write that no later read may miss.
#[derive(Clone, Copy)]
pub(crate) struct VisibleWrite {
    value: i64,
    /// The number of commands up to and including the write.
    log_length: usize,
    server: usize,
    time: Duration,
}

impl DecisionLog {
    pub(crate) fn len(&self) -> usize {
        self.decisions.len()
    }

    /// Returns a new command: a write of the value, or a read for `None`.
    pub(crate) fn propose(&mut self, write: Option<i64>) -> Command {
        self.proposals.push(Proposal { write, time: time::peek(), first_index: None });
        FIRST_COMMAND + self.proposals.len() as u64 - 1
    }

    /// Checks the command that a server applies after `applied` others.
    pub(crate) fn decide(&mut self, origin: ApplySite, applied: usize, command: Command) {
        let index = command.checked_sub(FIRST_COMMAND).and_then(|n| usize::try_from(n).ok());
        let Some(proposal) = index.and_then(|index| self.proposals.get_mut(index)) else {
            let ApplySite { server, site, .. } = origin;
            let message = format!("S{server} applies {command} at {site}, which nobody proposed");
            site.fail(Finding::new(FailureKind::Violation).servers([server]), message);
        };
        match self.decisions.get(applied) {
            Some(first) if first.command == command => {}
            Some(_) => self.fail_disagreement(origin, applied, command),
            None => {
                proposal.first_index.get_or_insert(applied);
                let new = proposal.write.filter(|&value| self.written_values.insert(value));
                let value = new.map(|value| (value, applied + 1)).or(self.value_after(applied));
                self.decisions.push(Decision { command, origin, time: time::peek(), value });
            }
        }
    }

    /// Fails if the newest decision repeats a command, unless a duplicated message may have carried
    /// it. The newest such message was sent at `newest_duplicate`.
    pub(crate) fn check_decided_once(&self, newest_duplicate: Option<Duration>) {
        let Some(&Decision { command, origin, .. }) = self.decisions.last() else { return };
        let proposal = &self.proposals[(command - FIRST_COMMAND) as usize];
        let first = proposal.first_index.expect("the command is decided") + 1;
        if first == self.len() || newest_duplicate >= Some(proposal.time) {
            return;
        }
        let ApplySite { server, site, .. } = origin;
        let message = format!(
            "a proposal is decided twice: S{server} applies {command} as command number {} at \
             {site}, but it is number {first} already\n\
             no message since the proposal has arrived twice; if the library may repeat a \
             proposal, set `DECIDES_ONCE` to false",
            self.len()
        );
        site.fail(Finding::new(FailureKind::Violation).servers([server]).found(command), message);
    }

    /// Returns the register's value after `applied` commands, and records that a client sees it.
    pub(crate) fn value_for_client(&mut self, server: usize, applied: usize) -> Option<i64> {
        let (value, log_length) = self.value_after(applied)?;
        if self.visible_write.is_none_or(|visible_write| visible_write.log_length < log_length) {
            self.visible_write =
                Some(VisibleWrite { value, log_length, server, time: time::peek() });
        }
        Some(value)
    }

    /// Returns the write that a read which begins now must see.
    pub(crate) fn begin_read(&mut self) -> Option<VisibleWrite> {
        self.fast_reads += 1;
        self.visible_write
    }

    /// Describes the crashes that may explain an event at time `at`.
    pub(crate) fn crash_hints_at(&self, at: Duration) -> Vec<String> {
        let mut lines = Vec::new();
        for CrashHint { time, text } in &self.crash_hints {
            if *time <= at + MAX_FLIGHT_TIME && at <= *time + HINT_WINDOW {
                lines.push(format!("at {:.3} s, {text}", time.as_secs_f64()));
            }
        }
        lines
    }

    fn value_after(&self, log_length: usize) -> Option<(i64, usize)> {
        self.decisions[..log_length].last()?.value
    }

    fn fail_disagreement(&self, origin: ApplySite, applied: usize, command: Command) -> ! {
        let ApplySite { server, site, .. } = origin;
        let first = &self.decisions[applied];
        let number = applied + 1;
        let mut lines = vec![format!(
            "the servers disagree about command number {number}: S{server} applies {command} at \
             {site}, but S{} applied {} at {:.3} s",
            first.origin.server,
            first.command,
            first.time.as_secs_f64()
        )];
        lines.extend(self.explain_shift(origin, applied, command));
        for ApplySite { server, restore_site, .. } in [origin, first.origin] {
            if let Some(site) = restore_site {
                lines.push(format!("S{server} has got there by a snapshot, at {site}"));
            }
        }
        lines.extend(self.crash_hints_at(first.time));
        let finding = Finding::new(FailureKind::Disagreement)
            .servers([server, first.origin.server])
            .expected(first.command)
            .found(command);
        site.fail(finding, lines.join("\n"))
    }

    /// Explains a disagreement in which one server has merely repeated or skipped commands.
    fn explain_shift(&self, origin: ApplySite, applied: usize, command: Command) -> Option<String> {
        let index_of = |command| self.decisions.iter().position(|it| it.command == command);
        let first = &self.decisions[applied];
        for (server, command) in [(origin.server, command), (first.origin.server, first.command)] {
            if let Some(earlier) = index_of(command).filter(|&index| index < applied) {
                return Some(format!(
                    "S{server} repeats {command}, which is number {}",
                    earlier + 1
                ));
            }
        }
        let later = index_of(command)?;
        if applied == 0 && origin.restore_site.is_none() {
            return Some("after a start, a node must decide or restore all commands again".into());
        }
        let lacking = later - applied;
        Some(format!(
            "{command} is number {}, so S{} lacks {lacking} of the commands",
            later + 1,
            origin.server
        ))
    }
}

impl VisibleWrite {
    /// Checks a read that began after this write became visible. The linearizability checker would
    /// find a stale read too, but could not name the call site.
    pub(crate) fn check_read(self, server: usize, applied: usize, site: CallSite) {
        let VisibleWrite { value, log_length, .. } = self;
        if applied >= log_length {
            return;
        }
        let message = format!(
            "a read is not linearizable: S{server} allows it at {site}, after {applied} commands\n\
             before the read began, S{} had answered with write({value}), which is command number \
             {log_length}, at {:.3} s",
            self.server,
            self.time.as_secs_f64()
        );
        let finding = Finding::new(FailureKind::Violation).servers([server, self.server]);
        site.fail(finding.expected(value), message);
    }
}
