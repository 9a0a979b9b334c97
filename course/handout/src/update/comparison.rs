//! Compares a workspace with the source of its update.
//!
//! A file is *edited* if it equals neither a version that the source has handed out, nor the one in
//! the student's record. So this needs no commit, and no history in common with the class.
//!
//! A lab is *begun* if the student has edited its manifest, or has edited, added or deleted one of
//! its Rust files. Provided files and the student's own tests do not count. Work in a stash, in another
//! worktree, or on another local or remote branch counts, because Git would later mix it into the
//! updated files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use super::repository::{ChangedFile, Repository};
use super::source::Source;
use super::{STATE_DIR, changes, commits, list, own_packages, state_dir};
use crate::cargo::settings::EDITOR_SETTINGS;
use crate::files::{checkout, failed, git};
use crate::workspace::record::{self, Record};

/// Where Cargo finds a package's code, apart from its tests.
const CODE_PATHS: [&str; 5] = ["Cargo.toml", "benches", "build.rs", "examples", "src"];

pub(super) struct Comparison<'a> {
    pub(super) workspace: &'a Path,
    pub(super) record: &'a Record,
    pub(super) source: &'a Source,
    /// The folders of the labs. Each package that the instructor has added is a lab too.
    pub(super) labs: BTreeSet<String>,
    /// The files that the update may change, with their contents if the student has them.
    pub(super) files: BTreeMap<PathBuf, Option<Vec<u8>>>,
    /// The files that the student has edited or added.
    pub(super) edited: BTreeSet<PathBuf>,
    /// The files that the student's current branch has ever had.
    committed: BTreeSet<PathBuf>,
    /// For each lab, one line for each edit in a stash, on another branch or in another worktree,
    /// with the name of that place.
    other_work: BTreeMap<String, BTreeMap<String, String>>,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(
        workspace: &'a Path,
        record: &'a Record,
        source: &'a Source,
    ) -> Result<Self, String> {
        let mut labs = &record.lab_folders() | &source.record.lab_folders();
        labs.retain(|lab| source.versions.keys().any(|path| path.starts_with(lab)));
        let mut unprovided = BTreeSet::from_iter(source.versions.keys());
        unprovided.retain(|path| !record.has_kit_file(path) && !source.record.has_kit_file(path));
        labs.extend(
            own_packages::folders(unprovided.into_iter()).into_iter().filter(|it| !it.is_empty()),
        );
        let mut paths = BTreeSet::from_iter(source.versions.keys().cloned());
        // The record also names the files that the source no longer knows. But if the student has
        // added a lab from the kit, it names what that lab needs, such as `mrapps`.
        if record.lab_folders().is_subset(&labs) {
            paths.extend(record.kit_files().chain(record.skeletons()).cloned());
        }
        for lab in &labs {
            for name in CODE_PATHS {
                find_sources(workspace, &Path::new(lab).join(name), &mut paths)?;
            }
        }
        paths.retain(|path| commits::is_workspace_file(path) && path != Path::new(EDITOR_SETTINGS));
        paths.retain(|path| !source.skipped.contains(path));
        let aliases = remove_aliases(workspace, source, &mut paths);
        let mut files = BTreeMap::new();
        let mut edited = BTreeSet::new();
        for path in paths {
            let contents = changes::read(&workspace.join(&path))?;
            let old_names = aliases.iter().filter(|(_, new)| *new == path).map(|(old, _)| old);
            if let Some(own) = &contents
                && !old_names.chain([&path]).any(|name| source.has_handed_out(name, own))
            {
                edited.insert(path.clone());
            }
            files.insert(path, contents);
        }
        let edited = &edited - &record.unedited_among(workspace, edited.iter())?;
        let mut this = Comparison {
            workspace,
            record,
            source,
            labs,
            files,
            edited,
            committed: BTreeSet::new(),
            other_work: BTreeMap::new(),
        };
        if let Some(repository) = Repository::of(workspace) {
            this.read_repository(&repository).map_err(|error| {
                format!("cannot look for your work in stashes, branches and worktrees: {error}")
            })?;
        }
        Ok(this)
    }

    fn read_repository(&mut self, repository: &Repository) -> Result<(), String> {
        self.committed = repository.committed_files()?;
        let is_wanted = |path: &Path| self.lab_begun_by(path).is_some();
        let work = repository.other_work(&self.source.published, is_wanted)?;
        for ChangedFile { path, blob, contents, place } in work {
            let is_edit = match (contents, self.record.hash_of(&path)) {
                (None, _) => self.was_handed_over(&path),
                (Some(own), _) if self.source.has_handed_out(&path, &own) => false,
                (Some(_), Some(hash)) if hash.len() == blob.len() => *hash != blob,
                // The repository and the record use different hash functions.
                (Some(own), Some(hash)) => !git::has_hash(self.workspace, &own, hash)?,
                (Some(_), None) => true,
            };
            if let Some(lab) = self.lab_begun_by(&path).filter(|_| is_edit).map(str::to_owned) {
                let line = format!("{} {blob}", list([path]));
                self.other_work.entry(lab).or_default().insert(line, place);
            }
        }
        Ok(())
    }

    /// Returns the labs with work in a stash, on another branch or in another worktree, apart from
    /// the work that was there when the user took the lab. Each comes with one such place.
    pub(super) fn begun_elsewhere(&self) -> BTreeMap<String, &str> {
        let mut labs = BTreeMap::new();
        for (lab, edits) in &self.other_work {
            let dismissed = fs::read_to_string(self.taken_marker(lab)).unwrap_or_default();
            let is_new = |edit: &str| dismissed.lines().all(|line| line != edit);
            if let Some((_, place)) = edits.iter().find(|(edit, _)| is_new(edit)) {
                labs.insert(lab.clone(), place.as_str());
            }
        }
        labs
    }

    /// Remembers that the user replaces these labs, although a stash or a branch has work on them.
    /// That work then does not keep the fixes of the solution away.
    pub(super) fn remember_taken(&self, labs: &BTreeSet<String>) -> Result<(), String> {
        for (lab, edits) in self.other_work.iter().filter(|(lab, _)| labs.contains(*lab)) {
            let lines = String::from_iter(edits.keys().map(|edit| format!("{edit}\n")));
            state_dir::create(self.workspace)?;
            checkout::write(&self.taken_marker(lab), lines.as_bytes(), false)?;
        }
        Ok(())
    }

    /// Returns a line that names the upgrade steps, if provided code outside the labs changes. A
    /// record does not name its release, but each release changes that code.
    pub(super) fn upgrade_note(&self) -> Option<&'static str> {
        let old = self.record;
        let new = &self.source.record;
        let mut code = old.kit_files().filter(|path| path.extension() == Some("rs".as_ref()));
        let is_shared = |path: &Path| !self.labs.iter().any(|lab| path.starts_with(lab));
        code.any(|path| is_shared(path) && old.hash_of(path) != new.hash_of(path)).then_some(
            "The kit has changed. If code no longer compiles, see its docs/upgrading.md.\n",
        )
    }

    fn taken_marker(&self, lab: &str) -> PathBuf {
        self.workspace.join(STATE_DIR).join(format!("{lab}.taken"))
    }

    /// Returns the lab whose code includes this file. The programs that a lab provides are not code.
    pub(super) fn lab_of(&self, path: &Path) -> Option<&str> {
        let lab = self.labs.iter().rfind(|lab| path.starts_with(lab))?;
        let inside = path.strip_prefix(lab).ok()?;
        let is_code = CODE_PATHS.iter().any(|name| inside.starts_with(name));
        (is_code && !self.is_provided(path)).then_some(lab)
    }

    /// Returns whether a file belongs to the kit, or did so until the source dropped it.
    pub(super) fn is_provided(&self, path: &Path) -> bool {
        self.source.record.has_kit_file(path)
            || self.record.has_kit_file(path) && !self.source.latest.contains_key(path)
    }

    /// Returns the lab that an edit of this file begins. Editors leave hidden files behind.
    fn lab_begun_by(&self, path: &Path) -> Option<&str> {
        let is_source = path.extension() == Some("rs".as_ref()) || path.ends_with("Cargo.toml");
        let is_hidden = path.iter().any(|name| name.as_encoded_bytes().starts_with(b"."));
        self.lab_of(path).filter(|_| is_source && !is_hidden)
    }

    pub(super) fn is_deleted(&self, path: &Path) -> bool {
        self.files.get(path).is_some_and(Option::is_none) && self.was_handed_over(path)
    }

    /// Returns whether a file belongs to a lab of which no code is left. Such a lab must come back
    /// whole, because the top manifest lists it.
    pub(super) fn is_in_absent_lab(&self, path: &Path) -> bool {
        let Some(lab) = self.labs.iter().rfind(|lab| path.starts_with(lab)) else { return false };
        let mut present = self.files.iter().filter(|(_, contents)| contents.is_some());
        !present.any(|(file, _)| file.starts_with(lab) && self.lab_begun_by(file) == Some(lab))
    }

    /// Returns whether the student has got a file, and no update can have removed it since.
    fn was_handed_over(&self, path: &Path) -> bool {
        let is_committed = self.committed.contains(path);
        let was_there = if self.record.hash_of(path).is_none() {
            // No record lists the instructor's own files.
            is_committed && self.source.record.hash_of(path).is_none()
        } else if let Some(lab) = self.lab_of(path) {
            // A class's record also lists the solution's files that a begun lab has not got.
            is_committed || !self.committed.contains(&Path::new(lab).join("Cargo.toml"))
        } else {
            true
        };
        was_there && self.source.latest.contains_key(path) && !self.source.removed.contains(path)
    }

    pub(super) fn begun_labs(&self) -> BTreeSet<String> {
        let mut begun = BTreeSet::from_iter(self.begun_elsewhere().into_keys());
        for path in self.files.keys() {
            if self.edited.contains(path) || self.is_deleted(path) {
                begun.extend(self.lab_begun_by(path).map(str::to_owned));
            }
        }
        begun.retain(|lab| !self.is_in_absent_lab(lab.as_ref()));
        begun
    }
}

/// On a file system that ignores case, removes the obsolete paths that lead to a current file, as
/// `Notes.md` leads to `notes.md`. Returns each with that file's path.
fn remove_aliases(
    workspace: &Path,
    source: &Source,
    paths: &mut BTreeSet<PathBuf>,
) -> Vec<(PathBuf, PathBuf)> {
    let mut aliases = Vec::new();
    if workspace.join(record::NAME.to_uppercase()).exists() {
        let fold = |path: &Path| path.to_string_lossy().replace('\\', "/").to_lowercase();
        let current = BTreeMap::from_iter(source.latest.keys().map(|path| (fold(path), path)));
        for path in paths.iter().filter(|path| !source.latest.contains_key(*path)) {
            aliases.extend(current.get(&fold(path)).map(|&new| (path.clone(), new.clone())));
        }
    }
    paths.retain(|path| aliases.iter().all(|(old, _)| old != path));
    aliases
}

/// Adds the Rust files at a path and below it, except hidden ones, which editors leave behind.
fn find_sources(
    workspace: &Path,
    path: &Path,
    paths: &mut BTreeSet<PathBuf>,
) -> Result<(), String> {
    let full = workspace.join(path);
    if full.is_file() && path.extension() == Some("rs".as_ref()) {
        paths.insert(path.to_owned());
    } else if full.is_dir() {
        let unreadable = |error| failed("read", &full, &error);
        for entry in fs::read_dir(&full).map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            let is_linked_folder = entry.path().is_symlink() && entry.path().is_dir();
            if !is_linked_folder && !entry.file_name().as_encoded_bytes().starts_with(b".") {
                find_sources(workspace, &path.join(entry.file_name()), paths)?;
            }
        }
    }
    Ok(())
}
