//! Decides what an update does with each file of a workspace, without changing any.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::changes::{self, Change};
use super::comparison::Comparison;
use super::policy::{OnEdit, Policy};
use super::retired::Retired;
use super::{edited_provided, list, own_packages, readme, root_manifest};
use crate::cargo::settings::{self, CARGO_CONFIG};
use crate::files::checkout;
use crate::files::item::{self, Item};
use crate::files::originals::{README, ROOT_MANIFEST};
use crate::workspace::contents::LOCK;
use crate::workspace::record;

/// What happens to a file.
#[derive(Clone, Copy, PartialEq)]
enum Action {
    Keep,
    /// Takes the source's file, or removes the student's if the source has none.
    Take,
    AddMissingLines,
    MergeReadme,
    MergeRootManifest,
}

/// What the user needs to know about some files.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Note {
    /// This lab gets the source's code.
    LabTaken(String),
    /// This lab keeps the student's code, although the source's has changed.
    LabKept(String),
    /// An edited file gets the dependencies or aliases that it lacks.
    LinesAdded,
    /// A manifest loses its dependencies on retired packages.
    DependenciesRemoved,
    /// An edited file stays, although the source's has changed.
    EditsKept,
    /// A provided file loses its edits.
    EditsReplaced,
    /// A deleted file stays deleted, although the source's has changed.
    StaysMissing,
    /// A deleted file comes back, because it is provided or the build needs it.
    Restored,
    /// The top manifest loses edits other than members and dependencies.
    SettingsReplaced,
}

#[derive(Default)]
pub(super) struct Plan {
    pub(super) changes: Vec<Change>,
    pub(super) notes: BTreeMap<Note, Vec<PathBuf>>,
}

/// What a plan depends on.
pub(super) struct Planner<'a> {
    pub(super) comparison: &'a Comparison<'a>,
    pub(super) policy: &'a Policy,
    /// The labs that keep the student's code.
    pub(super) kept: &'a BTreeSet<String>,
    /// The labs that the user has asked to replace, even if they are begun.
    pub(super) taken: &'a BTreeSet<String>,
}

impl Planner<'_> {
    pub(super) fn plan(&self) -> Result<Plan, String> {
        let Comparison { workspace, record, source, files, .. } = self.comparison;
        if self.policy.on_edit == OnEdit::Refuse {
            let latest = Vec::from_iter(source.latest.values().cloned());
            edited_provided::refuse(workspace, record, &latest)?;
        }
        self.check_own_files()?;
        let mut plan = Plan::default();
        for (path, old) in files {
            self.plan_file(path, old.as_deref(), &mut plan)?;
        }
        self.remove_retired(&mut plan)?;
        changes::check_paths(workspace, &plan.changes, self.policy)?;
        Ok(plan)
    }

    /// Returns an error if the student's own work has the path of a new lab, a new provided file,
    /// or code that the policy does not let the update replace.
    fn check_own_files(&self) -> Result<(), String> {
        let Comparison { record, source, edited, .. } = self.comparison;
        let new_labs = &source.record.lab_folders() - &record.lab_folders();
        if let Some(lab) = self.kept.intersection(&new_labs).next() {
            return Err((self.policy.in_the_way)(&list([lab])));
        }
        for path in
            source.record.kit_files().filter(|path| self.comparison.files.contains_key(*path))
        {
            if let Some(moved) = self.moved_module(path) {
                return Err((self.policy.in_the_way)(&list([moved])));
            }
        }
        for path in edited.iter().filter(|path| !record.has_kit_file(path)) {
            let is_protected = self.comparison.is_provided(path)
                || self.comparison.lab_of(path).is_some() && self.policy.on_edit == OnEdit::Refuse;
            if is_protected && self.action(path) == Action::Take {
                return Err((self.policy.in_the_way)(&list([path])));
            }
        }
        Ok(())
    }

    /// Applies the first rule that matches a file.
    fn action(&self, path: &Path) -> Action {
        let is_edited = self.comparison.edited.contains(path);
        if let Some(lab) = self.comparison.lab_of(path) {
            self.action_for_code(lab, path, is_edited)
        } else if path == Path::new(record::NAME) {
            Action::Take
        } else if path == Path::new(ROOT_MANIFEST) {
            Action::MergeRootManifest
        } else if path == Path::new(README) && self.policy.merges_readme {
            Action::MergeReadme
        } else if self.comparison.is_provided(path) {
            let is_for_settings =
                path.iter().count() == 1 || path.to_string_lossy().starts_with('.');
            let stays = is_edited && is_for_settings && self.policy.on_edit == OnEdit::Replace;
            if stays { Action::Keep } else { Action::Take }
        } else if is_edited && path == Path::new(CARGO_CONFIG) {
            Action::AddMissingLines
        } else if is_edited || self.stays_missing(path) {
            Action::Keep
        } else {
            Action::Take
        }
    }

    fn action_for_code(&self, lab: &str, path: &Path, is_edited: bool) -> Action {
        let Comparison { record, source, .. } = self.comparison;
        let is_manifest = path == Path::new(lab).join("Cargo.toml");
        if self.kept.contains(lab) {
            // A solution may have dropped a crate that the student's code uses.
            let is_safe = self.policy.replaces_unedited_manifest && !source.record.is_solved(lab);
            match is_manifest {
                true if is_safe && !is_edited => Action::Take,
                true => Action::AddMissingLines,
                false => Action::Keep,
            }
        } else if !is_edited {
            Action::Take
        } else if !self.taken.contains(lab) {
            // The lab is not begun, so this is no Rust file.
            Action::Keep
        } else if self.policy.on_edit == OnEdit::Replace {
            Action::Take
        } else if is_manifest && record.lab_folders().contains(lab) {
            Action::AddMissingLines
        } else if source.latest.contains_key(path) {
            // `check_own_files` refuses this.
            Action::Take
        } else {
            Action::Keep
        }
    }

    /// Returns whether the update leaves out a file that the student lacks, and that is not provided.
    fn stays_missing(&self, path: &Path) -> bool {
        let is_module = item::is_student_test(path) && path.extension() == Some("rs".as_ref());
        let is_needed = is_module || path == Path::new(CARGO_CONFIG) || path == Path::new(LOCK);
        let is_deleted =
            self.comparison.is_deleted(path) && !self.comparison.is_in_absent_lab(path);
        is_deleted && !is_needed || self.moved_module(path).is_some()
    }

    /// Returns `a/mod.rs` for a missing `a.rs`, if the student has it. Rust rejects the two together.
    fn moved_module(&self, path: &Path) -> Option<PathBuf> {
        let Comparison { workspace, files, source, .. } = self.comparison;
        let moved = path.with_extension("").join("mod.rs");
        let is_missing = files[path].is_none() && source.latest.contains_key(path);
        let is_own = || !files.contains_key(&moved) && workspace.join(&moved).is_file();
        (is_missing && path.extension() == Some("rs".as_ref()) && is_own()).then_some(moved)
    }

    fn plan_file(&self, path: &Path, old: Option<&[u8]>, plan: &mut Plan) -> Result<(), String> {
        let Comparison { workspace, record, source, edited, .. } = self.comparison;
        let latest = source.latest.get(path);
        let lab = self.comparison.lab_of(path).map(str::to_owned);
        let mut add_note = |note| plan.notes.entry(note).or_default().push(path.to_owned());
        let new = match (self.action(path), old, latest) {
            (Action::Keep, ..) | (Action::AddMissingLines, _, None) => {
                if self.misses_news(path, old) && path != Path::new(LOCK) {
                    match lab.filter(|lab| self.kept.contains(lab)) {
                        Some(lab) => add_note(Note::LabKept(lab)),
                        None if old.is_some() => add_note(Note::EditsKept),
                        None => add_note(Note::StaysMissing),
                    }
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
            (Action::MergeReadme, Some(old), Some(latest)) => {
                let merged = readme::merge(workspace, record, old, latest)?;
                if merged.lacks_new_text {
                    add_note(Note::EditsKept);
                }
                Some(merged.item)
            }
            (Action::MergeRootManifest, _, Some(latest)) => {
                let merged = self.merge_root_manifest(latest)?;
                if merged.has_lost_edits && edited.contains(path) {
                    add_note(Note::SettingsReplaced);
                }
                Some(merged.item)
            }
            _ if self.is_current(path, old, latest) => return Ok(()),
            _ => {
                if let Some(lab) = lab.filter(|lab| !self.kept.contains(lab)) {
                    add_note(Note::LabTaken(lab));
                } else if edited.contains(path) && self.comparison.is_provided(path) {
                    add_note(Note::EditsReplaced);
                } else if self.comparison.is_deleted(path) {
                    add_note(Note::Restored);
                }
                latest.cloned()
            }
        };
        if !self.is_current(path, old, new.as_ref()) {
            plan.changes.push(Change { path: path.to_owned(), old: old.map(Vec::from), new });
        }
        Ok(())
    }

    /// Removes the dependencies on retired packages from the labs and the student's own packages.
    fn remove_retired(&self, plan: &mut Plan) -> Result<(), String> {
        let Comparison { workspace, labs, .. } = self.comparison;
        let retired = Retired::new(self.comparison, self.kept);
        let own = own_packages::find(workspace, &self.given_packages());
        for package in labs.iter().chain(&own) {
            let path = Path::new(package).join("Cargo.toml");
            let planned = plan.changes.iter().position(|change| change.path == path);
            let old = match planned {
                Some(index) => plan.changes[index].new.as_ref().map(|it| it.contents.clone()),
                None => changes::read(&workspace.join(&path))?,
            };
            let Some(text) = old.as_ref().and_then(|old| retired.remove_from(package, old)) else {
                continue;
            };
            plan.notes.entry(Note::DependenciesRemoved).or_default().push(path.clone());
            let contents = text.into();
            let new =
                Some(Item { path: path.clone(), contents, is_students: true, is_program: false });
            match planned {
                Some(index) => plan.changes[index].new = new,
                None => plan.changes.push(Change { path, old, new }),
            }
        }
        Ok(())
    }

    /// Returns the folders of the packages that the student has got from the kit or the class.
    fn given_packages(&self) -> BTreeSet<String> {
        let Comparison { record, source, .. } = self.comparison;
        own_packages::folders(source.versions.keys().chain(record.kit_files()))
    }

    fn is_current(&self, path: &Path, old: Option<&[u8]>, new: Option<&Item>) -> bool {
        let (Some(old), Some(new)) = (old, new) else { return old.is_none() && new.is_none() };
        checkout::is_current(path, old, &new.contents)
            && (!new.is_program || checkout::is_executable(&self.comparison.workspace.join(path)))
    }

    /// Returns whether the source has changed a file, and the student's differs from the result.
    fn misses_news(&self, path: &Path, old: Option<&[u8]>) -> bool {
        let Comparison { record, source, .. } = self.comparison;
        let is_changed = source.changed.as_ref().is_some_and(|all| all.contains(path))
            || record.hash_of(path) != source.record.hash_of(path);
        is_changed && !self.is_current(path, old, source.latest.get(path))
    }

    fn merge_root_manifest(&self, latest: &Item) -> Result<root_manifest::Merged, String> {
        let Comparison { workspace, source, .. } = self.comparison;
        let given = self.given_packages();
        if self.policy.on_edit == OnEdit::Refuse {
            // All edits other than further members have been refused.
            let item = own_packages::add_to(latest, &own_packages::find(workspace, &given))?;
            return Ok(root_manifest::Merged { item, has_lost_edits: false });
        }
        let versions = &source.versions[&latest.path];
        let retired = Retired::new(self.comparison, self.kept);
        root_manifest::merge(workspace, latest, versions, &given, self.kept, &retired)
    }
}
