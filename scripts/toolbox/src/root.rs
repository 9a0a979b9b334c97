//! Finds the root of the workspace that a tool works on.
//!
//! A launcher such as `scripts/dstest` uses the workspace that contains it. Without a launcher, for
//! example after `cargo install`, a tool uses the workspace that contains the current folder. It
//! must not use the folder in which it was compiled, which holds different code.

use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow};

use crate::cargo;

/// The variable in which `launch.sh` passes its workspace. The tests inherit it, and they
/// reject unknown names that begin with `LAB_`.
pub const WORKSPACE_VARIABLE: &str = "SCRIPTS_WORKSPACE";

/// The root folder of a workspace.
#[derive(Debug)]
pub struct Root {
    pub folder: PathBuf,
    /// Whether `cargo test` in the current folder uses this workspace too.
    pub contains_cwd: bool,
}

/// Returns the workspace and prints its path, unless the user ran a launcher or a Cargo alias from
/// inside that workspace.
pub fn find() -> Result<Root> {
    let here = enclosing_root();
    let Some(folder) = launcher_root() else {
        let folder = here?;
        let is_own = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2) == Some(&folder);
        return Ok(Root {
            folder: if is_own { folder } else { print_root(folder) },
            contains_cwd: true,
        });
    };
    let is_here = here.is_ok_and(|here| here == folder);
    Ok(Root { folder: if is_here { folder } else { print_root(folder) }, contains_cwd: is_here })
}

/// Returns whether a workspace is the repository, and not a student's workspace.
pub fn is_repo_root(folder: &Path) -> bool {
    folder.join("course/starter").is_dir()
}

pub fn launcher_root() -> Option<PathBuf> {
    std::env::var_os(WORKSPACE_VARIABLE).filter(|folder| !folder.is_empty()).map(PathBuf::from)
}

/// Returns the workspace around the current folder.
pub fn enclosing_root() -> Result<PathBuf> {
    let manifest = cargo::locate_manifest().map_err(|error| {
        let error = format!("{error:#}");
        let cause = error.trim_start_matches("error: ");
        anyhow!("run this program inside a workspace with labs: {cause}")
    })?;
    Ok(manifest.parent().expect("a file is in a folder").to_owned())
}

/// Names the workspace on the standard error, and returns it.
pub fn print_root(folder: PathBuf) -> PathBuf {
    printing::error_line!("workspace: {}", printing::escaped_name(&folder));
    folder
}
