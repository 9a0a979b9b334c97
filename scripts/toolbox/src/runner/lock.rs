//! Locks dstest's output folder, so that two batches of tests cannot write to it at once.
//!
//! A batch holds a lock on a file in its folder until it ends. The system releases the
//! lock when the process ends, even after a crash.

use std::fs::{File, OpenOptions, TryLockError};
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use same_file::Handle;

const LOCK_FILE: &str = ".lock";

/// The lock of a batch on its folder.
#[derive(Debug)]
pub struct Lock {
    file: PathBuf,
    /// The folders that were created for the lock file, innermost first.
    created_folders: Vec<PathBuf>,
    /// The open file. The lock lasts until the file is closed.
    _handle: File,
}

impl Lock {
    /// Locks a folder, and creates it if it does not exist. Returns an error if another
    /// batch has locked the folder. Returns `None` if the file system has no locks, or
    /// if dstest cannot write to the folder. In these two cases the batch can run
    /// without a lock, because the lock protects only the logs.
    pub fn acquire(folder: &Path) -> Result<Option<Lock>> {
        record::draft::remove_abandoned(folder);
        let missing = |path: &&Path| !path.is_empty() && !path.exists();
        let created_folders = folder.ancestors().take_while(missing).map(Path::to_owned).collect();
        let file = folder.join(LOCK_FILE);
        let open = || OpenOptions::new().create(true).truncate(false).write(true).open(&file);
        loop {
            let opened = std::fs::create_dir_all(folder).and_then(|()| open());
            let Ok(locked) = opened else { return Ok(None) };
            match locked.try_lock() {
                Err(TryLockError::WouldBlock) => {
                    let folder = printing::escaped_name(folder);
                    bail!("{folder} is in use by another dstest; choose another folder with -o");
                }
                Err(TryLockError::Error(_)) => return Ok(None),
                // The previous batch has just removed the file that we locked, so create
                // a new file and lock that.
                Ok(()) if !is_same_file(&locked, &file) => {}
                Ok(()) => return Ok(Some(Lock { file, created_folders, _handle: locked })),
            }
        }
    }
}

/// Returns whether a path still names this open file.
fn is_same_file(file: &File, path: &Path) -> bool {
    match Handle::from_path(path) {
        Ok(there) => !file.try_clone().and_then(Handle::from_file).is_ok_and(|held| held != there),
        Err(error) => error.kind() != std::io::ErrorKind::NotFound,
    }
}

impl Drop for Lock {
    /// Removes the lock file, and the folders created for it if they are empty.
    fn drop(&mut self) {
        // A folder with logs or bundles is not empty, so it stays.
        let _ = std::fs::remove_file(&self.file);
        self.created_folders.iter().all(|folder| std::fs::remove_dir(folder).is_ok());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_has_one_holder_at_a_time() {
        let temp = tempfile::tempdir().unwrap();
        let folder = temp.path().join("a/b");
        let lock = Lock::acquire(&folder).unwrap().expect("the folder can be locked");
        let error = Lock::acquire(&folder).unwrap_err().to_string();
        let expected = "a/b is in use by another dstest; choose another folder with -o";
        assert!(error.ends_with(expected), "{error}");
        drop(lock);
        assert!(!temp.path().join("a").exists(), "the created folders are removed");
        let lock = Lock::acquire(&folder).unwrap();
        std::fs::write(folder.join("x.log"), "").unwrap();
        drop(lock);
        assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 1, "logs stay");
        assert!(Lock::acquire(&folder.join("x.log")).unwrap().is_none());
    }
}
