//! Manages the folder `.lab-update`. Only its owner may read it, because it may have an access token.

use std::fs;
use std::path::{Path, PathBuf};

use super::STATE_DIR;
use crate::files::{checkout, failed};

/// The folder with the clone of the class's repository, and with the login for it.
const SCRATCH: &str = "scratch";

pub(super) fn ignore_file() -> PathBuf {
    Path::new(STATE_DIR).join(".gitignore")
}

/// Creates the folder. It ignores itself, so it needs no line in the student's files.
pub(super) fn create(workspace: &Path) -> Result<(), String> {
    create_private(&workspace.join(STATE_DIR))?;
    checkout::write_if_changed(&workspace.join(ignore_file()), b"*\n")
}

/// Makes an existing folder private, and removes what an interrupted update has left in it.
pub(super) fn tidy(workspace: &Path) -> Result<(), String> {
    let folder = workspace.join(STATE_DIR);
    if folder.symlink_metadata().is_ok_and(|found| found.is_dir()) {
        create_private(&folder)?;
        let scratch = folder.join(SCRATCH);
        if scratch.symlink_metadata().is_ok() {
            fs::remove_dir_all(&scratch).map_err(|error| failed("remove", &scratch, &error))?;
        }
    }
    Ok(())
}

/// Runs `work` in an empty private folder, which Git ignores. Call [`tidy`] first.
pub(super) fn with_scratch<T>(
    workspace: &Path,
    work: impl FnOnce(&Path) -> Result<T, String>,
) -> Result<T, String> {
    let folder = workspace.join(STATE_DIR);
    let is_new = !folder.exists();
    create_private(&folder)?;
    checkout::write(&folder.join(SCRATCH).join(".gitignore"), b"*\n", false)?;
    let result = work(&folder.join(SCRATCH));
    tidy(workspace)?;
    // A refused update must leave no new folder behind.
    if is_new {
        fs::remove_dir(&folder).map_err(|error| failed("remove", &folder, &error))?;
    }
    result
}

fn create_private(folder: &Path) -> Result<(), String> {
    fs::create_dir_all(folder).map_err(|error| failed("create", folder, &error))?;
    #[cfg(unix)]
    fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(0o700))
        .map_err(|error| failed("protect", folder, &error))?;
    Ok(())
}
