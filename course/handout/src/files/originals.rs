//! Generates `kit/originals`, a workspace's unmodified copies of files that users may edit.
//!
//! An update needs the README to merge an instructor's edits, and the top manifest to see what has
//! changed there. `lab submit` needs the manifests of the labs, because the grader builds with these.

use std::path::{Path, PathBuf};

use crate::files::item::Item;

pub(crate) const README: &str = "README.md";

pub(crate) const ROOT_MANIFEST: &str = "Cargo.toml";

/// The extension keeps tools from treating this copy as a Markdown page with broken links.
pub(crate) const README_ORIGINAL: &str = "kit/originals/README.txt";

pub(crate) const ROOT_MANIFEST_ORIGINAL: &str = "kit/originals/workspace.toml";

/// Returns the path of the original of a lab's manifest.
pub fn of_manifest(package: &str) -> PathBuf {
    format!("kit/originals/{package}.toml").into()
}

/// Returns the originals for the files of a workspace.
pub(crate) fn pristine_copies(items: &[Item]) -> Vec<Item> {
    let original = |item: &Item| {
        let path = match item.path.parent()?.to_str()? {
            "" if item.path == Path::new(README) => README_ORIGINAL.into(),
            "" if item.path == Path::new(ROOT_MANIFEST) => ROOT_MANIFEST_ORIGINAL.into(),
            lab if item.is_students && item.path.ends_with("Cargo.toml") => of_manifest(lab),
            _ => return None,
        };
        Some(Item { path, is_students: false, ..item.clone() })
    };
    items.iter().filter_map(original).collect()
}
