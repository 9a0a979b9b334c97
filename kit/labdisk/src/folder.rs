//! The files of a server: the lock and the journal.

use std::fs::{self, File, TryLockError};
use std::io::{ErrorKind, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use labrt::thread;
use labrt::time::{Duration, Instant};

use crate::error::{DiskError, cannot, cannot_sync};
use crate::files::{create_file, create_folder};
use crate::journal::{self, End, SECTOR, sectors_of};
use crate::platform::{make_private, private_file, sync_folder};
use crate::record::{Image, Record, Written};

/// The zeros in the first journal after a start, in sectors. Each later journal has twice as
/// many, up to [`MOST_ROOM`]. So a start is quick, and a busy server seldom needs a new file.
const FIRST_ROOM: usize = (256 << 10) / SECTOR;

/// The most zeros that a journal with a small Raft state has, in sectors.
const MOST_ROOM: usize = (8 << 20) / SECTOR;

/// How long to wait for the lock. A process that was just killed may still hold it.
const LOCK_WAIT: Duration = Duration::from_millis(500);

/// A locked folder with an open journal.
#[derive(Debug)]
pub(crate) struct Folder {
    path: PathBuf,
    owner: String,
    /// The stamp of the next journal.
    stamp: String,
    lock: File,
    /// `None` only while there is no usable journal.
    journal: Option<File>,
    end: End,
    /// The size of the journal in sectors, without the last one, which stays zero.
    size: usize,
    /// The zeros of the next journal, in sectors.
    room: usize,
}

impl Folder {
    /// Creates a folder if it is missing, and locks it.
    pub(crate) fn lock(path: &Path, owner: &str) -> Result<Folder, DiskError> {
        let fits = journal::label(owner, "").len() <= journal::PAYLOAD && !owner.contains('\n');
        assert!(fits, "the owner of a disk is one short line, not {owner:?}");
        create_folder(path)?;
        make_private(path);
        Ok(Folder {
            path: path.to_owned(),
            owner: owner.to_owned(),
            stamp: String::new(),
            lock: lock(&path.join("lock"))?,
            journal: None,
            end: End::default(),
            size: 0,
            room: FIRST_ROOM,
        })
    }

    /// Returns the stamp and the state in the journal, or `None` if the folder is new.
    pub(crate) fn read(&self) -> Result<Option<(String, Image)>, DiskError> {
        let path = self.path.join("journal");
        let was_used = self.lock.metadata().map_err(cannot("read", &self.path))?.len() > 0;
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound && !was_used => return Ok(None),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Err(DiskError::at(&path, "is missing from a used folder: put it back"));
            }
            read => read.map_err(cannot("read", &path))?,
        };
        let refusal = |how| DiskError::at(&path, how);
        let stamp = journal::stamp(&bytes, &self.owner).map_err(refusal)?;
        let image = journal::read(&bytes, &self.owner).map_err(refusal)?;
        Ok(Some((stamp, image)))
    }

    /// Writes the first journal of this process.
    pub(crate) fn begin(&mut self, stamp: String, image: &Image) -> Result<(), DiskError> {
        self.stamp = stamp;
        // The old file may end in a torn record. After a kill or a failed sync, it may also have
        // records that only the system's cache holds. A new journal has neither.
        self.replace(image.record_since(&Written::default()), image.head.len() + image.log.len())?;
        let id = format!("{:<10}\n", std::process::id());
        self.lock.write_all(id.as_bytes()).map_err(cannot("write", &self.path.join("lock")))
    }

    /// Sets the stamp of the next journal. The last one was not full, so the room does not double.
    pub(crate) fn set_stamp(&mut self, stamp: String) {
        self.stamp = stamp;
        self.room = (self.room / 2).max(FIRST_ROOM);
    }

    /// Renames the journal to `journal.replaced`, if there is one.
    pub(crate) fn set_aside(&self) -> Result<(), DiskError> {
        let path = self.path.join("journal");
        match fs::rename(&path, self.path.join("journal.replaced")) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            renamed => renamed.map_err(cannot("rename", &path)),
        }
    }

    /// Returns whether the journal has room for a record.
    pub(crate) fn has_room(&self, record: &Record) -> bool {
        self.end.sector + sectors_of(record) <= self.size
    }

    /// Adds a record to the journal, and syncs it.
    pub(crate) fn append(&mut self, record: Record) -> Result<(), DiskError> {
        let (file, path) = (self.journal.as_mut(), self.path.join("journal"));
        let file = file.expect("a disk does not write after a failure");
        self.end.write(file, record).map_err(cannot("write", &path))?;
        file.sync_data().map_err(cannot_sync(&path))
    }

    /// Replaces the journal by one with a record of the whole state. The new journal has at
    /// least `least_room` bytes of zeros.
    pub(crate) fn replace(&mut self, whole: Record, least_room: usize) -> Result<(), DiskError> {
        let (new, path) = (self.path.join("journal.new"), self.path.join("journal"));
        let room = self.room.max(least_room / SECTOR);
        // Windows does not replace an open file.
        self.journal = None;
        let label = journal::label(&self.owner, &self.stamp);
        let (file, end) = write_journal(&new, &label, whole, room).inspect_err(|_| {
            // Give the space back. If that fails too, the next start overwrites the file.
            let _ = fs::remove_file(&new);
        })?;
        fs::rename(&new, &path).map_err(cannot("replace", &path))?;
        sync_folder(&self.path).map_err(cannot_sync(&self.path))?;
        (self.journal, self.end, self.size) = (Some(file), end, end.sector + room);
        self.room = (2 * self.room).min(MOST_ROOM);
        Ok(())
    }
}

fn lock(path: &Path) -> Result<File, DiskError> {
    let file = private_file().write(true).create(true).truncate(false).open(path);
    let (file, begin) = (file.map_err(cannot("open", path))?, Instant::now());
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::Error(error)) => return Err(cannot("lock", path)(error)),
            Err(TryLockError::WouldBlock) if begin.elapsed() < LOCK_WAIT => {
                thread::sleep(LOCK_WAIT / 50);
            }
            Err(TryLockError::WouldBlock) => {
                let id = fs::read_to_string(path).ok().and_then(|id| id.trim().parse::<u32>().ok());
                let holder = id.map_or("another process".to_owned(), |id| format!("process {id}"));
                return Err(DiskError::at(path, format!("is held by {holder}: stop it first")));
            }
        }
    }
}

/// Writes and syncs a journal. The position of the returned file is the end of the records.
fn write_journal(
    path: &Path,
    label: &str,
    whole: Record,
    room: usize,
) -> Result<(File, End), DiskError> {
    let mut end = End::default();
    let mut file = create_file(path)?;
    let write = || {
        end.write(&mut file, label.as_bytes())?;
        end.write(&mut file, whole)?;
        // Real zeros, and not a hole: a later sync then changes no data of the file system.
        let zeros = vec![0; 128 * SECTOR];
        for _ in 0..(room + 1).div_ceil(128) {
            file.write_all(&zeros)?;
        }
        file.seek(SeekFrom::Start((end.sector * SECTOR) as u64))?;
        Ok(file)
    };
    let file = write().map_err(cannot("write", path))?;
    file.sync_all().map_err(cannot_sync(path))?;
    Ok((file, end))
}
