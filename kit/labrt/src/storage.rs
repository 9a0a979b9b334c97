//! Stable storage: the state that survives a crash of a server.

use std::panic::Location;
use std::sync::Arc;
use std::{fmt, ptr};

use bytes::Bytes;

use crate::steps::{self, ActionKind};
use crate::sync::Mutex;
use crate::{sim, trace, work};

crate::trace_events! {
    /// A server saves its Raft state and its snapshot. The fields are the new
    /// sizes in bytes.
    Persist = "persist" { state: usize, snapshot: usize }
}

/// The disk of one server. A persister saves the Raft state and the snapshot
/// together, so that a crash never separates them. This type corresponds to the
/// course's `Persister` of 2023 and later.
///
/// A save reuses the memory of the previous save. Copies of a persister share
/// memory where possible. Each save records a trace event `persist` with both
/// sizes. In virtual time, the bytes that a save writes count as [`work`].
///
/// ```
/// # let persister = labrt::storage::Persister::new();
/// persister.save(vec![1, 2], persister.snapshot()); // Keeps the snapshot.
/// assert_eq!(persister.raft_state(), vec![1, 2]);
/// ```
#[derive(Debug, Default)]
pub struct Persister {
    saved: Mutex<SavedState>,
}

/// The change that one save makes. The saved Raft state is a head followed by a
/// log; if a server saves its whole state each time, the log stays empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change<'a> {
    /// The whole new head.
    pub head: &'a [u8],
    /// The number of bytes that the save keeps at the start of the log.
    pub kept: usize,
    /// The bytes that follow the kept bytes in the new log.
    pub appended: &'a [u8],
    /// The new snapshot; `None` if the old snapshot is kept.
    pub snapshot: Option<&'a Bytes>,
}

/// Observes every save of a [`Persister`]. The persister holds its lock during
/// the calls, so an observer must not call the persister. Tests use an observer
/// to inject crashes. A server with a real disk uses an observer to write each
/// change to the disk.
pub trait SaveObserver: Send + Sync {
    /// Called before the change is saved. If this call unwinds, nothing is
    /// saved.
    fn before(&self, change: &Change<'_>);

    /// Called after the whole change is saved.
    fn after(&self, change: &Change<'_>);
}

#[derive(Clone, Default)]
struct SavedState {
    /// The first part of the Raft state, or the whole Raft state if `log` is
    /// empty.
    head: Vec<u8>,
    /// The rest of the Raft state.
    log: Arc<Vec<u8>>,
    snapshot: Bytes,
    observer: Option<Arc<dyn SaveObserver>>,
    /// Buffer for the bytes that a save appends.
    appended: Vec<u8>,
}

impl SavedState {
    fn raft_state_size(&self) -> usize {
        self.head.len() + self.log.len()
    }

    #[track_caller]
    fn save(&mut self, head: &[u8], kept: usize, snapshot: Option<Bytes>, is_traced: bool) {
        let (observer, appended) = (self.observer.clone(), std::mem::take(&mut self.appended));
        let change = Change { head, kept, appended: &appended, snapshot: snapshot.as_ref() };
        if let Some(observer) = &observer {
            observer.before(&change);
        }
        // `make_mut` clones the log if a copy of the persister shares it,
        // because the copy must not change.
        let log = Arc::make_mut(&mut self.log);
        log.truncate(kept);
        log.extend_from_slice(&appended);
        self.head.clear();
        self.head.extend_from_slice(head);
        work::charge(head.len() + appended.len());
        if let Some(new) = &snapshot {
            // Most servers pass the same snapshot again with every save, usually as a clone with
            // the same address. Do not charge for that.
            let is_same = ptr::eq(&new[..], &self.snapshot[..]) || *new == self.snapshot;
            work::charge(if is_same { 0 } else { new.len() });
            self.snapshot = new.clone();
        }
        if is_traced {
            trace::event(Persist { state: self.raft_state_size(), snapshot: self.snapshot.len() });
        }
        steps::notify_watcher(ActionKind::Save(Location::caller()));
        if let Some(observer) = &observer {
            observer.after(&change);
        }
        self.appended = appended;
        self.appended.clear();
    }
}

impl fmt::Debug for SavedState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Saved")
            .field("raft_state_size", &self.raft_state_size())
            .field("snapshot_size", &self.snapshot.len())
            .finish_non_exhaustive()
    }
}

impl Persister {
    /// Creates empty storage, for a server that has never run.
    pub fn new() -> Self {
        Self::default()
    }

    /// Replaces Raft state and snapshot in one step. A caller that has no new
    /// snapshot passes the current snapshot.
    #[track_caller]
    pub fn save(&self, raft_state: impl Into<Bytes>, snapshot: impl Into<Bytes>) {
        self.save_delta(&raft_state.into(), 0, Some(snapshot.into()), |_| ());
    }

    /// Saves a change of a Raft state that consists of a head and a log. The
    /// cost does not grow with the size of the log. Replaces the head by
    /// `head`, and replaces the snapshot if `snapshot` contains a new one.
    /// Keeps the first `kept` bytes of the log. `append` writes the bytes that
    /// follow the kept bytes into an empty buffer. Returns the size of the new
    /// log in bytes.
    ///
    /// # Panics
    ///
    /// If the log has fewer than `kept` bytes.
    #[track_caller]
    pub fn save_delta(
        &self,
        head: &[u8],
        kept: usize,
        snapshot: Option<Bytes>,
        append: impl FnOnce(&mut Vec<u8>),
    ) -> usize {
        sim::current().inspect(|sim| sim.set_saving(true));
        let mut saved = self.saved.lock();
        sim::current().inspect(|sim| sim.set_saving(false));
        assert!(
            kept <= saved.log.len(),
            "cannot keep {kept} bytes of a log of {} bytes",
            saved.log.len()
        );
        // If an earlier `append` panicked, it may have left bytes in the
        // buffer.
        saved.appended.clear();
        append(&mut saved.appended);
        saved.save(head, kept, snapshot, true);
        saved.log.len()
    }

    /// Repeats a save of another persister, without a second trace event.
    #[track_caller]
    pub fn mirror(&self, change: &Change<'_>) {
        let mut saved = self.saved.lock();
        saved.appended.clear();
        saved.appended.extend_from_slice(change.appended);
        saved.save(change.head, change.kept, change.snapshot.cloned(), false);
    }

    /// From now on, calls `observer` for every save. The new observer replaces
    /// the previous one. A [`copy`](Self::copy) has no observer.
    pub fn observe(&self, observer: Arc<dyn SaveObserver>) {
        self.saved.lock().observer = Some(observer);
    }

    /// Returns the saved Raft state; empty if nothing was saved.
    #[track_caller]
    pub fn raft_state(&self) -> Bytes {
        steps::notify_watcher(ActionKind::Load(Location::caller()));
        self.head_and_log()
    }

    fn head_and_log(&self) -> Bytes {
        let saved = self.saved.lock();
        [&saved.head[..], &saved.log].concat().into()
    }

    /// Returns the saved snapshot; empty if there is none.
    pub fn snapshot(&self) -> Bytes {
        self.saved.lock().snapshot.clone()
    }

    /// Returns the size of the saved Raft state in bytes.
    pub fn raft_state_size(&self) -> usize {
        self.saved.lock().raft_state_size()
    }

    /// Returns the size of the saved log in bytes. The next
    /// [`save_delta`](Self::save_delta) can keep at most this many bytes.
    pub fn log_size(&self) -> usize {
        self.saved.lock().log.len()
    }

    /// Returns the size of the saved snapshot in bytes.
    pub fn snapshot_size(&self) -> usize {
        self.saved.lock().snapshot.len()
    }

    /// Returns the sizes of the state and of the snapshot, for a report. Does
    /// not wait and has no effect on the run. Returns `None` during a save.
    pub fn peek_sizes(&self) -> Option<(usize, usize)> {
        self.saved.peek(|saved| (saved.raft_state_size(), saved.snapshot.len()))
    }

    /// Returns the head, the log and the snapshot, like [`peek_sizes`](Self::peek_sizes).
    pub fn peek_parts(&self) -> Option<[Vec<u8>; 3]> {
        self.saved.peek(|saved| [saved.head.clone(), saved.log.to_vec(), saved.snapshot.to_vec()])
    }

    /// Whether the saved Raft state contains these bytes, for a report. Does not wait
    /// and has no effect on the run. Returns `None` during a save.
    pub fn peek_contains(&self, bytes: &[u8]) -> Option<bool> {
        let is_in = |part: &[u8]| part.windows(bytes.len().max(1)).any(|window| window == bytes);
        self.saved.peek(|saved| is_in(&saved.head) || is_in(&saved.log))
    }

    /// Returns new storage with the same contents. Later, a save to the
    /// original does not change the copy, and a save to the copy does not
    /// change the original. A restarted server gets a copy. So threads that the
    /// server started before the restart cannot change the state that the
    /// restarted server saves.
    pub fn copy(&self) -> Self {
        let saved = self.saved.lock();
        let copy = SavedState { observer: None, appended: Vec::new(), ..saved.clone() };
        Persister { saved: Mutex::new(copy) }
    }
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;

    #[test]
    fn a_copy_is_independent() {
        let old = Persister::new();
        assert!(old.raft_state().is_empty() && old.snapshot().is_empty());
        old.save(vec![1, 2, 3], vec![4]);
        let new = old.copy();
        old.save(vec![], vec![]);
        assert_eq!((new.raft_state_size(), new.snapshot_size()), (3, 1));
        assert_eq!(old.raft_state_size(), 0);
    }

    #[test]
    fn a_delta_replaces_the_head_and_the_end_of_the_log() {
        let old = Persister::new();
        let save = |head: &[u8], kept, appended, snapshot| {
            old.save_delta(head, kept, snapshot, |log| log.extend_from_slice(appended))
        };
        assert_eq!(save(b"2:", 0, b"onetwo", Some(Bytes::from_static(b"s"))), 6);
        let new = old.copy();
        assert_eq!(save(b"3:", 3, b"three", None), 8);
        assert_eq!((&old.raft_state()[..], &old.snapshot()[..]), (&b"3:onethree"[..], &b"s"[..]));
        assert_eq!(new.raft_state(), &b"2:onetwo"[..]);
        assert_eq!(save(b"4:", 8, b"", Some(Bytes::new())), 8);
        assert_eq!((old.raft_state_size(), old.snapshot_size()), (10, 0));
        old.save(b"all".to_vec(), b"".to_vec());
        assert_eq!(old.raft_state(), &b"all"[..]);
    }

    /// An observer that records the changes. If `prevents_saves` is set, panics
    /// before each save.
    #[derive(Default)]
    struct RecordingObserver {
        changes: Mutex<Vec<String>>,
        prevents_saves: AtomicBool,
    }

    impl RecordingObserver {
        fn record(&self, when: &str, change: &Change<'_>) {
            let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
            self.changes.lock().push(format!(
                "{when}: {} {}+{} {:?}",
                text(change.head),
                change.kept,
                text(change.appended),
                change.snapshot.map(|snapshot| text(snapshot))
            ));
        }
    }

    impl SaveObserver for RecordingObserver {
        fn before(&self, change: &Change<'_>) {
            self.record("before", change);
            assert!(!self.prevents_saves.load(Ordering::Relaxed), "a crash before the save");
        }

        fn after(&self, change: &Change<'_>) {
            self.record("after", change);
        }
    }

    #[test]
    fn an_observer_sees_every_change_and_can_prevent_it() {
        let (disk, observer) = (Persister::new(), Arc::new(RecordingObserver::default()));
        disk.observe(Arc::clone(&observer) as Arc<dyn SaveObserver>);
        disk.save(&b"all"[..], &b"s"[..]);
        let append = |text: &'static [u8]| move |log: &mut Vec<u8>| log.extend_from_slice(text);
        disk.save_delta(b"2:", 0, None, append(b"onetwo"));
        observer.prevents_saves.store(true, Ordering::Relaxed);
        let crash = AssertUnwindSafe(|| disk.save_delta(b"3:", 3, None, append(b"three")));
        assert!(catch_unwind(crash).is_err());
        assert_eq!((&disk.raft_state()[..], &disk.snapshot()[..]), (&b"2:onetwo"[..], &b"s"[..]));
        observer.prevents_saves.store(false, Ordering::Relaxed);
        disk.save_delta(b"4:", 3, Some(Bytes::new()), append(b"four"));
        assert_eq!(disk.raft_state(), &b"4:onefour"[..]);
        disk.copy().save(Bytes::new(), Bytes::new());
        assert_eq!(
            *observer.changes.lock(),
            [
                r#"before: all 0+ Some("s")"#,
                r#"after: all 0+ Some("s")"#,
                "before: 2: 0+onetwo None",
                "after: 2: 0+onetwo None",
                "before: 3: 3+three None",
                r#"before: 4: 3+four Some("")"#,
                r#"after: 4: 3+four Some("")"#,
            ]
        );
    }
}
