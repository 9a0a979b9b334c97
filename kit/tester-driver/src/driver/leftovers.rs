//! Remembers the child processes and temporary folders of tests, because an early stop runs no
//! destructors.

use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::{env, fs, io};

use tester_core::platform;
use tester_core::run::locks::{RunLock, Shared};

/// The stop takes this and keeps it, so that no test can replace a killed worker.
static CREATION_LOCK: RunLock = RunLock::new();

static PROCESSES: Shared<Vec<u32>> = Shared::new(Vec::new());

static FOLDERS: Shared<Vec<PathBuf>> = Shared::new(Vec::new());

/// Starts a process that must not outlive the tests.
///
/// # Errors
///
/// As for [`Command::spawn`].
pub fn spawn(command: &mut Command) -> io::Result<Child> {
    let _creation = CREATION_LOCK.lock_shared_fair();
    let child = command.spawn()?;
    PROCESSES.with(|ids| ids.push(child.id()));
    Ok(child)
}

/// Calls `create` outside the simulation. It returns a new folder that must not outlive the tests.
///
/// # Errors
///
/// Those of `create`.
pub fn temp_folder<T: AsRef<Path>>(create: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    labrt::outside(|| {
        let _creation = CREATION_LOCK.lock_shared_fair();
        let folder = create()?;
        FOLDERS.with(|paths| {
            paths.retain(|path| path.exists());
            paths.push(folder.as_ref().to_owned());
        });
        Ok(folder)
    })
}

/// Returns how the names of the tester's own temporary folders begin in a process.
pub(super) fn folder_prefix(process: u32) -> String {
    format!("lab-{process:08x}-")
}

/// Kills the processes, and removes their folders and those of this process.
pub(super) fn remove_all() {
    std::mem::forget(CREATION_LOCK.lock());
    let killed = PROCESSES.get().into_iter().filter(|&id| platform::kill_child(id));
    let prefixes = Vec::from_iter(killed.map(folder_prefix));
    let mut folders = FOLDERS.get();
    for entry in fs::read_dir(env::temp_dir()).into_iter().flatten().flatten() {
        if prefixes.iter().any(|it| entry.file_name().to_string_lossy().starts_with(it)) {
            folders.push(entry.path());
        }
    }
    for folder in folders {
        // A running test may still create files, which would make the removal fail. After the
        // rename, its paths lead nowhere.
        let mut moved = folder.clone().into_os_string();
        moved.push("-stopped");
        if fs::rename(&folder, &moved).is_ok() {
            let _ = fs::remove_dir_all(&moved);
        }
    }
}
