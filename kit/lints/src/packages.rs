//! Finds the folders, source files and dependencies of the Cargo packages under test.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use toml::de::{DeTable, DeValue};

pub(super) fn read(file: &Path) -> String {
    fs::read_to_string(file).unwrap_or_default()
}

/// Returns the manifest in a folder. Treats invalid TOML as empty, because Cargo and clippy already
/// report it. Each text is parsed only once, because that takes longer than a short test.
#[expect(clippy::disallowed_types, reason = "the cache outlives each run")]
fn manifest(folder: &Path) -> &'static DeValue<'static> {
    static PARSED: std::sync::Mutex<BTreeMap<&str, &DeValue<'_>>> =
        std::sync::Mutex::new(BTreeMap::new());
    let text = read(&folder.join("Cargo.toml"));
    let mut parsed = PARSED.lock().expect("parsing does not panic");
    if let Some(manifest) = parsed.get(text.as_str()) {
        return manifest;
    }
    let text = &*text.leak();
    let table = DeTable::parse(text).map_or_default(toml::Spanned::into_inner);
    parsed.entry(text).or_insert(Box::leak(Box::new(DeValue::Table(table))))
}

fn get_nested<'a, 'i>(value: &'a DeValue<'i>, keys: &[&str]) -> Option<&'a DeValue<'i>> {
    keys.iter().try_fold(value, |value, key| Some(value.get(*key)?.get_ref()))
}

/// Returns the folder of the workspace to which a package belongs.
pub fn workspace_of(package: &Path) -> &Path {
    let is_root = |folder: &&Path| manifest(folder).get("workspace").is_some();
    package.ancestors().find(is_root).unwrap_or(package)
}

/// Returns the crate name of a test binary, or `None` if its file name lacks Cargo's hash.
pub fn test_crate_name(binary: &Path) -> Option<&str> {
    let (name, hash) = binary.file_stem()?.to_str()?.rsplit_once('-')?;
    u64::from_str_radix(hash, 16).is_ok().then_some(name)
}

pub(super) struct Dependency {
    /// The package name. The manifest may rename the crate.
    pub(super) package: String,
    folder: Option<PathBuf>,
    is_only_for_tests: bool,
}

/// Returns the dependencies of a package and of its tests, by the names of their crates.
pub(super) fn dependencies(package: &Path, workspace: &Path) -> BTreeMap<String, Dependency> {
    let root = manifest(workspace);
    let manifest = manifest(package);
    let tables = ["dependencies", "dev-dependencies"];
    let tables = tables.iter().filter_map(|table| get_nested(manifest, &[table])?.as_table());
    let mut dependencies = BTreeMap::new();
    for (key, own) in tables.flat_map(|table| table.iter()) {
        let key: &str = key.get_ref();
        let (base, source) = match own.get_ref().get("workspace") {
            Some(_) => (workspace, get_nested(root, &["workspace", "dependencies", key])),
            None => (package, Some(own.get_ref())),
        };
        let text = |field| get_nested(source?, &[field])?.as_str();
        let dependency = Dependency {
            package: text("package").unwrap_or(key).to_owned(),
            is_only_for_tests: get_nested(manifest, &["dependencies", key]).is_none(),
            folder: text("path").and_then(|path| base.join(path).canonicalize().ok()),
        };
        dependencies.insert(key.replace('-', "_"), dependency);
    }
    dependencies
}

/// Returns whether a package or its workspace enables labstd's feature `atomics`.
pub(super) fn has_atomics_feature(package: &Path, workspace: &Path) -> bool {
    let lists = [
        get_nested(manifest(workspace), &["workspace", "dependencies", "labstd", "features"]),
        get_nested(manifest(package), &["dependencies", "labstd", "features"]),
        get_nested(manifest(package), &["dev-dependencies", "labstd", "features"]),
    ];
    let mut features = lists.into_iter().filter_map(|list| list?.as_array()).flatten();
    features.any(|feature| feature.get_ref().as_str() == Some("atomics"))
}

/// Returns the folder of a package, and the folders of the packages that it depends on by
/// a path, except those of the framework.
pub fn with_dependencies(package: &Path, workspace: &Path) -> Vec<PathBuf> {
    let mut packages = vec![package.to_owned()];
    let mut next = 0;
    while let Some(package) = packages.get(next).cloned() {
        next += 1;
        for Dependency { folder, is_only_for_tests, .. } in
            dependencies(&package, workspace).into_values()
        {
            // For example, the tests of rsm do not build the harness of Raft.
            if is_only_for_tests && package != packages[0] {
                continue;
            }
            let new = folder.filter(|it| !is_framework(it, workspace) && !packages.contains(it));
            packages.extend(new);
        }
    }
    packages
}

/// Only a test binary has a framework.
#[cfg(not(feature = "labrt"))]
pub(super) fn is_framework(_: &Path, _: &Path) -> bool {
    false
}

#[cfg(feature = "labrt")]
pub(super) fn is_framework(package: &Path, workspace: &Path) -> bool {
    labrt::is_framework(&crate::relative_path(&package.join("src/lib.rs"), workspace))
}

/// Returns the Rust files below a folder, in order.
pub(super) fn sources(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            files.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files.sort();
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dependencies_are_found_by_their_paths() {
        let folder = tempfile::tempdir().expect("the system can create a folder");
        let root = folder.path().canonicalize().expect("the folder exists");
        let manifests = [
            ("", "[workspace.dependencies]\nrsm.path = 'old/rsm'\nlabrt.path = 'kit/labrt'"),
            (
                "kv",
                "[dependencies]\nrsm.workspace = true\nlabrt.workspace = true\nlog = '0.4'\n\
                    [dev-dependencies]\ntester.path = '../tester'",
            ),
            ("old/rsm", "[dependencies.raft]\npath = '../../mine'\n[features]\nunused = []"),
            ("mine", "dependencies.kv.path = '../kv'\ndev-dependencies.x.path = '../unused'"),
            ("kit/labrt", ""),
            ("tester", ""),
            ("unused", ""),
        ];
        for (package, manifest) in manifests {
            fs::create_dir_all(root.join(package)).expect("there is room");
            fs::write(root.join(package).join("Cargo.toml"), manifest).expect("there is room");
        }
        let expected = ["kv", "old/rsm", "tester", "mine"].map(|package| root.join(package));
        assert_eq!(with_dependencies(&root.join("kv"), &root), expected);
    }
}
