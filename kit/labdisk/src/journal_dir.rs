//! Locks a server's folder, and appends to or replaces its journal file.

use std::fs::{self, File, TryLockError};
use std::io::{ErrorKind, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use labrt::thread;
use labrt::time::{Duration, Instant};

use crate::error::{DiskError, io_error, sync_error};
use crate::files::{create_file, create_folder};
use crate::journal::{self, Cursor, SECTOR_SIZE, sector_count};
use crate::platform::{make_private, owner_only_options, sync_folder};
use crate::record::{Baseline, Image, Record};

/// The zeroed sectors in the first journal after a start. Each later journal doubles this, up to
/// [`MAX_PREALLOC_SECTORS`], so startup is fast and a busy server seldom needs a new file.
const MIN_PREALLOC_SECTORS: usize = (256 << 10) / SECTOR_SIZE;

/// The maximum preallocation in sectors, unless the Raft state is larger.
const MAX_PREALLOC_SECTORS: usize = (8 << 20) / SECTOR_SIZE;

/// How long to wait for the lock. A process that was just killed may still hold it.
const LOCK_TIMEOUT: Duration = Duration::from_millis(500);

/// A locked folder with an open journal.
#[derive(Debug)]
pub(crate) struct JournalDir {
    path: PathBuf,
    owner: String,
    /// The stamp of the next journal.
    stamp: String,
    lock: File,
    /// `None` only while there is no usable journal.
    journal: Option<File>,
    cursor: Cursor,
    /// The size of the journal in sectors, without the last one, which stays zero.
    capacity_sectors: usize,
    /// Takes effect when the next journal is created.
    prealloc_sectors: usize,
}

impl JournalDir {
    /// Creates a folder if it is missing, and locks it.
    pub(crate) fn lock(path: &Path, owner: &str) -> Result<JournalDir, DiskError> {
        let fits = journal::format_header(owner, "").len() <= journal::PAYLOAD_SIZE
            && !owner.contains('\n');
        assert!(fits, "the owner of a disk is one short line, not {owner:?}");
        create_folder(path)?;
        make_private(path);
        Ok(JournalDir {
            path: path.to_owned(),
            owner: owner.to_owned(),
            stamp: String::new(),
            lock: lock(&path.join("lock"))?,
            journal: None,
            cursor: Cursor::default(),
            capacity_sectors: 0,
            prealloc_sectors: MIN_PREALLOC_SECTORS,
        })
    }

    /// Returns the stamp and the state in the journal, or `None` if the folder is new.
    pub(crate) fn read(&self) -> Result<Option<(String, Image)>, DiskError> {
        let path = self.path.join("journal");
        let was_used = self.lock.metadata().map_err(io_error("read", &self.path))?.len() > 0;
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound && !was_used => return Ok(None),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Err(DiskError::new(&path, "is missing from a used folder: put it back"));
            }
            read => read.map_err(io_error("read", &path))?,
        };
        let open_error = |reason| DiskError::new(&path, reason);
        let stamp = journal::read_stamp(&bytes, &self.owner).map_err(open_error)?;
        let image = journal::read(&bytes, &self.owner).map_err(open_error)?;
        Ok(Some((stamp, image)))
    }

    /// Writes the first journal of this process.
    pub(crate) fn init_journal(&mut self, stamp: String, image: &Image) -> Result<(), DiskError> {
        self.stamp = stamp;
        // The old file may end in a torn record. After a kill or a failed sync, it may also have
        // records that exist only in the page cache. A new journal has neither.
        self.replace(image.record_since(&Baseline::default()), image.head.len() + image.log.len())?;
        let id = format!("{:<10}\n", std::process::id());
        self.lock.write_all(id.as_bytes()).map_err(io_error("write", &self.path.join("lock")))
    }

    /// Sets the next journal's stamp. The last one was not full, so preallocation does not double.
    pub(crate) fn set_stamp(&mut self, stamp: String) {
        self.stamp = stamp;
        self.prealloc_sectors = (self.prealloc_sectors / 2).max(MIN_PREALLOC_SECTORS);
    }

    /// Renames the journal to `journal.replaced`, if there is one.
    pub(crate) fn archive_journal(&self) -> Result<(), DiskError> {
        let path = self.path.join("journal");
        match fs::rename(&path, self.path.join("journal.replaced")) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            renamed => renamed.map_err(io_error("rename", &path)),
        }
    }

    pub(crate) fn has_room(&self, record: &Record) -> bool {
        self.cursor.next_sector + sector_count(record) <= self.capacity_sectors
    }

    /// Adds a record to the journal, and syncs it.
    pub(crate) fn append(&mut self, record: Record) -> Result<(), DiskError> {
        let (file, path) = (self.journal.as_mut(), self.path.join("journal"));
        let file = file.expect("a disk does not write after a failure");
        self.cursor.write(file, record).map_err(io_error("write", &path))?;
        file.sync_data().map_err(sync_error(&path))
    }

    /// Rewrites the journal as one full-state record, and preallocates at least `min_free` bytes.
    pub(crate) fn replace(&mut self, state: Record, min_free: usize) -> Result<(), DiskError> {
        let (new, path) = (self.path.join("journal.new"), self.path.join("journal"));
        let prealloc_sectors = self.prealloc_sectors.max(min_free / SECTOR_SIZE);
        // Windows does not replace an open file.
        self.journal = None;
        let label = journal::format_header(&self.owner, &self.stamp);
        let (file, cursor) =
            write_journal(&new, &label, state, prealloc_sectors).inspect_err(|_| {
                // Free the disk space. If that fails too, the next start overwrites the file.
                let _ = fs::remove_file(&new);
            })?;
        fs::rename(&new, &path).map_err(io_error("replace", &path))?;
        sync_folder(&self.path).map_err(sync_error(&self.path))?;
        (self.journal, self.cursor, self.capacity_sectors) =
            (Some(file), cursor, cursor.next_sector + prealloc_sectors);
        self.prealloc_sectors = (2 * self.prealloc_sectors).min(MAX_PREALLOC_SECTORS);
        Ok(())
    }
}

fn lock(path: &Path) -> Result<File, DiskError> {
    let file = owner_only_options().write(true).create(true).truncate(false).open(path);
    let (file, started) = (file.map_err(io_error("open", path))?, Instant::now());
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::Error(error)) => return Err(io_error("lock", path)(error)),
            Err(TryLockError::WouldBlock) if started.elapsed() < LOCK_TIMEOUT => {
                thread::sleep(LOCK_TIMEOUT / 50);
            }
            Err(TryLockError::WouldBlock) => {
                let id = fs::read_to_string(path).ok().and_then(|id| id.trim().parse::<u32>().ok());
                let holder = id.map_or("another process".to_owned(), |id| format!("process {id}"));
                return Err(DiskError::new(path, format!("is held by {holder}: stop it first")));
            }
        }
    }
}

/// Writes and syncs a journal. The position of the returned file is the end of the records.
fn write_journal(
    path: &Path,
    label: &str,
    state: Record,
    prealloc_sectors: usize,
) -> Result<(File, Cursor), DiskError> {
    let mut cursor = Cursor::default();
    let mut file = create_file(path)?;
    let write = || {
        cursor.write(&mut file, label.as_bytes())?;
        cursor.write(&mut file, state)?;
        // Write real zeros, not a sparse hole, so that later syncs change no file system metadata.
        let zeros = vec![0; 128 * SECTOR_SIZE];
        for _ in 0..(prealloc_sectors + 1).div_ceil(128) {
            file.write_all(&zeros)?;
        }
        file.seek(SeekFrom::Start((cursor.next_sector * SECTOR_SIZE) as u64))?;
        Ok(file)
    };
    let file = write().map_err(io_error("write", path))?;
    file.sync_all().map_err(sync_error(path))?;
    Ok((file, cursor))
}
