//! Manages drafts: the hidden temporary folders in which failure bundles are written, or a batch
//! keeps its copies of binaries.
//!
//! A killed process cannot remove its draft. But the system releases its locks, so any other
//! process can tell an abandoned draft from one that is in use.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

const PREFIX: &str = ".draft-";
const LOCK_FILE: &str = ".lock";

/// A hidden folder. Dropping it removes all that is still inside.
#[derive(Debug)]
pub struct DraftFolder {
    path: PathBuf,
    lock: Option<File>,
}

impl DraftFolder {
    /// Creates a draft in a folder of bundles, and removes the abandoned ones.
    ///
    /// # Errors
    ///
    /// If the folder cannot be written.
    pub fn new(bundles: &Path) -> io::Result<Self> {
        fs::create_dir_all(bundles)?;
        remove_abandoned(bundles);
        let mut draft = DraftFolder { path: create_unique(bundles)?, lock: None };
        // The file gets its name only when it is locked. So on a file system without locks, no
        // draft counts as abandoned.
        let unlocked = draft.path.join(".unlocked");
        if draft.lock.insert(File::create(&unlocked)?).try_lock().is_ok() {
            fs::rename(unlocked, draft.path.join(LOCK_FILE))?;
        }
        Ok(draft)
    }

    /// Returns the path of the folder.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for DraftFolder {
    fn drop(&mut self) {
        // Windows and NFS do not remove a folder with an open file.
        self.lock = None;
        let _ = fs::remove_dir_all(&self.path);
    }
}

/// A name is never used twice, because another process may be about to remove the earlier draft.
fn create_unique(bundles: &Path) -> io::Result<PathBuf> {
    static NEXT_ID: AtomicU64 = AtomicU64::new(0);
    loop {
        let number = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        let path = bundles.join(format!("{PREFIX}{}-{number}", std::process::id()));
        match fs::create_dir(&path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            created => return created.map(|()| path),
        }
    }
}

/// Removes the drafts of ended processes from a folder of bundles, as far as possible.
pub fn remove_abandoned(bundles: &Path) {
    for entry in fs::read_dir(bundles).into_iter().flatten().flatten() {
        if entry.file_name().to_string_lossy().starts_with(PREFIX) && is_unlocked(&entry.path()) {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

fn is_unlocked(draft: &Path) -> bool {
    File::options()
        .write(true)
        .open(draft.join(LOCK_FILE))
        .is_ok_and(|file| file.try_lock().is_ok())
}
