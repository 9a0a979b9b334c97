//! Group commit: batches a persister's saves, so that many share one fsync.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use labrt::storage::{Change, Persister, SaveObserver};
use labrt::sync::{Condvar, Mutex, MutexGuard};

use crate::error::DiskError;
use crate::journal;
use crate::journal_dir::JournalDir;
use crate::record::{Baseline, Image, take_bytes};

/// The durable storage of one server. See the [crate documentation](crate).
#[derive(Debug)]
pub struct Disk {
    state: Mutex<State>,
    /// One condvar each for even and odd batch numbers, so that a completed sync does not wake all
    /// threads that wait for the next one.
    batch_condvars: [Condvar; 2],
}

#[derive(Debug)]
struct State {
    /// The state after the last save.
    image: Image,
    /// The state as of the last batch whose write has started.
    baseline: Baseline,
    /// The number of the batch with the last save. Batches count from 1.
    last_dirty_batch: u64,
    last_synced_batch: u64,
    /// `None` while a thread writes the batch `synced + 1`.
    folder: Option<JournalDir>,
    /// The stamp that the next batch writes, if it has changed.
    new_stamp: Option<String>,
    /// A failed sync may have made the OS drop the data, so all later syncs fail too.
    failure: Option<DiskError>,
}

impl Disk {
    /// Opens or creates a folder, and returns it with a persister that holds its state. `owner`
    /// names the server and its lab, as in `kvraft server s0 of 3`.
    ///
    /// # Errors
    ///
    /// If another process uses the folder, if it has a different owner or is corrupt, or on an I/O
    /// error. The journal is then unchanged.
    ///
    /// # Panics
    ///
    /// If `owner` has several lines, or more than 493 bytes.
    pub fn open(folder: &Path, owner: &str) -> Result<(Arc<Disk>, Persister), DiskError> {
        Self::open_stamped(folder, owner, |found| Ok(found.unwrap_or_default().to_owned()))
    }

    /// Like [`open`](Self::open), but also stores a line of metadata, the *stamp*. It is part of
    /// the journal, so no copy or crash can separate it from the state.
    ///
    /// `stamp` maps the old stamp to the new one. It receives `None` for a new folder, and an empty
    /// string for a journal without a stamp.
    ///
    /// # Errors
    ///
    /// As `open`, and the error of `stamp`. The journal then stays as it is.
    ///
    /// # Panics
    ///
    /// As `open`, and if the stamp has several lines.
    #[doc(alias = "metadata")]
    pub fn open_stamped<E: From<DiskError>>(
        folder: &Path,
        owner: &str,
        stamp: impl FnOnce(Option<&str>) -> Result<String, E>,
    ) -> Result<(Arc<Disk>, Persister), E> {
        let mut folder = JournalDir::lock(folder, owner)?;
        let (old_stamp, image) = folder.read()?.unzip();
        let image = image.unwrap_or_default();
        folder.init_journal(stamp(old_stamp.as_deref())?, &image)?;
        let persister = Persister::new();
        let snapshot = Some(image.snapshot.clone());
        persister.save_delta(&image.head, 0, snapshot, |log| log.extend_from_slice(&image.log));
        let (baseline, folder) = (Baseline::default(), Some(folder));
        let mut state = State {
            image,
            baseline,
            last_dirty_batch: 0,
            last_synced_batch: 0,
            folder,
            new_stamp: None,
            failure: None,
        };
        state.mark_written();
        let disk = Arc::new(Disk { state: Mutex::new(state), batch_condvars: Default::default() });
        persister.observe(Arc::clone(&disk) as _);
        Ok((disk, persister))
    }

    /// Returns whether a folder has a journal. Returns true if that cannot be determined.
    pub fn exists(folder: &Path) -> bool {
        folder.join("journal").try_exists().unwrap_or(true)
    }

    /// Returns the owner recorded in a folder's journal, if its first sector is intact.
    pub fn owner(folder: &Path) -> Option<String> {
        let mut sector = [0; journal::SECTOR_SIZE];
        File::open(folder.join("journal")).ok()?.read_exact(&mut sector).ok()?;
        journal::read_owner(&sector)
    }

    /// Replaces the metadata line, and syncs.
    ///
    /// # Errors
    ///
    /// As [`sync`](Self::sync).
    pub fn set_stamp(&self, stamp: String) -> Result<(), DiskError> {
        self.save_stamp(stamp);
        self.sync()
    }

    /// Replaces the metadata line. Like a save, this becomes durable with the next sync.
    pub fn save_stamp(&self, stamp: String) {
        let mut state = self.state.lock();
        state.new_stamp = Some(stamp);
        state.mark_dirty();
    }

    /// Returns the state after the last save, for [`import`](Self::import).
    pub fn export(&self) -> Bytes {
        let mut record = self.state.lock().image.record_since(&Baseline::default());
        record.copy_to_bytes(record.remaining())
    }

    /// Returns the stamp and the [`export`](Self::export) of a folder that no process uses, and
    /// leaves its journal as it is.
    pub fn export_folder(folder: &Path, owner: &str) -> Result<(String, Bytes), DiskError> {
        let found = JournalDir::lock(folder, owner)?.read()?;
        let (stamp, image) = found.ok_or_else(|| DiskError::new(folder, "has no journal"))?;
        let mut record = image.record_since(&Baseline::default());
        Ok((stamp, record.copy_to_bytes(record.remaining())))
    }

    /// Writes an exported state to a folder. Renames an existing journal to `journal.replaced`.
    ///
    /// # Errors
    ///
    /// If another process uses the folder, if `state` is malformed, or on an I/O error.
    ///
    /// # Panics
    ///
    /// As [`open_stamped`](Self::open_stamped).
    pub fn import(
        folder: &Path,
        owner: &str,
        stamp: String,
        mut state: &[u8],
    ) -> Result<(), DiskError> {
        let mut image = Image::default();
        let applied = take_bytes(&mut state).and_then(|record| image.apply(record));
        applied.ok_or_else(|| DiskError::new(folder, "cannot take a malformed state"))?;
        let mut folder = JournalDir::lock(folder, owner)?;
        folder.archive_journal()?;
        folder.init_journal(stamp, &image)
    }

    /// Blocks until all saves that completed before this call are durable.
    ///
    /// # Errors
    ///
    /// If this or an earlier write or sync has failed. The server must stop then.
    pub fn sync(&self) -> Result<(), DiskError> {
        let mut state = self.state.lock();
        let batch = state.last_dirty_batch;
        while state.last_synced_batch < batch && state.failure.is_none() {
            match state.folder.take() {
                Some(folder) => self.write_batch(&mut state, folder),
                None => self.batch_condvar(batch).wait(&mut state),
            }
        }
        state.failure.clone().map_or(Ok(()), Err)
    }

    /// Returns how many batches of saves this disk has synced.
    pub fn syncs(&self) -> u64 {
        self.state.lock().last_synced_batch
    }

    /// Writes all saves so far as one record. Other threads can save meanwhile.
    fn write_batch(&self, state: &mut MutexGuard<'_, State>, mut folder: JournalDir) {
        let mut record = state.image.record_since(&state.baseline);
        let fits = folder.has_room(&record) && state.new_stamp.is_none();
        if let Some(stamp) = state.new_stamp.take() {
            folder.set_stamp(stamp);
        }
        if !fits {
            record = state.image.record_since(&Baseline::default());
        }
        // Reserve the state's size again, so a growing log is copied only when it doubles.
        let min_free = state.image.head.len() + state.image.log.len();
        state.mark_written();
        let write = || if fits { folder.append(record) } else { folder.replace(record, min_free) };
        state.failure = MutexGuard::unlocked(state, write).err();
        state.folder = Some(folder);
        if state.failure.is_some() {
            return self.batch_condvars.iter().for_each(Condvar::notify_all);
        }
        state.last_synced_batch += 1;
        // One of the threads that wait for the next batch writes it.
        self.batch_condvar(state.last_synced_batch + 1).notify_one();
        self.batch_condvar(state.last_synced_batch).notify_all();
    }

    fn batch_condvar(&self, batch: u64) -> &Condvar {
        &self.batch_condvars[(batch % 2) as usize]
    }
}

impl State {
    /// Assigns a change to the first batch that is not being written yet.
    fn mark_dirty(&mut self) {
        self.last_dirty_batch = self.last_synced_batch + if self.folder.is_some() { 1 } else { 2 };
    }

    fn mark_written(&mut self) {
        self.baseline.head.clone_from(&self.image.head);
        (self.baseline.kept_log_len, self.baseline.has_snapshot) = (self.image.log.len(), true);
    }
}

impl SaveObserver for Disk {
    fn before(&self, _: &Change<'_>) {}

    fn after(&self, change: &Change<'_>) {
        let state = &mut *self.state.lock();
        let State { image, baseline, .. } = state;
        // Most servers pass the same snapshot with every save, usually at the same address.
        let is_new =
            |new: &&Bytes| !std::ptr::eq(&new[..], &image.snapshot[..]) && **new != image.snapshot;
        let snapshot = change.snapshot.filter(is_new);
        let keeps_log = change.kept == image.log.len() && change.appended.is_empty();
        if snapshot.is_none() && keeps_log && image.head == change.head {
            // Some Rafts save after every heartbeat. That must not cost a sync.
            return;
        }
        change.head.clone_into(&mut image.head);
        image.log.truncate(change.kept);
        image.log.extend_from_slice(change.appended);
        baseline.kept_log_len = baseline.kept_log_len.min(change.kept);
        if let Some(snapshot) = snapshot {
            (image.snapshot, baseline.has_snapshot) = (snapshot.clone(), false);
        }
        state.mark_dirty();
    }
}
