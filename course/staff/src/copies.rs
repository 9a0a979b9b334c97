//! Copies a working tree and its build artifacts, so that the copy builds quickly.

use std::ffi::OsStr;
use std::fs::{self, File, FileTimes};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result};
use handout::git;
use toolbox::runner::workspace::Workspace;

/// Copies the libraries that Cargo has built for a workspace to a copy of the workspace.
pub(crate) fn copy_build_cache(original: &Workspace, copy: &Workspace) -> Result<()> {
    let (original, from) = root_and_build_folder(original)?;
    let (copy, to) = root_and_build_folder(copy)?;
    copy_artifacts(&from, &to, &original, &copy).with_context(|| copy_error(&from, &to))
}

fn root_and_build_folder(workspace: &Workspace) -> Result<(PathBuf, PathBuf)> {
    let metadata = workspace.metadata()?;
    let target = workspace.target.as_ref().unwrap_or(&metadata.target_directory);
    Ok((metadata.workspace_root, target.join("debug").join("build")))
}

/// Marks what was built for the workspace at `original` as built for its copy. The build
/// script of `printing` would otherwise make Cargo build the simulator again in each copy.
fn relocate_build_output(path: &Path, original: &Path, copy: &Path) -> io::Result<()> {
    let [old, new] = [original, copy].map(|root| format!("rerun-if-changed={}/", root.display()));
    let text = fs::read_to_string(path).unwrap_or_default();
    if text.contains(&old) {
        let modified = path.metadata()?.modified()?;
        fs::write(path, text.replace(&old, &new))?;
        File::open(path)?.set_modified(modified)?;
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
            return toolbox::platform::symlink(fs::read_link(from)?, to);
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

/// Copies build artifacts recursively, from the workspace at `original` to that at `copy`. Does
/// nothing if `from` does not exist.
fn copy_artifacts(from: &Path, to: &Path, original: &Path, copy: &Path) -> io::Result<()> {
    let entries = match fs::read_dir(from) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    fs::create_dir_all(to)?;
    for entry in entries {
        let entry = entry?;
        let path = entry.path();
        let to = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_artifacts(&path, &to, original, copy)?;
        } else if !is_only_for_a_program(&path) {
            copy_with_mtime(&path, &to)?;
            // This file has the output of a build script.
            if path.ends_with("stdout") {
                relocate_build_output(&to, original, copy)?;
            }
        }
    }
    Ok(())
}

/// Returns whether a file is a test binary or a program, or has its debug information. These are
/// large, and no other build needs them. A build script is the exception.
fn is_only_for_a_program(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if name.starts_with("build_script_") || name.starts_with("build-script-") {
        return false;
    }
    match path.extension().and_then(OsStr::to_str) {
        Some("exe" | "pdb") => true,
        Some("o") => name.ends_with(".rcgu.o"),
        Some(_) => false,
        // The compiler writes `NAME.d` beside each binary. Cargo's own files have none.
        None => path.with_extension("d").exists(),
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    const FILES: [(&str, &str); 4] = [
        ("Cargo.toml", "package = { name = 'lab', edition = '2024' }\n[workspace]"),
        ("src/lib.rs", ""),
        ("tests/large.rs", ""),
        // This is what the build script of `printing` does.
        (
            "build.rs",
            r#"fn main() {
                let root = std::env::var("CARGO_MANIFEST_DIR").unwrap();
                println!("cargo::rerun-if-changed={root}/build.rs");
            }"#,
        ),
    ];

    #[test]
    fn a_copy_gets_the_libraries_but_no_test_binary() {
        let folder = tempfile::tempdir().unwrap();
        let top = folder.path().canonicalize().unwrap();
        let [original, copy] = ["original", "copy"].map(|name| top.join(name));
        for (name, text) in FILES {
            handout::checkout::write(&original.join(name), text.as_bytes(), false).unwrap();
        }
        let build = |root: &Path| {
            let mut cargo = toolbox::cargo::command("test");
            cargo.args(["--no-run", "--test=large", "--message-format=json"]).current_dir(root);
            toolbox::cargo::set_target_dir(&mut cargo, &root.join("target"));
            toolbox::cargo::output(&mut cargo, true).unwrap()
        };
        let at =
            |root: &Path| Workspace { target: Some(root.join("target")), ..Workspace::at(root) };
        build(&original);
        for (name, _) in FILES {
            copy_file(&original.join(name), &copy.join(name)).unwrap();
        }
        copy_build_cache(&at(&original), &at(&copy)).unwrap();

        let messages = build(&copy);
        let rebuilt = Vec::from_iter(messages.lines().filter(|it| it.contains(r#""fresh":false"#)));
        assert!(matches!(rebuilt[..], [test] if test.contains("large")), "{messages}");
    }
}
