//! The files of a server: the lock and the journal.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use labrt::thread;
use labrt::time::{Duration, Instant};

use crate::error::{DiskError, cannot};
use crate::journal::{self, End, SECTOR, sectors_of};
use crate::platform::sync_folder;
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
    label: String,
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
    /// Locks a folder, and returns it with the state that it holds.
    pub(crate) fn open(path: &Path, owner: &str) -> Result<(Folder, Image), DiskError> {
        create(path).map_err(cannot("create", path))?;
        let (lock_path, journal_path) = (path.join("lock"), path.join("journal"));
        let lock = lock(&lock_path)?;
        let was_used = lock.metadata().map_err(cannot("read", &lock_path))?.len() > 0;
        let image = match fs::read(&journal_path) {
            Ok(bytes) => {
                journal::read(&bytes, owner).map_err(|how| DiskError::at(&journal_path, how))
            }
            Err(error) if error.kind() == ErrorKind::NotFound && !was_used => Ok(Image::default()),
            Err(error) => Err(cannot("read", &journal_path)(error)),
        }?;
        let (path, label, end) = (path.to_owned(), journal::label(owner), End::default());
        let mut folder =
            Folder { path, label, lock, journal: None, end, size: 0, room: FIRST_ROOM };
        // The file may end in a torn record. After a kill or a failed sync, it may also have
        // records that only the system's cache holds. A new journal has neither.
        folder
            .replace(image.record_since(&Written::default()), image.head.len() + image.log.len())?;
        let id = format!("{:<10}\n", std::process::id());
        folder.lock.write_all(id.as_bytes()).map_err(cannot("write", &lock_path))?;
        Ok((folder, image))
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
        file.sync_data().map_err(cannot("sync", &path))
    }

    /// Replaces the journal by one with a record of the whole state. The new journal has at
    /// least `least_room` bytes of zeros.
    pub(crate) fn replace(&mut self, whole: Record, least_room: usize) -> Result<(), DiskError> {
        let (new, path) = (self.path.join("journal.new"), self.path.join("journal"));
        let room = self.room.max(least_room / SECTOR);
        // Windows does not replace an open file.
        self.journal = None;
        let (file, end) = write_journal(&new, &self.label, whole, room).inspect_err(|_| {
            // Give the space back. If that fails too, the next start overwrites the file.
            let _ = fs::remove_file(&new);
        })?;
        fs::rename(&new, &path).map_err(cannot("replace", &path))?;
        sync_folder(&self.path).map_err(cannot("sync", &self.path))?;
        (self.journal, self.end, self.size) = (Some(file), end, end.sector + room);
        self.room = (2 * self.room).min(MOST_ROOM);
        Ok(())
    }
}

/// Creates a folder and its missing parents, so that they survive a power cut.
fn create(folder: &Path) -> io::Result<()> {
    let folder = std::path::absolute(folder)?;
    let missing = folder.ancestors().take_while(|path| !path.exists()).count();
    fs::create_dir_all(&folder)?;
    // The caller may have created the parent a moment ago, so sync its name too. A folder that
    // we may not read is not a new one.
    let parents = folder.ancestors().skip(1).take(if missing > 0 { missing + 2 } else { 0 });
    let mut errors = parents.filter_map(|parent| sync_folder(parent).err());
    errors.find(|error| error.kind() != ErrorKind::PermissionDenied).map_or(Ok(()), Err)
}

fn lock(path: &Path) -> Result<File, DiskError> {
    let file = File::options().write(true).create(true).truncate(false).open(path);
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
    let write = || {
        let mut file = File::create(path)?;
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
    file.sync_all().map_err(cannot("sync", path))?;
    Ok((file, end))
}
