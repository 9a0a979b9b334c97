//! Decides what a class's update does with each of the student's files, without changing any.
//!
//! A file is *edited* if it equals neither a version that the class has ever had, nor the one in
//! the student's record. So the decision needs no commit, and no history in common with the class.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use super::changes::{self, Change};
use super::history::{self, History};
use crate::contents::LOCK;
use crate::item::Item;
use crate::own_packages::ROOT_MANIFEST;
use crate::record::{self, Record};
use crate::settings::{self, CARGO_CONFIG};
use crate::{checkout, own_packages, root_manifest};

/// What happens to a file.
#[derive(Clone, Copy, PartialEq)]
enum Action {
    Keep,
    /// Takes the class's file, or removes the student's if the class has none.
    Take,
    AddMissingLines,
    MergeRootManifest,
}

/// What the student needs to know about some files.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Note {
    /// This lab gets the class's code.
    LabTaken(String),
    /// This lab keeps the student's code, although the class's has changed.
    LabKept(String),
    /// An edited file gets the dependencies or aliases that it lacks.
    LinesAdded,
    /// An edited file stays, although the class's has changed.
    EditsKept,
    /// A provided file loses its edits.
    EditsReplaced,
    /// The top manifest loses edits other than members and dependencies.
    SettingsReplaced,
}

#[derive(Default)]
pub(super) struct Plan {
    pub(super) changes: Vec<Change>,
    pub(super) notes: BTreeMap<Note, Vec<PathBuf>>,
}

/// A student's files, compared with the class's.
struct Comparison<'a> {
    workspace: &'a Path,
    record: &'a Record,
    class: &'a History,
    labs: BTreeSet<String>,
    /// The files that the update may change, with their contents if the student has them.
    files: BTreeMap<PathBuf, Option<Vec<u8>>>,
    edited: BTreeSet<PathBuf>,
    /// The labs that keep the student's code.
    begun: BTreeSet<String>,
}

/// Plans the update of a workspace. The labs in `take` get the class's code even if they are begun.
pub(super) fn plan(
    workspace: &Path,
    record: &Record,
    class: &History,
    take: &[&str],
) -> Result<Plan, String> {
    let comparison = Comparison::new(workspace, record, class, take)?;
    comparison.check_new_paths()?;
    let mut plan = Plan::default();
    for (path, old) in &comparison.files {
        comparison.plan_file(path, old.as_deref(), &mut plan)?;
    }
    changes::check_paths(workspace, &plan.changes)?;
    Ok(plan)
}

impl<'a> Comparison<'a> {
    fn new(
        workspace: &'a Path,
        record: &'a Record,
        class: &'a History,
        take: &[&str],
    ) -> Result<Self, String> {
        let mut labs = &record.lab_folders() | &class.record.lab_folders();
        labs.retain(|lab| class.versions.keys().any(|path| path.starts_with(lab)));
        let mut paths = BTreeSet::from_iter(class.versions.keys().cloned());
        // The record also names the files of a history that the instructor has rewritten. But if
        // the student has added a lab from the kit, it names what that lab needs, such as `mrapps`.
        if record.lab_folders().is_subset(&labs) {
            paths.extend(record.kit_files().chain(record.skeletons()).cloned());
        }
        for lab in &labs {
            find_sources(workspace, &Path::new(lab).join("src"), &mut paths)?;
        }
        let mut files = BTreeMap::new();
        let mut edited = BTreeSet::new();
        for path in paths.into_iter().filter(|path| history::is_workspace_file(path)) {
            let contents = changes::read(&workspace.join(&path))?;
            if let Some(own) = contents.as_deref().map(checkout::with_lf)
                && !class.versions.get(&path).is_some_and(|versions| versions.contains(&own))
            {
                edited.insert(path.clone());
            }
            files.insert(path, contents);
        }
        let edited = &edited - &record.unedited_among(workspace, edited.iter())?;
        let mut this =
            Comparison { workspace, record, class, labs, files, edited, begun: BTreeSet::new() };
        let begun = this.edited.iter().filter_map(|path| this.lab_of(path));
        this.begun = begun.filter(|lab| !take.contains(lab)).map(str::to_owned).collect();
        Ok(this)
    }

    /// Returns the lab whose code includes this file. The programs that a lab provides are not code.
    fn lab_of(&self, path: &Path) -> Option<&str> {
        let lab = self.labs.get(path.iter().next()?.to_str()?)?;
        let inside = path.strip_prefix(lab).ok()?;
        let is_code = inside == Path::new("Cargo.toml") || inside.starts_with("src");
        (is_code && !self.is_provided(path)).then_some(lab)
    }

    fn is_provided(&self, path: &Path) -> bool {
        self.record.has_kit_file(path) || self.class.record.has_kit_file(path)
    }

    /// Returns an error if the student's own work has the path of a new lab or provided file.
    fn check_new_paths(&self) -> Result<(), String> {
        if let Some(lab) = self.begun.difference(&self.record.lab_folders()).next() {
            return Err(changes::in_the_way(lab.as_ref()));
        }
        for path in self.edited.iter().filter(|path| !self.record.has_kit_file(path)) {
            if self.is_provided(path) && self.action(path) == Action::Take {
                return Err(changes::in_the_way(path));
            }
        }
        Ok(())
    }

    /// Applies the first rule that matches a file.
    fn action(&self, path: &Path) -> Action {
        if let Some(lab) = self.lab_of(path) {
            if !self.begun.contains(lab) {
                return Action::Take;
            }
            let is_manifest = path == Path::new(lab).join("Cargo.toml");
            return if is_manifest { Action::AddMissingLines } else { Action::Keep };
        }
        // Files such as the README and `.github/workflows` are for settings and notes too.
        let is_in_visible_folder =
            path.iter().count() > 1 && !path.to_string_lossy().starts_with('.');
        if path == Path::new(ROOT_MANIFEST) {
            Action::MergeRootManifest
        } else if !self.edited.contains(path) || path == Path::new(record::NAME) {
            Action::Take
        } else if path == Path::new(CARGO_CONFIG) {
            Action::AddMissingLines
        } else if self.is_provided(path) && is_in_visible_folder {
            Action::Take
        } else {
            Action::Keep
        }
    }

    fn plan_file(&self, path: &Path, old: Option<&[u8]>, plan: &mut Plan) -> Result<(), String> {
        let latest = self.class.latest.get(path);
        let lab = self.lab_of(path).map(str::to_owned);
        let mut add_note = |note| plan.notes.entry(note).or_default().push(path.to_owned());
        let new = match (self.action(path), old, latest) {
            (Action::Keep, ..) | (Action::AddMissingLines, _, None) => {
                if self.misses_news(path, old) && path != Path::new(LOCK) {
                    add_note(lab.map_or(Note::EditsKept, Note::LabKept));
                }
                return Ok(());
            }
            (Action::AddMissingLines, Some(old), Some(latest)) => {
                let Some(text) = settings::with_missing_lines(old, &latest.contents) else {
                    return Ok(());
                };
                add_note(Note::LinesAdded);
                Some(Item { contents: text.into(), ..latest.clone() })
            }
            (Action::MergeRootManifest, _, Some(latest)) => {
                let merged = self.merge_root_manifest(latest)?;
                if merged.has_lost_edits && self.edited.contains(path) {
                    add_note(Note::SettingsReplaced);
                }
                Some(merged.item)
            }
            _ if self.is_current(path, old, latest) => return Ok(()),
            _ => {
                if let Some(lab) = lab.filter(|lab| !self.begun.contains(lab)) {
                    add_note(Note::LabTaken(lab));
                } else if self.edited.contains(path) && self.is_provided(path) {
                    add_note(Note::EditsReplaced);
                }
                latest.cloned()
            }
        };
        if !self.is_current(path, old, new.as_ref()) {
            plan.changes.push(Change { path: path.to_owned(), old: old.map(Vec::from), new });
        }
        Ok(())
    }

    fn is_current(&self, path: &Path, old: Option<&[u8]>, new: Option<&Item>) -> bool {
        let (Some(old), Some(new)) = (old, new) else { return old.is_none() && new.is_none() };
        checkout::is_current(path, old, &new.contents)
            && (!new.is_program || checkout::is_executable(&self.workspace.join(path)))
    }

    /// Returns whether the class has changed a file, and the student's differs from the result.
    fn misses_news(&self, path: &Path, old: Option<&[u8]>) -> bool {
        let is_changed = self.class.changed.as_ref().is_some_and(|all| all.contains(path))
            || self.record.hash_of(path) != self.class.record.hash_of(path);
        is_changed && !self.is_current(path, old, self.class.latest.get(path))
    }

    fn merge_root_manifest(&self, latest: &Item) -> Result<root_manifest::Merged, String> {
        let given = own_packages::folders(self.files.keys().filter(|path| {
            self.class.versions.contains_key(*path) || self.record.has_kit_file(path)
        }));
        let versions = &self.class.versions[&latest.path];
        root_manifest::merge(self.workspace, latest, versions, &given, &self.begun)
    }
}

/// Adds the Rust files in a folder and below it, except hidden ones, which editors leave behind.
fn find_sources(
    workspace: &Path,
    folder: &Path,
    paths: &mut BTreeSet<PathBuf>,
) -> Result<(), String> {
    let full = workspace.join(folder);
    if !full.is_dir() {
        return Ok(());
    }
    let unreadable = |error| crate::failed("read", &full, &error);
    for entry in fs::read_dir(&full).map_err(unreadable)? {
        let entry = entry.map_err(unreadable)?;
        let path = folder.join(entry.file_name());
        if entry.file_name().as_encoded_bytes().starts_with(b".") {
            continue;
        } else if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            find_sources(workspace, &path, paths)?;
        } else if path.extension() == Some("rs".as_ref()) {
            paths.insert(path);
        }
    }
    Ok(())
}
