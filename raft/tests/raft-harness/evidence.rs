//! Diagnoses why two servers applied different commands at the same index.
//!
//! What the servers had saved when the first of them applied its command excludes some
//! causes. To search their storage in every run would take too long, so only a replay
//! collects this evidence.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use labrt::storage::Persister;

use super::causes;

/// What the evidence says about the cause.
pub(crate) enum Diagnosis {
    /// The run has the pattern of Figure 8.
    Figure8(String),
    /// A list of the causes that fit.
    Possible(String),
}

/// What the harness has found out about the servers and their applied commands.
#[derive(Default)]
pub(crate) struct Evidence {
    /// The storage of each server. Weak references, because the storage must be freed when
    /// the server is killed.
    storage: Vec<Weak<Persister>>,
    /// The first time that a server applied each index.
    applied: BTreeMap<u64, Applied>,
    /// Whether a server has restarted.
    pub(crate) has_restarts: bool,
    /// Whether a server has taken a snapshot.
    pub(crate) has_snapshots: bool,
    /// Whether the report already names a cause, after which anything can happen.
    pub(crate) has_cause: bool,
}

/// The moment at which a server applied a command, before any other server applied the
/// same index.
#[derive(Clone, Copy, Default)]
struct Applied {
    /// The number of servers that had saved the command, or an equal one at a different index.
    with: usize,
    /// The number of servers that had not saved it. Servers whose storage the harness
    /// could not search are in neither number.
    without: usize,
    /// The term of this server, if it led and had accepted no command in this term.
    idle_term: Option<u64>,
}

/// One of the two commands at an index.
#[derive(Clone, Copy)]
pub(crate) struct Rival {
    /// The server that applied the command.
    pub(crate) server: usize,
    /// The term in which a leader accepted the command, if it is known.
    pub(crate) term: Option<u64>,
}

impl Evidence {
    /// No evidence yet about `n` servers.
    pub(crate) fn new(n: usize) -> Self {
        let storage = (0..n).map(|_| Weak::new()).collect();
        Evidence { storage, ..Evidence::default() }
    }

    /// Records the storage of a server's new incarnation.
    pub(crate) fn begin(&mut self, server: usize, persister: &Arc<Persister>) {
        self.storage[server] = Arc::downgrade(persister);
    }

    /// Returns the servers that have certainly saved nothing.
    pub(crate) fn servers_without_state(&self) -> Vec<usize> {
        let sizes = |server: usize| self.storage[server].upgrade()?.peek_sizes();
        (0..self.storage.len()).filter(|&server| sizes(server) == Some((0, 0))).collect()
    }

    /// Remembers how many servers have saved a command that a server has just applied. Only
    /// the first call for each index counts.
    pub(crate) fn collect(
        &mut self,
        server: usize,
        index: u64,
        command: &Bytes,
        idle_term: Option<u64>,
    ) {
        let has_saved = |storage: &Weak<Persister>| storage.upgrade()?.peek_contains(command);
        self.applied.entry(index).or_insert_with(|| {
            // This Raft may save nothing yet, or encode commands differently.
            if has_saved(&self.storage[server]) != Some(true) {
                return Applied { idle_term, ..Applied::default() };
            }
            let count = |saved| self.storage.iter().filter(|s| has_saved(s) == Some(saved)).count();
            Applied { with: count(true), without: count(false), idle_term }
        });
    }

    /// Returns what the harness knows about two commands at an index, and a diagnosis, unless the
    /// run has one already.
    pub(crate) fn explain(
        &self,
        index: u64,
        first: Rival,
        second: Rival,
    ) -> (Vec<String>, Option<Diagnosis>) {
        let applied = self.applied.get(&index).copied().unwrap_or_default();
        let (server, n) = (first.server, self.storage.len());
        let terms = first.term.zip(second.term);
        let mut lines = Vec::from_iter(terms.map(|(first, later)| {
            let other = second.server;
            format!(
                "S{server} applied a command of term {first}, and then S{other} applied one of \
                 term {later}"
            )
        }));
        if self.is_minority(applied) {
            lines.push(format!(
                "when S{server} applied its command, at most {} of {n} saved logs had it",
                n - applied.without
            ));
        }
        let diagnosis = match self.figure_8(applied, server, terms) {
            _ if self.has_cause => None,
            Some(evidence) => Some(Diagnosis::Figure8(evidence)),
            None => Some(Diagnosis::Possible(self.possible(applied, terms))),
        };
        (lines, diagnosis)
    }

    /// Returns whether a majority cannot have saved the command.
    fn is_minority(&self, applied: Applied) -> bool {
        self.storage.len() - applied.without <= self.storage.len() / 2
    }

    /// Returns the evidence if the run has the pattern of Figure 8: a leader without an entry of
    /// its own applied an old entry first, and the entry of a term in between replaced it.
    fn figure_8(
        &self,
        applied: Applied,
        server: usize,
        terms: Option<(u64, u64)>,
    ) -> Option<String> {
        let ((first, second), led) = terms.zip(applied.idle_term)?;
        // A service that takes snapshots may apply a command long after its commit.
        let is_proven = first < second && second < led && !self.has_snapshots;
        (is_proven && !self.is_minority(applied)).then(|| {
            format!(
                "S{server} committed the command of T{first} as the leader of T{led}, without an \
                 entry of T{led}. A leader may count the copies only of entries of its own term \
                 (Figure 8 of the Raft paper)"
            )
        })
    }

    /// Lists the causes that fit the evidence.
    fn possible(&self, applied: Applied, terms: Option<(u64, u64)>) -> String {
        let is_majority = applied.with > self.storage.len() / 2;
        let is_minority = self.is_minority(applied);
        let is_older = terms.is_some_and(|(first, second)| second < first);
        // One of the servers may have applied an entry that a leader should have replaced.
        let is_stale = is_older || !is_majority;
        let causes = [
            (is_stale, "the leader counts a server that does not have the entry"),
            (is_stale, "a follower keeps entries that conflict with the leader's log"),
            (is_stale, "a follower commits entries that it has not compared with the leader's"),
            (!is_minority, "a server votes for a candidate whose log is less up to date"),
            (!is_older, "a follower removes entries because of a late request or an old leader"),
            (!is_older && !is_minority, "a leader commits an entry of an earlier term (Figure 8)"),
            (self.has_restarts || is_minority, "a server replies before it has saved its state"),
            (self.has_restarts, "a restart loses saved state, or sets a wrong commit index"),
            (self.has_snapshots, "a server trims its log at a wrong index, or with a wrong term"),
        ];
        causes::possible(causes.into_iter().filter(|(fits, _)| *fits).map(|(_, cause)| cause))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Explains two commands in a cluster of five. In `storage`, `y` is a server that has
    /// saved the first command, `n` one that has not, and `-` one that is down.
    fn explain(storage: &str, terms: [u64; 2], idle_term: Option<u64>) -> String {
        let command = Bytes::from_static(b"first");
        let mut evidence = Evidence::new(5);
        let mut running = Vec::new();
        for (server, saved) in storage.chars().enumerate().filter(|&(_, saved)| saved != '-') {
            let persister = Arc::new(Persister::new());
            persister.save(if saved == 'y' { command.to_vec() } else { Vec::new() }, Vec::new());
            evidence.begin(server, &persister);
            running.push(persister);
        }
        evidence.collect(0, 4, &command, idle_term);
        let [first, second] = [0, 1].map(|server| Rival { server, term: Some(terms[server]) });
        let (mut lines, diagnosis) = evidence.explain(4, first, second);
        lines.push(match diagnosis.unwrap() {
            Diagnosis::Figure8(text) => format!("proven: {text}"),
            Diagnosis::Possible(list) => list,
        });
        lines.join("\n")
    }

    #[test]
    fn only_the_pattern_of_figure_8_names_a_cause() {
        for storage in ["yyynn", "nnnnn"] {
            let text = explain(storage, [2, 3], Some(4));
            assert!(text.contains("\nproven: S0 committed "), "{text}");
        }
        for (storage, terms, idle_term, expected) in [
            ("yyynn", [2, 3], None, "less up to date"),
            ("yyynn", [2, 5], Some(4), "less up to date"),
            ("yyynn", [3, 1], None, "keeps entries that conflict"),
            ("yyynn", [3, 1], None, "counts a server that does not have the entry"),
            ("yynnn", [2, 3], Some(4), "counts a server that does not have the entry"),
        ] {
            let text = explain(storage, terms, idle_term);
            let (_, list) = text.split_once("\npossible causes:\n").expect(&text);
            assert!(list.contains(expected) && !text.contains("proven: "), "{text}");
        }
    }

    #[test]
    fn a_server_that_is_down_may_have_saved_the_command() {
        let text = explain("yy-nn", [2, 3], None);
        assert!(text.contains("less up to date") && !text.contains("saved logs"), "{text}");
        let text = explain("yynnn", [2, 3], None);
        assert!(text.contains("at most 2 of 5") && !text.contains("less up to date"), "{text}");
    }
}
