//! Copies a working tree and its build artifacts, so that the copy builds quickly.

use std::ffi::OsStr;
use std::fs::{self, File, FileTimes};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result};

use crate::runner::workspace::Workspace;
use handout::git;

/// The subfolders of a profile's folder, such as `target/debug`, that Cargo needs to reuse a build.
/// Executables and incremental state are not copied, because they are large.
const ARTIFACT_FOLDERS: [&str; 3] = [".fingerprint", "build", "deps"];

/// The extensions of libraries in `deps`, and of Cargo's dependency files (`d`).
const LIBRARY_EXTENSIONS: [&str; 4] = ["rlib", "rmeta", std::env::consts::DLL_EXTENSION, "d"];

/// Copies the libraries that Cargo has built for a workspace to a copy of the workspace.
pub(crate) fn copy_build_cache(original: &Workspace, copy: &Workspace) -> Result<()> {
    let ((original, from), (copy, to)) =
        (root_and_debug_folder(original)?, root_and_debug_folder(copy)?);
    for part in ARTIFACT_FOLDERS {
        let (from, to) = (from.join(part), to.join(part));
        copy_artifacts(&from, &to, part == "deps").with_context(|| copy_error(&from, &to))?;
    }
    relocate_build_outputs(&to.join("build"), &original, &copy)
        .with_context(|| copy_error(&from, &to))
}

fn root_and_debug_folder(workspace: &Workspace) -> Result<(PathBuf, PathBuf)> {
    let metadata = workspace.metadata()?;
    let target = workspace.target.as_ref().unwrap_or(&metadata.target_directory);
    Ok((metadata.workspace_root, target.join("debug")))
}

/// Marks what was built for the workspace at `original` as built for its copy. The build
/// script of `printing` would otherwise make Cargo build the simulator again in each copy.
/// `builds` is the folder with the outputs of build scripts.
fn relocate_build_outputs(builds: &Path, original: &Path, copy: &Path) -> io::Result<()> {
    let [old, new] = [original, copy].map(|root| format!("rerun-if-changed={}/", root.display()));
    for entry in fs::read_dir(builds).into_iter().flatten() {
        let path = entry?.path().join("output");
        let text = fs::read_to_string(&path).unwrap_or_default();
        if text.contains(&old) {
            let modified = path.metadata()?.modified()?;
            fs::write(&path, text.replace(&old, &new))?;
            File::open(&path)?.set_modified(modified)?;
        }
    }
    Ok(())
}

/// Copies the files of a working tree, including uncommitted changes.
pub(crate) fn copy_files(root: &Path, to: &Path) -> Result<()> {
    git::files(root)
        .map_err(Error::msg)?
        .iter()
        .try_for_each(|name| copy_file(&root.join(name), &to.join(name)))
}

/// Copies a file with its modification time, and creates its folder.
pub(crate) fn copy_file(from: &Path, to: &Path) -> Result<()> {
    let parent = to.parent().expect("a file is in a folder");
    let copied = fs::create_dir_all(parent).and_then(|()| copy_with_mtime(from, to));
    copied.with_context(|| copy_error(from, to))
}

/// Returns the context for a file or folder that could not be copied.
fn copy_error(from: &Path, to: &Path) -> String {
    let [from, to] = [from, to].map(printing::escaped_name);
    format!("cannot copy {from} to {to}")
}

/// Copies a file or symlink with its modification time, so that Cargo does not rebuild it. Ignores
/// a missing file, because Git also lists files that were just deleted.
fn copy_with_mtime(from: &Path, to: &Path) -> io::Result<()> {
    let copied = fs::symlink_metadata(from).and_then(|data| {
        if data.is_symlink() {
            return crate::platform::symlink(fs::read_link(from)?, to);
        }
        if data.is_dir() {
            // Skip a folder: it is another repository inside this one.
            return Ok(());
        }
        fs::copy(from, to)?;
        File::open(to)?.set_times(FileTimes::new().set_modified(data.modified()?))
    });
    match copied {
        Err(error) if error.kind() == ErrorKind::NotFound && !from.exists() => Ok(()),
        copied => copied,
    }
}

/// Copies build artifacts recursively. Does nothing if `from` does not exist.
fn copy_artifacts(from: &Path, to: &Path, only_libraries: bool) -> io::Result<()> {
    let entries = match fs::read_dir(from) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    fs::create_dir_all(to)?;
    for entry in entries {
        let entry = entry?;
        let (path, to) = (entry.path(), to.join(entry.file_name()));
        let is_library = || {
            path.extension()
                .and_then(OsStr::to_str)
                .is_some_and(|end| LIBRARY_EXTENSIONS.contains(&end))
        };
        if entry.file_type()?.is_dir() {
            copy_artifacts(&path, &to, only_libraries)?;
        } else if !only_libraries || is_library() {
            copy_with_mtime(&path, &to)?;
        }
    }
    Ok(())
}
