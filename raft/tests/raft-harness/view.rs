//! The harness's copy of the state that `Raft::view` returns, with queries on its log.

use std::fmt;

/// An entry of a log: its index and its term. Together they identify it.
pub(crate) type Entry = (u64, u64);

/// The fields of the `View` of the crate under test.
#[derive(Clone, PartialEq)]
#[allow(missing_docs, reason = "the skeleton documents each field")]
pub struct View {
    pub term: u64,
    pub voted_for: Option<usize>,
    pub is_leader: bool,
    pub snapshot_index: u64,
    pub snapshot_term: u64,
    pub terms: Vec<u64>,
    pub commit_index: u64,
}

impl View {
    /// The last entry, which may be the last one in the snapshot.
    pub(crate) fn last(&self) -> Entry {
        let term = self.terms.last().copied().unwrap_or(self.snapshot_term);
        (self.snapshot_index + self.terms.len() as u64, term)
    }

    /// Of two logs, the one with the greater result is more up to date.
    pub(crate) fn recency(&self) -> (u64, u64) {
        let (index, term) = self.last();
        (term, index)
    }

    pub(crate) fn term_at(&self, index: u64) -> Option<u64> {
        match index.checked_sub(self.snapshot_index)? {
            0 => Some(self.snapshot_term),
            offset => self.terms.get(offset as usize - 1).copied(),
        }
    }

    /// Returns whether the log has an entry, or the snapshot covers its index.
    pub(crate) fn has(&self, (index, term): Entry) -> bool {
        index < self.snapshot_index || self.term_at(index) == Some(term)
    }

    /// The entries of the log from this index on.
    pub(crate) fn entries_from(&self, index: u64) -> impl Iterator<Item = Entry> {
        let first = index.max(self.snapshot_index + 1);
        (first..).zip(self.terms_from(first).iter().copied())
    }

    fn terms_from(&self, index: u64) -> &[u64] {
        self.terms.get((index - self.snapshot_index - 1) as usize..).unwrap_or_default()
    }

    /// Returns the first index after both snapshots at which the logs differ, or one has ended.
    pub(crate) fn first_difference(&self, other: &View) -> u64 {
        let first = self.snapshot_index.max(other.snapshot_index) + 1;
        let (ours, theirs) = (self.terms_from(first), other.terms_from(first));
        let both = ours.len().min(theirs.len());
        // Most steps change nothing here, and slices compare much faster than their items.
        let equal = match ours[..both] == theirs[..both] {
            true => both,
            false => ours.iter().zip(theirs).take_while(|(a, b)| a == b).count(),
        };
        first + equal as u64
    }

    pub(crate) fn lacks_committed(&self) -> bool {
        self.commit_index > self.last().0
    }

    /// Says why no Raft with this number of servers can be in this state. From term 1 on, numbered
    /// rules explain a commit index beyond the log.
    pub(crate) fn impossible(&self, servers: usize) -> Option<String> {
        let why = if self.term == 0 && self.lacks_committed() {
            "its commit index is beyond its log"
        } else if self.voted_for.is_some_and(|server| server >= servers) {
            "it has voted for a server that does not exist"
        } else if self.terms.first() == Some(&0) {
            "`terms` begins with term 0, which no real entry has"
        } else if self.snapshot_index == 0 && self.snapshot_term != 0 {
            "it has `snapshot_term` without a snapshot"
        } else {
            return None;
        };
        Some(format!("{why}: {self:?}"))
    }
}

/// Writes the entries of one term together: `log=[#1..=#5 of T1, #6 of T3]`.
impl fmt::Debug for View {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let vote = self.vote();
        let leads = if self.is_leader { " leader" } else { "" };
        write!(f, "term={}{leads} vote={vote} commit={} ", self.term, self.commit_index)?;
        f.write_str(&self.log(usize::MAX))
    }
}

impl View {
    pub(crate) fn vote(&self) -> String {
        self.voted_for.map_or("none".to_owned(), |server| format!("S{server}"))
    }

    /// Formats the snapshot, and the entries of the last `max_terms` terms.
    pub(crate) fn log(&self, max_terms: usize) -> String {
        let snapshot = match self.snapshot_index {
            0 => String::new(),
            index => format!("snapshot=[..=#{index} of T{}] ", self.snapshot_term),
        };
        format!("{snapshot}log={}", self.entries(max_terms))
    }

    /// Formats the entries of the last `max_terms` terms.
    pub(crate) fn entries(&self, max_terms: usize) -> String {
        let entries = Vec::from_iter(self.entries_from(0));
        let run = |run: &[Entry]| match run {
            [(first, term), .., (last, _)] => format!("#{first}..=#{last} of T{term}"),
            _ => format!("#{} of T{}", run[0].0, run[0].1),
        };
        let runs = Vec::from_iter(entries.chunk_by(|a, b| a.1 == b.1).map(run));
        let skipped = runs.len().saturating_sub(max_terms);
        let gap = if skipped > 0 { ".., " } else { "" };
        format!("[{gap}{}]", runs[skipped..].join(", "))
    }
}
