//! Prepares the workspaces for the handbook's example commands, and runs the commands there.
//!
//! They stay in `target/book`, and only files that have changed are written again. So
//! Cargo builds little in later runs. The first run copies the libraries that Cargo has
//! built for this repository.

use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::SystemTime;

use anyhow::{Context, Error, Result, anyhow};
use catalog::edition::Edition;
use handout::contents::Handout;
use handout::git;
use handout::sync::{self, TARGET};
use toolbox::files::error_context;
use toolbox::root::WORKSPACE_VARIABLE;
use toolbox::runner::lock::Lock;
use toolbox::runner::workspace::Workspace;

use super::chapter::WorkspaceKind;
use crate::catalogue::{self, Patch};
use crate::copies;

const WORKSPACES_DIR: &str = "target/book";

/// The skeleton and reference workspaces, and the seeded bug that is applied to the latter.
#[derive(Debug)]
pub(crate) struct Workspaces {
    folder: PathBuf,
    skeleton: PathBuf,
    reference: PathBuf,
    bugs: Vec<Patch>,
    applied_bug: Option<Patch>,
    /// Keeps other runs of this program out of the workspaces.
    _lock: Option<Lock>,
}

impl Workspaces {
    /// Brings the workspaces up to date with this repository.
    pub(crate) fn new(root: &Path) -> Result<Self> {
        let folder = root.join(WORKSPACES_DIR);
        let lock = Lock::acquire(&folder)
            .map_err(|_| anyhow!("another handbook is running: wait until it has ended"))?;
        let (skeleton, reference) = (folder.join("skeleton"), folder.join("reference"));
        write_handout(root, &skeleton, &Handout::of_all_labs())?;
        update_copy(root, &reference)?;
        // These crates contain the path of their repository, so the copy must build them again.
        for name in ["course/handout/src/lib.rs", "scripts/toolbox/src/lib.rs"] {
            let path = reference.join(name);
            touch(&path).with_context(|| error_context("write", &path))?;
        }
        // Some tools ask Git for the files of the repository.
        git::create(&reference, "The labs").map_err(Error::msg)?;
        for folder in [&skeleton, &reference] {
            let target = folder.join(TARGET);
            if !target.exists() {
                let copy = Workspace { target: Some(target), ..Workspace::at(folder) };
                copies::copy_build_cache(&Workspace::at(root), &copy)?;
            }
        }
        let workspaces = Workspaces {
            folder,
            skeleton,
            reference,
            bugs: catalogue::read(root)?,
            applied_bug: None,
            _lock: lock,
        };
        workspaces.remove_extra_folders()?;
        Ok(workspaces)
    }

    /// Replaces the skeletons by a workspace with the plain solution of one lab, and returns its path.
    pub(super) fn solve(&self, root: &Path, year: u16, lab: &'static str) -> Result<PathBuf> {
        let edition = Edition::of(year).map_err(Error::msg)?;
        let labs = edition.choose(&[lab.to_owned()]).map_err(Error::msg)?;
        write_handout(root, &self.skeleton, &Handout { edition, labs, solved: vec![lab] })?;
        Ok(self.skeleton.clone())
    }

    /// Removes the folders that commands have made next to the workspaces, such as `../labs`.
    pub(crate) fn remove_extra_folders(&self) -> Result<()> {
        let entries =
            fs::read_dir(&self.folder).with_context(|| error_context("read", &self.folder))?;
        for path in entries.flatten().map(|entry| entry.path()) {
            if path.is_dir() && path != self.skeleton && path != self.reference {
                fs::remove_dir_all(&path).with_context(|| error_context("remove", &path))?;
            }
        }
        Ok(())
    }

    /// Runs a command, and returns everything that it prints.
    pub(crate) fn run(&mut self, kind: &WorkspaceKind, command: &str) -> Result<String> {
        let folder = match kind {
            WorkspaceKind::Skeleton => &self.skeleton,
            WorkspaceKind::Reference | WorkspaceKind::Bug(_) => &self.reference,
        };
        let folder = folder.clone();
        self.switch_bug(kind)?;
        let mut shell = Command::new("sh");
        // Both streams go into one pipe, so that their lines keep their order.
        shell.arg("-c").arg(format!("exec 2>&1; {}", with_dev_profile(command)));
        // These variables would change the output.
        let is_lab = |name: &OsString| name.as_encoded_bytes().starts_with(b"LAB_");
        let names = std::env::vars_os().map(|(name, _)| name).filter(is_lab);
        let others = ["COLUMNS", "RUST_BACKTRACE", "RUST_LOG", "VERBOSE"].map(OsString::from);
        names.chain(others).for_each(|name| _ = shell.env_remove(name));
        toolbox::cargo::set_target_dir(&mut shell, &folder.join(TARGET));
        // An example must not learn that its seed has failed in an earlier one.
        let _ = std::fs::remove_dir_all(folder.join(TARGET).join(record::batch::OF_SEEDS));
        shell.env("LAB_SEED", "1").env("CARGO_TERM_COLOR", "never");
        let output = shell.current_dir(&folder).stdin(Stdio::null()).output();
        let output = output.context("cannot run sh")?;
        Ok(String::from_utf8_lossy_owned(output.stdout))
    }

    /// Applies the bug that an example needs, and reverts any other bug.
    fn switch_bug(&mut self, kind: &WorkspaceKind) -> Result<()> {
        let name = if let WorkspaceKind::Bug(name) = kind { Some(name) } else { None };
        if self.applied_bug.as_ref().map(|bug| &bug.name) == name {
            return Ok(());
        }
        if let Some(old) = self.applied_bug.take() {
            git::apply(&self.reference, &["--reverse"], &old.text).map_err(Error::msg)?;
        }
        if let Some(name) = name {
            let bug = catalogue::select(&self.bugs, std::slice::from_ref(name))?.remove(0);
            git::apply(&self.reference, &[], &bug.text).map_err(Error::msg)?;
            self.applied_bug = Some(bug);
        }
        Ok(())
    }
}

/// Writes a handout into a folder, and removes its other files.
fn write_handout(root: &Path, folder: &Path, handout: &Handout) -> Result<()> {
    let items = handout.items(root).map_err(Error::msg)?;
    sync::write(folder, &Vec::from_iter(&items)).map_err(Error::msg)
}

/// Makes the files in a copy of this repository equal to the files in `root`.
fn update_copy(root: &Path, copy: &Path) -> Result<()> {
    let mut files = git::files(root).map_err(Error::msg)?;
    // Git also lists files that were just deleted.
    files.retain(|file| root.join(file).is_file());
    sync::remove_others(copy, &files.iter().map(PathBuf::as_path).collect()).map_err(Error::msg)?;
    let is_built = copy.join(TARGET).exists();
    for file in &files {
        let (from, to) = (root.join(file), copy.join(file));
        let contents = fs::read(&from).with_context(|| error_context("read", &from))?;
        if fs::read(&to).is_ok_and(|present| present == contents) {
            continue;
        }
        copies::copy_file(&from, &to)?;
        if is_built {
            // Cargo builds a file again only if it is newer than the last build.
            touch(&to).with_context(|| error_context("write", &to))?;
        }
    }
    Ok(())
}

/// Replaces the launcher scripts, whose features and profiles differ, so that tools share a build.
fn with_dev_profile(command: &str) -> String {
    let programs = ["bughunt", "dslogs", "dstest", "handout", "lab"];
    programs.iter().fold(command.to_owned(), |command, program| {
        let package = match *program {
            "bughunt" => "staff",
            "handout" => "handout",
            _ => "scripts",
        };
        let run = format!(
            "{WORKSPACE_VARIABLE}=\"$(pwd -P)\" cargo run --quiet -p {package} --bin {program} --"
        );
        command.replace(&format!("scripts/{program} "), &format!("{run} "))
    })
}

fn touch(path: &Path) -> std::io::Result<()> {
    File::options().append(true).open(path)?.set_modified(SystemTime::now())
}
