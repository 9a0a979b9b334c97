//! Copies the binaries of a batch, so that a later build cannot change the code that it tests.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use record::draft::DraftFolder;

use super::Executable;
use crate::files::error_context;

/// The copies of one build. Dropping this value removes them. If the process is killed, the next
/// batch removes them.
#[derive(Debug)]
pub struct Copies {
    folder: DraftFolder,
    /// For each program, the variable in which Cargo names it, and the path of its copy.
    pub(super) variables: Vec<(OsString, OsString)>,
}

impl PartialEq for Copies {
    fn eq(&self, other: &Self) -> bool {
        self.folder.path() == other.folder.path()
    }
}

impl Copies {
    /// Copies test binaries and programs. The copies stay inside the folder of their profile,
    /// because the tester finds its files and its profile from its own path.
    pub(super) fn new(executables: &[Executable]) -> Result<Option<Self>> {
        let test = executables.iter().find(|it| it.is_test());
        let Some(built) = test.and_then(|it| it.path.parent()) else { return Ok(None) };
        let profile = profile_folder(built);
        let folder = DraftFolder::new(profile).with_context(|| error_context("write", profile))?;
        let mut copies = Copies { folder, variables: Vec::new() };
        fs::create_dir(copies.folder.path().join("deps"))?;
        for executable in executables {
            let Executable { path, target, .. } = executable;
            let copy = copies.path_of(executable);
            fs::copy(path, &copy).with_context(|| error_context("copy", path))?;
            // On Windows, backtraces need this file.
            let _ = fs::copy(path.with_extension("pdb"), copy.with_extension("pdb"));
            if !executable.is_test() {
                let name = format!("CARGO_BIN_EXE_{}", target.name);
                copies.variables.push((name.into(), copy.into()));
            }
        }
        Ok(Some(copies))
    }

    /// Returns the path of a copy. The layout is Cargo's, because some tests look for a program in
    /// the folder above their own.
    pub(super) fn path_of(&self, executable: &Executable) -> PathBuf {
        let folder = Path::new(if executable.is_test() { "deps" } else { "" });
        self.folder.path().join(folder).join(executable.path.file_name().unwrap_or_default())
    }
}

/// Returns the profile's folder, given that of a test binary. If Cargo has an unknown layout, the
/// latter is the only one that is known to be inside the target folder.
fn profile_folder(built: &Path) -> &Path {
    match Vec::from_iter(built.ancestors())[..] {
        [deps, profile, ..] if deps.ends_with("deps") => profile,
        [out, _hash, _package, build, profile, ..]
            if out.ends_with("out") && build.ends_with("build") =>
        {
            profile
        }
        _ => built,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_stay_in_the_target_folder_in_each_layout() {
        for (built, profile) in [("deps", ""), ("build/raft/1/out", ""), ("new/out", "new/out")] {
            let debug = Path::new("/home/project/target/debug");
            assert_eq!(profile_folder(&debug.join(built)), debug.join(profile));
        }
    }
}
