//! Keeps the packages that a student has added to a workspace in a plain `cargo test`.
//!
//! The top `Cargo.toml` lists the labs as `default-members`, so Cargo would skip all other packages.
//! An update adds the student's to that list. The record has the hash of the file without them, so
//! the student may add and remove members too, as `cargo new` does.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use toml_edit::{Array, DocumentMut};

use crate::files::item::Item;
use crate::files::{links, manifest};
use crate::workspace::record::Record;

const MEMBER_LISTS: [&str; 2] = ["members", "default-members"];

/// A member may be a pattern, such as `crates/*`.
const PATTERN_SIGNS: [char; 3] = ['*', '?', '['];

/// Returns the folders of the student's packages: the further members in the top `Cargo.toml`, and
/// the path dependencies, which Cargo makes members too.
pub(crate) fn find(folder: &Path, given: &BTreeSet<String>) -> Vec<String> {
    let mut root = read_manifest(folder);
    let mut pending = Vec::from_iter(given.iter().cloned());
    if let Some(members) = member_list(&mut root, "members") {
        pending.extend(members.iter().filter_map(|it| resolve(folder, "", it.as_str()?)));
    }
    let mut found = BTreeSet::new();
    while let Some(package) = pending.pop() {
        let exists =
            package.contains(PATTERN_SIGNS) || folder.join(&package).join("Cargo.toml").is_file();
        if !exists || !found.insert(package.clone()) {
            continue;
        }
        pending.extend(path_dependencies(folder, &package, &read_manifest(&folder.join(&package))));
    }
    found.difference(given).cloned().collect()
}

/// Returns the folders of the packages that Cargo would load from these files: the members, except
/// patterns, and their path dependencies.
pub(crate) fn listed(files: &BTreeMap<PathBuf, Item>) -> BTreeSet<String> {
    let manifest_of = |package: &str| -> DocumentMut {
        let Some(item) = files.get(&Path::new(package).join("Cargo.toml")) else {
            return DocumentMut::new();
        };
        String::from_utf8_lossy(&item.contents).parse().unwrap_or_default()
    };
    let mut packages = BTreeSet::new();
    for member in member_list(&mut manifest_of(""), "members").into_iter().flat_map(|it| it.iter())
    {
        let name = member.as_str().filter(|name| !name.contains(PATTERN_SIGNS));
        let Some(package) = name.and_then(|name| resolve("".as_ref(), "", name)) else { continue };
        packages.extend(path_dependencies("".as_ref(), &package, &manifest_of(&package)));
        packages.insert(package);
    }
    packages
}

/// Returns the folders of a package's dependencies that are inside the workspace.
fn path_dependencies(workspace: &Path, package: &str, manifest: &DocumentMut) -> Vec<String> {
    let paths = manifest::dependencies(manifest).filter_map(|(_, it)| it.get("path")?.as_str());
    paths.filter_map(|path| resolve(workspace, package, path)).collect()
}

/// Returns a top `Cargo.toml` with these further members.
pub(crate) fn add_to(item: &Item, packages: &[String]) -> Result<Item, String> {
    let mut root = manifest::parse(&item.path, &String::from_utf8_lossy(&item.contents))?;
    add(&mut root, packages);
    Ok(Item { contents: root.to_string().into_bytes(), ..item.clone() })
}

/// Adds the student's packages to the members of a top `Cargo.toml`.
pub(crate) fn add(root: &mut DocumentMut, packages: &[String]) {
    for name in MEMBER_LISTS {
        let Some(list) = member_list(root, name) else { continue };
        for package in packages {
            if list.iter().all(|member| member.as_str() != Some(package)) {
                list.push(package);
            }
        }
    }
}

/// Removes the student's packages from the members of a top `Cargo.toml`.
pub(crate) fn remove(root: &mut DocumentMut, given: &BTreeSet<String>) {
    for name in MEMBER_LISTS {
        if let Some(list) = member_list(root, name) {
            list.retain(|member| member.as_str().is_some_and(|it| given.contains(it)));
            list.fmt();
        }
    }
}

fn member_list<'a>(root: &'a mut DocumentMut, name: &str) -> Option<&'a mut Array> {
    root.get_mut("workspace")?.as_table_mut()?.get_mut(name)?.as_array_mut()
}

/// Cargo reports an invalid manifest itself, so it counts as empty here.
pub(crate) fn read_manifest(package: &Path) -> DocumentMut {
    manifest::read(&package.join("Cargo.toml")).unwrap_or_default()
}

/// Returns the folders of the packages that come from the kit. An interrupted update may already
/// have written the `new` ones.
pub(crate) fn given(record: &Record, new: &[Item]) -> BTreeSet<String> {
    let files = record.kit_files().chain(new.iter().map(|item| &item.path));
    &record.lab_folders() | &folders(files)
}

/// Returns the folders of the packages whose manifests are among these files.
pub(crate) fn folders<'a>(files: impl Iterator<Item = &'a PathBuf>) -> BTreeSet<String> {
    let manifests = files.filter(|file| file.ends_with("Cargo.toml"));
    manifests.filter_map(|file| file.parent().map(links::to_slash)).collect()
}

/// Returns the folder that a path in a package's manifest names, if it is inside the workspace.
pub(crate) fn resolve(workspace: &Path, package: &str, path: &str) -> Option<String> {
    if Path::new(path).is_absolute() {
        let [top, full] = [workspace, path.as_ref()].map(dunce::canonicalize);
        return full.ok()?.strip_prefix(top.ok()?).ok().map(links::to_slash);
    }
    let mut folder = PathBuf::from(package);
    for component in Path::new(path).components() {
        match component {
            Component::Normal(name) => folder.push(name),
            Component::CurDir => {}
            Component::ParentDir if folder.pop() => {}
            _ => return None,
        }
    }
    Some(links::to_slash(&folder))
}
