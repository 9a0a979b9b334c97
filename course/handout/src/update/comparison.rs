//! Compares a workspace with the source of its update.
//!
//! A file is *edited* if it equals neither a version that the source has handed out, nor the one in
//! the student's record. So this needs no commit, and no history in common with the class.
//!
//! A lab is *begun* if the student has edited its manifest, or has edited, added or deleted one of
//! its Rust files. Provided files and the student's own tests do not count.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use super::source::Source;
use super::{changes, history};
use crate::files::failed;
use crate::workspace::record::Record;

pub(super) struct Comparison<'a> {
    pub(super) workspace: &'a Path,
    pub(super) record: &'a Record,
    pub(super) source: &'a Source,
    /// The folders of the labs.
    labs: BTreeSet<String>,
    /// The files that the update may change, with their contents if the student has them.
    pub(super) files: BTreeMap<PathBuf, Option<Vec<u8>>>,
    /// The files that the student has edited or added.
    pub(super) edited: BTreeSet<PathBuf>,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(
        workspace: &'a Path,
        record: &'a Record,
        source: &'a Source,
    ) -> Result<Self, String> {
        let mut labs = &record.lab_folders() | &source.record.lab_folders();
        labs.retain(|lab| source.versions.keys().any(|path| path.starts_with(lab)));
        let mut paths = BTreeSet::from_iter(source.versions.keys().cloned());
        // The record also names the files that the source no longer knows. But if the student has
        // added a lab from the kit, it names what that lab needs, such as `mrapps`.
        if record.lab_folders().is_subset(&labs) {
            paths.extend(record.kit_files().chain(record.skeletons()).cloned());
        }
        for lab in &labs {
            find_sources(workspace, &Path::new(lab).join("src"), &mut paths)?;
        }
        paths.retain(|path| history::is_workspace_file(path));
        let mut files = BTreeMap::new();
        let mut edited = BTreeSet::new();
        for path in paths {
            let contents = changes::read(&workspace.join(&path))?;
            if contents.as_ref().is_some_and(|own| !source.has_handed_out(&path, own)) {
                edited.insert(path.clone());
            }
            files.insert(path, contents);
        }
        let edited = &edited - &record.unedited_among(workspace, edited.iter())?;
        Ok(Comparison { workspace, record, source, labs, files, edited })
    }

    /// Returns the lab whose code includes this file. The programs that a lab provides are not code.
    pub(super) fn lab_of(&self, path: &Path) -> Option<&str> {
        let lab = self.labs.iter().rfind(|lab| path.starts_with(lab))?;
        let inside = path.strip_prefix(lab).ok()?;
        let is_code = inside == Path::new("Cargo.toml") || inside.starts_with("src");
        (is_code && !self.is_provided(path)).then_some(lab)
    }

    /// Returns whether a file belongs to the kit, or did so until the source dropped it.
    pub(super) fn is_provided(&self, path: &Path) -> bool {
        self.source.record.has_kit_file(path)
            || self.record.has_kit_file(path) && !self.source.latest.contains_key(path)
    }

    /// Returns whether the student has deleted a file. An update's own removals do not count: the
    /// source lacks such a file, or has lacked it.
    pub(super) fn is_deleted(&self, path: &Path) -> bool {
        self.files.get(path).is_some_and(Option::is_none)
            && self.record.hash_of(path).is_some()
            && self.source.latest.contains_key(path)
            && !self.source.removed.contains(path)
    }

    pub(super) fn begun_labs(&self) -> BTreeSet<String> {
        let mut present = BTreeSet::new();
        let mut begun = BTreeSet::new();
        for (path, contents) in &self.files {
            let Some(lab) = self.lab_of(path).filter(|_| is_rust_or_manifest(path)) else {
                continue;
            };
            if contents.is_some() {
                present.insert(lab.to_owned());
            }
            if self.edited.contains(path) || self.is_deleted(path) {
                begun.insert(lab.to_owned());
            }
        }
        // Without any of its files, a lab must come back, because the top manifest lists it.
        &begun & &present
    }
}

fn is_rust_or_manifest(path: &Path) -> bool {
    path.extension() == Some("rs".as_ref()) || path.ends_with("Cargo.toml")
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
    let unreadable = |error| failed("read", &full, &error);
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
