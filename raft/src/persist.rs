//! The persistent state: term, vote, log and snapshot (section 5.1; Figure 2,
//! persistent state on all servers).
//!
//! Only the methods of [`Durable`] change this state, and they set a flag when
//! they do. Raft saves once per step, before the server sends anything that
//! depends on the change: a call, a reply or a committed command. A step
//! without a change saves nothing. A save writes only the part of the log that
//! changed, so a save takes no longer when the log is long.

use bytes::Bytes;
use labrt::storage::Persister;
use serde::Serialize;

use crate::log::{Entry, Log, Position};

/// The saved state: Figure 2's `currentTerm` and `votedFor`, the last entry that
/// the snapshot covers, and the entries after it.
type SavedState = (u64, Option<u64>, Position, Vec<Entry>);

/// The beginning of the saved state. A failure report shows it with these names.
#[derive(Serialize)]
struct Head {
    term: u64,
    voted_for: Option<u64>,
    base: Position,
    entries: u64,
}

/// The persistent state of one server.
#[derive(Debug)]
pub(crate) struct Durable {
    /// Latest term this server has seen.
    term: u64,
    /// Candidate that received this server's vote in `term`.
    voted_for: Option<usize>,
    /// The log after the snapshot.
    log: Log,
    /// The service's state up to the base of the log; empty if the base is
    /// index 0.
    snapshot: Bytes,
    /// Whether anything changed since the last save.
    changed: bool,
    /// The first entries of the log: those that are saved and have not changed
    /// since.
    stable: Stable,
    /// A buffer for the head of the encoded state: everything before the
    /// entries. Every save reuses its memory.
    head: Vec<u8>,
}

/// The part of a log that is saved: its first entries after the base.
#[derive(Clone, Copy, Debug, Default)]
struct Stable {
    /// The number of entries.
    entries: usize,
    /// The number of bytes that these entries take in the saved state.
    bytes: usize,
    /// Whether the snapshot is saved too.
    snapshot: bool,
}

impl Durable {
    /// Restores the state that the persister holds, or the initial state if it
    /// holds nothing.
    pub(crate) fn restore(persister: &Persister) -> Self {
        let bytes = persister.raft_state();
        let (term, voted_for, base, entries): SavedState = match bytes.is_empty() {
            true => Default::default(),
            false => labrpc::codec::decode_message(bytes)
                .unwrap_or_else(|error| panic!("cannot decode the saved Raft state: {error}")),
        };
        let stable = Stable { bytes: saved_size(&entries), entries: entries.len(), snapshot: true };
        Durable {
            term,
            voted_for: voted_for.map(|server| server as usize),
            log: Log::new(base, entries),
            snapshot: persister.snapshot(),
            changed: false,
            // A save usually extends the log that the persister stores separately. If
            // the state was saved as a whole, there is no such log, and the next save
            // writes all entries.
            stable: if stable.bytes == persister.log_size() { stable } else { Stable::default() },
            head: Vec::new(),
        }
    }

    /// Saves state and snapshot together, if anything has changed.
    pub(crate) fn save(&mut self, persister: &Persister) {
        if !self.changed {
            return;
        }
        // The entries follow the head as an encoded list. Such a list begins with its
        // length, so the head ends with the number of entries.
        let voted_for = self.voted_for.map(|server| server as u64);
        let entries = self.log.len() as u64;
        let head = Head { term: self.term, voted_for, base: self.log.base(), entries };
        self.head.clear();
        labrpc::codec::encode_onto(&mut self.head, &head);
        let new = self.log.entries_from(self.log.base().index + 1 + self.stable.entries as u64);
        let snapshot = (!self.stable.snapshot).then(|| self.snapshot.clone());
        let bytes = persister.save_delta(&self.head, self.stable.bytes, snapshot, |saved| {
            new.iter().for_each(|entry| labrpc::codec::encode_onto(saved, entry));
        });
        self.stable = Stable { entries: self.log.len(), bytes, snapshot: true };
        // Clear the flag last. If an observer of the persister panics during the save,
        // the flag stays set, and the next call saves again.
        self.changed = false;
    }

    /// Latest term this server has seen.
    pub(crate) fn term(&self) -> u64 {
        self.term
    }

    /// Candidate that received this server's vote in the current term.
    pub(crate) fn voted_for(&self) -> Option<usize> {
        self.voted_for
    }

    /// The log.
    pub(crate) fn log(&self) -> &Log {
        &self.log
    }

    /// The service's state up to the base of the log.
    pub(crate) fn snapshot(&self) -> Bytes {
        self.snapshot.clone()
    }

    /// Moves to a later term, in which this server has not voted yet.
    pub(crate) fn enter_term(&mut self, term: u64) {
        assert!(term > self.term, "term must increase: {} -> {term}", self.term);
        (self.term, self.voted_for) = (term, None);
        self.changed = true;
    }

    /// Votes in the current term. A repeated vote for the same candidate
    /// changes nothing.
    pub(crate) fn vote_for(&mut self, candidate: usize) {
        let first = self.voted_for.is_none();
        assert!(first || self.voted_for == Some(candidate), "voted twice in term {}", self.term);
        self.voted_for = Some(candidate);
        self.changed |= first;
    }

    /// Adds an entry to the log.
    pub(crate) fn append(&mut self, entry: Entry) {
        assert!(entry.term <= self.term, "new entry of term {} in term {}", entry.term, self.term);
        self.log.append(entry);
        self.changed = true;
    }

    /// Removes the entry at `index` and all entries after it.
    pub(crate) fn truncate(&mut self, index: u64) {
        let kept = (index - self.log.base().index - 1) as usize;
        if kept < self.stable.entries {
            let lost = &self.log.entries_from(index)[..self.stable.entries - kept];
            self.stable.bytes -= saved_size(lost);
            self.stable.entries = kept;
        }
        self.log.truncate(index);
        self.changed = true;
    }

    /// Replaces the entries up to `base` by a snapshot.
    pub(crate) fn compact(&mut self, base: Position, snapshot: Bytes) {
        self.log.compact(base);
        self.snapshot = snapshot;
        (self.changed, self.stable) = (true, Stable::default());
    }
}

/// Returns the number of bytes that entries take in the saved state. Each entry
/// takes 8 bytes for its term, 8 bytes for the length of its command, and the
/// bytes of the command.
fn saved_size(entries: &[Entry]) -> usize {
    entries.iter().map(|entry| 16 + entry.command.len()).sum()
}

#[cfg(all(test, feature = "fixtures"))]
mod tests {
    use super::*;

    fn entry(term: u64, command: &'static [u8]) -> Entry {
        Entry { term, command: Bytes::from_static(command) }
    }

    /// A state with something in every field.
    fn sample() -> Durable {
        let mut durable = Durable::restore(&Persister::new());
        durable.enter_term(3);
        durable.vote_for(1);
        for command in [b"one" as &[u8], b"", b"three"] {
            durable.append(entry(3, command));
        }
        durable.compact(Position { index: 1, term: 3 }, Bytes::from_static(b"state"));
        durable
    }

    #[test]
    fn restore_returns_what_was_saved() {
        let persister = Persister::new();
        let mut durable = sample();
        durable.save(&persister);
        let restored = Durable::restore(&persister);
        assert_eq!((restored.term(), restored.voted_for()), (3, Some(1)));
        assert_eq!(restored.log().base(), Position { index: 1, term: 3 });
        assert_eq!(restored.log().entries_from(2), [entry(3, b""), entry(3, b"three")]);
        assert_eq!(restored.snapshot(), Bytes::from_static(b"state"));
    }

    #[test]
    fn the_saved_state_is_the_encoding_of_its_parts() {
        let persister = Persister::new();
        sample().save(&persister);
        let (base, entries) =
            (Position { index: 1, term: 3 }, vec![entry(3, b""), entry(3, b"three")]);
        let whole: SavedState = (3, Some(1), base, entries);
        assert_eq!(persister.raft_state(), labrpc::codec::encode(&whole));
    }

    #[test]
    fn every_change_of_the_log_is_saved() {
        let persister = Persister::new();
        let check = |durable: &mut Durable| {
            durable.save(&persister);
            let restored = Durable::restore(&persister);
            let base = durable.log().base();
            assert_eq!(restored.log().base(), base);
            let entries = |durable: &Durable| durable.log().entries_from(base.index + 1).to_vec();
            assert_eq!(entries(&restored), entries(durable));
        };
        let mut durable = sample();
        check(&mut durable);
        durable.append(entry(3, b"four"));
        check(&mut durable);
        durable.truncate(3);
        durable.append(entry(3, b"another three"));
        check(&mut durable);
        // One of the entries removed here was never saved.
        durable.append(entry(3, b"four, never saved"));
        durable.truncate(2);
        check(&mut durable);
        durable.append(entry(3, b"two again"));
        durable.append(entry(3, b"three again"));
        durable.compact(Position { index: 2, term: 3 }, Bytes::new());
        durable.append(entry(3, b"five"));
        check(&mut durable);
    }

    #[test]
    fn only_changes_are_saved() {
        let persister = Persister::new();
        let mut durable = sample();
        durable.save(&persister);
        persister.save(Vec::new(), Vec::new());
        durable.vote_for(1);
        durable.save(&persister);
        assert_eq!(persister.raft_state_size(), 0);
    }

    /// Records how many bytes each save appends to the log.
    #[derive(Default)]
    struct AppendedBytes(parking_lot::Mutex<Vec<usize>>);

    impl labrt::storage::SaveObserver for AppendedBytes {
        fn before(&self, _: &labrt::storage::Change<'_>) {}

        fn after(&self, change: &labrt::storage::Change<'_>) {
            self.0.lock().push(change.appended.len());
        }
    }

    #[test]
    fn a_restored_log_is_not_written_again() {
        let persister = Persister::new();
        sample().save(&persister);
        let appended = std::sync::Arc::new(AppendedBytes::default());
        persister.observe(std::sync::Arc::clone(&appended) as _);
        let mut restored = Durable::restore(&persister);
        restored.append(entry(3, b"four"));
        restored.save(&persister);
        assert_eq!(*appended.0.lock(), [16 + b"four".len()]);
    }

    #[test]
    fn a_state_that_was_saved_as_a_whole_can_be_extended() {
        let (persister, whole) = (Persister::new(), Persister::new());
        sample().save(&persister);
        whole.save(persister.raft_state(), persister.snapshot());
        let mut restored = Durable::restore(&whole);
        restored.append(entry(3, b"four"));
        restored.save(&whole);
        assert_eq!(Durable::restore(&whole).log().last(), Position { index: 4, term: 3 });
    }

    /// Panics before every save.
    struct PanicsBefore;

    impl labrt::storage::SaveObserver for PanicsBefore {
        fn before(&self, _: &labrt::storage::Change<'_>) {
            panic!("a crash before the save");
        }

        fn after(&self, _: &labrt::storage::Change<'_>) {}
    }

    #[test]
    fn a_save_that_panicked_can_be_repeated() {
        let persister = Persister::new();
        persister.observe(std::sync::Arc::new(PanicsBefore));
        let mut durable = sample();
        let save = std::panic::AssertUnwindSafe(|| durable.save(&persister));
        assert!(std::panic::catch_unwind(save).is_err());
        let persister = persister.copy();
        durable.save(&persister);
        assert_eq!(Durable::restore(&persister).term(), 3);
    }

    #[test]
    fn forty_small_entries_take_less_than_1500_bytes() {
        let mut durable = Durable::restore(&Persister::new());
        durable.enter_term(1);
        for _ in 0..40 {
            durable.append(entry(1, b"sixteen bytes---"));
        }
        let persister = Persister::new();
        durable.save(&persister);
        let size = persister.raft_state_size();
        assert!(size < 1500, "{size} bytes; the course's tests allow 2000");
    }

    #[test]
    #[should_panic(expected = "voted twice in term 3")]
    fn a_server_votes_once_in_a_term() {
        sample().vote_for(2);
    }
}
