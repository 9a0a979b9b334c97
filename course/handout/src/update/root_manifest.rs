//! Distinguishes a student's edits of the top `Cargo.toml` from what tools have done to it.
//!
//! `cargo new` adds a member. `cargo remove` in any package drops the workspace's unused
//! dependencies, and most of its profiles for single packages. An editor may format the file.

use std::collections::BTreeSet;
use std::path::Path;

use toml_edit::{DocumentMut, Table};

use super::own_packages;
use super::retired::Retired;
use crate::files::item::Item;
use crate::files::originals::{ROOT_MANIFEST, ROOT_MANIFEST_ORIGINAL};
use crate::files::{checkout, git, manifest};
use crate::workspace::record::Record;

const DEPENDENCIES: &str = "workspace.dependencies";

/// The tables from which `cargo remove` drops entries.
const PRUNED_TABLES: [&str; 3] = [DEPENDENCIES, "profile.dev.package", "profile.release.package"];

/// Returns whether a workspace's manifest is the recorded or the `new` one, except for what tools
/// have done to it.
pub(crate) fn is_unedited(folder: &Path, record: &Record, new: &[Item]) -> Result<bool, String> {
    let Ok(mut own) = manifest::read(&folder.join(ROOT_MANIFEST)) else { return Ok(false) };
    own_packages::remove(&mut own, &own_packages::given(record, new));
    let new = new.iter().find(|item| item.path == Path::new(ROOT_MANIFEST));
    Ok(new.is_some_and(|new| is_pruned_copy(&own, parse(&new.contents)))
        || original(folder, record)?.is_some_and(|original| is_pruned_copy(&own, original)))
}

/// Returns the manifest as it was handed out, if the workspace or its history still has it.
pub(crate) fn original(folder: &Path, record: &Record) -> Result<Option<DocumentMut>, String> {
    let hash = record.hash_of_kit_file(ROOT_MANIFEST.as_ref()).unwrap_or_default();
    let given = own_packages::given(record, &[]);
    let files = [ROOT_MANIFEST_ORIGINAL, ROOT_MANIFEST];
    let on_disk = files.into_iter().map(|name| checkout::read(&folder.join(name)));
    // An older workspace has no copy of the original. Git fails if there is no repository either.
    let commits = git::run(folder, ["rev-list", "HEAD", "--", ROOT_MANIFEST], "");
    let commits = String::from_utf8(commits.unwrap_or_default()).unwrap_or_default();
    let committed = commits.lines().map(|commit| {
        git::run(folder, ["cat-file", "blob", &format!("{commit}:./{ROOT_MANIFEST}")], "")
    });
    for text in on_disk.chain(committed).flatten() {
        let mut candidate = parse(&text);
        own_packages::remove(&mut candidate, &given);
        if git::has_hash(folder, candidate.to_string().as_bytes(), hash)? {
            return Ok(Some(candidate));
        }
    }
    Ok(None)
}

/// A class's manifest, with a student's members and workspace dependencies.
pub(crate) struct Merged {
    pub(crate) item: Item,
    /// Whether the student's manifest has other edits.
    pub(crate) has_lost_edits: bool,
}

/// Adds the student's part of a workspace's manifest to the class's `latest`. `versions` are all
/// of the class's manifests, and `given` has the folders of its packages. The labs in `begun` keep
/// their manifests.
pub(super) fn merge(
    folder: &Path,
    latest: &Item,
    versions: &[Vec<u8>],
    given: &BTreeSet<String>,
    begun: &BTreeSet<String>,
    retired: &Retired<'_>,
) -> Result<Merged, String> {
    let path = folder.join(ROOT_MANIFEST);
    let mut own = if path.is_file() { manifest::read(&path)? } else { DocumentMut::new() };
    let mut versions = Vec::from_iter(versions.iter().map(|text| parse(text)));
    let mut merged = manifest::parse(
        "the class's Cargo.toml".as_ref(),
        &String::from_utf8_lossy(&latest.contents),
    )?;
    let packages = own_packages::find(folder, given);
    own_packages::add(&mut merged, &packages);
    own_packages::remove(&mut own, given);

    // A dependency that the class has dropped stays while the student's code names it.
    let mut used = BTreeSet::new();
    for package in packages.iter().chain(begun) {
        used.extend(dependencies_of(&folder.join(package)));
    }
    let current = table(&mut merged, DEPENDENCIES).cloned().unwrap_or_default();
    used.retain(|name| !current.contains_key(name) && !retired.has_key(name));
    let mut added = table(&mut own, DEPENDENCIES).cloned().unwrap_or_default();
    for of_class in versions.iter_mut().filter_map(|version| table(version, DEPENDENCIES)) {
        added.retain(|name, _| !of_class.contains_key(name) || used.contains(name));
    }
    if let (Some(from), Some(to)) =
        (table(&mut own, DEPENDENCIES), table(&mut merged, DEPENDENCIES))
    {
        for (key, source) in added.iter().filter_map(|(name, _)| from.remove_entry(name)) {
            to.insert_formatted(&key, source);
        }
        // A dependency that an earlier update has kept is no edit.
        from.retain(|name, _| current.contains_key(name));
        from.set_implicit(from.is_empty());
    }
    Ok(Merged {
        item: Item { contents: merged.to_string().into_bytes(), ..latest.clone() },
        has_lost_edits: !versions.into_iter().any(|version| is_pruned_copy(&own, version)),
    })
}

/// Returns the names of a package's dependencies.
fn dependencies_of(package: &Path) -> Vec<String> {
    let manifest = own_packages::read_manifest(package);
    let mut names = Vec::new();
    for kind in ["dependencies", "dev-dependencies", "build-dependencies"] {
        names.extend(manifest::entries(manifest.get(kind)).map(|(name, _)| name.to_owned()));
    }
    names
}

/// Returns whether two manifests differ only in their layout, and in what `cargo remove` drops.
fn is_pruned_copy(own: &DocumentMut, mut original: DocumentMut) -> bool {
    let mut own = own.clone();
    for name in PRUNED_TABLES {
        let kept = table(&mut own, name).cloned().unwrap_or_default();
        if let Some(entries) = table(&mut original, name) {
            entries.retain(|key, _| kept.contains_key(key));
            // Cargo omits the header of a table that it has emptied.
            entries.set_implicit(kept.is_empty());
        }
    }
    without_layout(&own) == without_layout(&original)
}

/// Removes whitespace, and the comma that a formatter puts at the end of a wrapped array.
fn without_layout(manifest: &DocumentMut) -> String {
    String::from_iter(manifest.to_string().split_whitespace()).replace(",]", "]")
}

/// Returns the table with a name such as `profile.dev`.
fn table<'a>(manifest: &'a mut DocumentMut, name: &str) -> Option<&'a mut Table> {
    name.split('.').try_fold(manifest.as_table_mut(), |top, key| top.get_mut(key)?.as_table_mut())
}

/// An invalid manifest counts as empty, so it equals no other.
fn parse(text: &[u8]) -> DocumentMut {
    String::from_utf8_lossy(text).parse().unwrap_or_default()
}
