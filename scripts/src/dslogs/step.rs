//! Parses the steps that servers take on entries of a replicated log, such as a save or a commit.
//!
//! A debug line describes a step in words; `#5..#7` are the entries from 5 to 7:
//!
//! ```text
//! 012345 LOG1 S1 sends #5..#7 to S2
//! ```

use super::topic::Topic;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StepKind {
    /// A leader takes a command from its client.
    Start,
    /// A leader sends entries to a follower.
    Send,
    /// A server puts entries on stable storage.
    Save,
    /// A server learns that entries, and all entries before them, are committed.
    Commit,
    /// A server's state machine executes the command of an entry.
    Apply,
    /// A snapshot replaces entries and all entries before them.
    Snapshot,
    /// A server installs a snapshot that another server sent.
    Install,
    /// A server's state machine restores its state from a snapshot.
    Restore,
}

/// For each kind of step: the verb that describes the step in a debug line, the kind
/// of event in a trace, and the topic of the debug line.
const STEP_KINDS: [(StepKind, &str, &str, &[u8]); 8] = [
    (StepKind::Start, "starts", "start", b"LOG1"),
    (StepKind::Send, "sends", "append", b"LOG1"),
    (StepKind::Save, "saves", "save", b"LOG2"),
    (StepKind::Commit, "commits", "commit", b"CMIT"),
    (StepKind::Apply, "applies", "apply", b"CMIT"),
    (StepKind::Snapshot, "snapshots", "snapshot", b"SNAP"),
    (StepKind::Install, "installs", "install", b"SNAP"),
    (StepKind::Restore, "restores", "restore", b"SNAP"),
];

impl StepKind {
    fn table_row(self) -> &'static (StepKind, &'static str, &'static str, &'static [u8]) {
        let row = STEP_KINDS.iter().find(|(kind, ..)| *kind == self);
        row.expect("every kind has a row")
    }

    /// Returns the verb for the step in debug lines, such as `saves`.
    pub(crate) fn verb(self) -> &'static str {
        self.table_row().1
    }

    /// Returns the kind of step for a kind of event, if the event is a step.
    pub(crate) fn from_event(event: &str) -> Option<StepKind> {
        STEP_KINDS.iter().find(|(_, _, known, _)| *known == event).map(|(kind, ..)| *kind)
    }

    #[cfg(test)]
    pub(crate) fn trace_event_kinds() -> impl Iterator<Item = &'static str> {
        STEP_KINDS.iter().map(|(_, _, event, _)| *event)
    }

    /// Returns the topic of the debug lines for this kind.
    pub(crate) fn topic(self) -> Topic {
        Topic::from_name(self.table_row().3).expect("the table names known topics")
    }

    /// Returns whether the step also covers all earlier entries.
    pub(crate) fn is_cumulative(self) -> bool {
        match self {
            StepKind::Commit | StepKind::Snapshot | StepKind::Install | StepKind::Restore => true,
            StepKind::Start | StepKind::Send | StepKind::Save | StepKind::Apply => false,
        }
    }
}

/// An action of one server on a range of entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) server: usize,
    pub(crate) kind: StepKind,
    pub(crate) first: u64,
    pub(crate) last: u64,
    pub(crate) term: Option<u64>,
    /// The peer that gets the entries.
    pub(crate) to: Option<usize>,
}

impl Step {
    /// Parses the message of a debug line.
    pub(crate) fn parse(message: &[u8]) -> Option<Step> {
        let message = std::str::from_utf8(message).ok()?;
        let (text, peers) = message.rsplit_once(" (in this group, ").unwrap_or((message, ""));
        let mut words = text.split_whitespace();
        let server = parse_number(words.next()?, "S")?;
        let verb = words.next()?;
        let (kind, ..) = STEP_KINDS.iter().find(|(_, known, ..)| *known == verb)?;
        let mut step = Step { server, kind: *kind, first: 0, last: 0, term: None, to: None };
        let mut entries = None;
        for word in words {
            entries = entries.or_else(|| parse_range(word));
            step.term = step.term.or_else(|| parse_number(word, "T"));
            step.to = step.to.or_else(|| parse_number(word, "S"));
        }
        step.to = step.to.map(|index| peer_id(peers, index).unwrap_or(index));
        (step.first, step.last) = entries?;
        Some(step)
    }

    pub(crate) fn covers(&self, index: u64) -> bool {
        index <= self.last && (self.kind.is_cumulative() || self.first <= index)
    }
}

/// Returns whether a text mentions an entry, as `#7` or within `#5..#9`.
pub(crate) fn mentions(text: &str, index: u64) -> bool {
    let mut ranges = text.split_whitespace().filter_map(parse_range);
    ranges.any(|(first, last)| (first..=last).contains(&index))
}

/// Looks up an index within a group in the tester's note on a line, such as `S0 is S3, S1 is S4)`.
fn peer_id(note: &str, index: usize) -> Option<usize> {
    let prefix = format!("S{index} is S");
    note.split([',', ')']).find_map(|peer| parse_number(peer.trim(), &prefix))
}

/// Parses a number with a prefix, such as `T3`. Ignores punctuation after the number.
fn parse_number<N: std::str::FromStr>(word: &str, prefix: &str) -> Option<N> {
    word.trim_end_matches([',', ';', ':', '.']).strip_prefix(prefix)?.parse().ok()
}

/// Parses the entries of `#5` or `#5..#7`.
fn parse_range(word: &str) -> Option<(u64, u64)> {
    let (first, last) = word.split_once("..").unwrap_or((word, word));
    Some((parse_number(first, "#")?, parse_number(last, "#")?))
        .filter(|(first, last)| first <= last)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(message: &str) -> Option<Step> {
        Step::parse(message.as_bytes())
    }

    #[test]
    fn steps_are_parsed() {
        let expected =
            Step { server: 1, kind: StepKind::Start, first: 7, last: 7, term: Some(3), to: None };
        assert_eq!(step("S1 starts #7 in T3"), Some(expected.clone()));
        let expected =
            Step { kind: StepKind::Send, first: 5, term: None, to: Some(12), ..expected };
        assert_eq!(step("S1 sends #5..#7 to S12"), Some(expected.clone()));
        let in_group = step("S1 sends #5..#7 to S1 (in this group, S1 is S2)");
        assert_eq!(in_group, Some(Step { to: Some(2), ..expected }));
        let expected = Step { kind: StepKind::Save, term: Some(4), to: None, ..expected };
        assert_eq!(step("S1 saves #5..#7, T4"), Some(expected));
    }

    #[test]
    fn other_lines_are_not_steps() {
        for message in [
            "",
            "S1",
            "S1 saves",
            "S1 saves 1234 bytes",
            "S1 saves #x",
            "S1 saves #7..#5",
            "S1 votes for #7",
            "x saves #7",
            "S1 T3 saves #7",
        ] {
            assert_eq!(step(message), None, "{message:?}");
        }
        assert_eq!(Step::parse(b"S1 saves \xff #7"), None);
    }

    #[test]
    fn a_text_mentions_numbers_and_ranges() {
        assert!(mentions("drops #5..#7, a conflict", 6) && mentions("lacks #7: why?", 7));
        assert!(!mentions("drops #5..#7", 8) && !mentions("7 of T7", 7));
    }

    #[test]
    fn a_commit_covers_all_earlier_entries() {
        let about = |message, index| step(message).expect(message).covers(index);
        assert!(about("S1 saves #5..#7", 5) && about("S1 saves #5..#7", 7));
        assert!(!about("S1 saves #5..#7", 4) && !about("S1 saves #5..#7", 8));
        assert!(about("S1 commits #7", 5) && about("S1 installs up to #7", 1));
        assert!(!about("S1 commits #7", 8));
    }

    #[test]
    fn every_kind_has_a_row() {
        for (kind, verb, event, _) in STEP_KINDS {
            assert_eq!((kind.verb(), StepKind::from_event(event)), (verb, Some(kind)));
            kind.topic();
        }
    }
}
