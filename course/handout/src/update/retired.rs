//! Removes the dependencies on retired packages of the kit from a student's manifests.
//!
//! If one manifest names a missing package, Cargo loads no package at all. Then even
//! `scripts/lab update` cannot run.

use std::collections::BTreeSet;
use std::path::Path;

use toml_edit::{DocumentMut, Item};

use super::comparison::Comparison;
use super::own_packages;
use crate::files::manifest;
use crate::workspace::contents::KIT_DIR;

/// The retired packages of an update.
pub(super) struct Retired<'a> {
    workspace: &'a Path,
    /// The student's top manifest.
    root: DocumentMut,
    /// The packages' folders, such as `kit/old`.
    folders: BTreeSet<String>,
}

impl<'a> Retired<'a> {
    /// Finds the kit's packages that the source has dropped. The labs in `kept` stay in any case.
    pub(super) fn new(comparison: &Comparison<'a>, kept: &BTreeSet<String>) -> Self {
        let Comparison { workspace, source, files, .. } = comparison;
        let mut folders = own_packages::folders(files.keys());
        folders.retain(|folder| Path::new(folder).starts_with(KIT_DIR) && !kept.contains(folder));
        let current = own_packages::folders(source.latest.keys());
        folders.retain(|folder| !current.contains(folder));
        Retired { workspace, root: own_packages::read_manifest(workspace), folders }
    }

    /// Returns whether a key of the workspace's dependencies stands for a retired package.
    pub(super) fn has_key(&self, key: &str) -> bool {
        let dependencies = self.root.get("workspace").and_then(|it| it.get("dependencies"));
        match dependencies.and_then(|all| all.get(key)) {
            Some(source) => self.has_path("", source),
            // An interrupted update may have replaced the top manifest already.
            None => self.folders.contains(&format!("{KIT_DIR}/{key}")),
        }
    }

    fn has_path(&self, package: &str, source: &Item) -> bool {
        let path = source.get("path").and_then(Item::as_str);
        let folder = path.and_then(|path| own_packages::resolve(self.workspace, package, path));
        folder.is_some_and(|folder| self.folders.contains(&folder))
    }

    /// Returns the manifest of the package in this folder without the retired dependencies.
    ///
    /// Returns `None` if it has none, or is invalid TOML (Cargo reports that).
    pub(super) fn remove_from(&self, package: &str, text: &[u8]) -> Option<String> {
        manifest::edit(text, |file| {
            manifest::remove_dependencies(file, |key, source| match source.get("workspace") {
                Some(_) => self.has_key(key),
                None => self.has_path(package, source),
            })
        })
    }
}
