//! Configures a workspace's facades: the drop-in replacements for std (labstd), parking_lot,
//! crossbeam-channel, rand and lazy_static that let ordinary Rust run in the simulator.

use std::path::Path;

use toml_edit::{Array, DocumentMut, InlineTable, Item as TomlItem, Table, value};

use crate::files::item::Item;
use crate::files::manifest;
use crate::files::originals::ROOT_MANIFEST;

/// The folder of labstd in a workspace.
pub(crate) const LABSTD_DIR: &str = "kit/labstd";

/// The facades that a lab must use, each in a subfolder of that name. [`LOG_CRATE`] is optional.
pub(crate) const REQUIRED_FACADES: [&str; 4] =
    ["crossbeam-channel", "lazy_static", "parking_lot", "rand"];

/// The key of the dependency, and the subfolder of its facade.
pub(crate) const LOG_CRATE: &str = "log";

/// With these features, atomic operations are preemption points, and `println!` leaves a run
/// unchanged.
const LABSTD_FEATURES: [&str; 2] = ["atomics", "print"];

/// Returns the names of all crates that have a facade.
pub(crate) fn crate_names() -> impl Iterator<Item = &'static str> {
    REQUIRED_FACADES.into_iter().chain([LOG_CRATE])
}

pub(crate) fn is_facade(key: &str) -> bool {
    key == "labstd" || REQUIRED_FACADES.iter().any(|name| manifest::is_same_name(name, key))
}

/// Links the tester into the unit tests of the lab with this `lib.rs`.
pub(crate) fn with_tester_import(root: &str) -> String {
    let Some(labstd) = root.find("\nextern crate labstd as std;\n") else { return root.to_owned() };
    // The import gets its own paragraph, because rustfmt would swap it with an adjacent one.
    let end = root[labstd..].find("\n\n").map_or(root.len(), |length| labstd + length + 1);
    let tester = "\n// Keeps `cargo test` from saying \"ok\" if no unit test has run.\n\
                  #[cfg(test)]\nextern crate tester as _;\n";
    [&root[..end], tester, &root[end..]].concat()
}

/// Describes the feature or version that a dependency requires but its facade does not provide.
pub(crate) fn incompatibility(
    kit: &Path,
    key: &str,
    source: &TomlItem,
) -> Result<Option<String>, String> {
    let Some(name) = crate_names().find(|name| manifest::is_same_name(name, key)) else {
        return Ok(None);
    };
    let features = source.get("features").and_then(TomlItem::as_array).into_iter().flatten();
    for feature in features.filter_map(|feature| feature.as_str()) {
        if !has_feature(kit, name, feature)? {
            return Ok(Some(format!("the feature `{feature}`")));
        }
    }
    if source.get("workspace").is_some() {
        return Ok(None);
    }
    let workspace = manifest::read(&kit.join("Cargo.toml"))?;
    let real = &workspace["workspace"]["dependencies"][format!("real-{}", name.replace('_', "-"))];
    let ours = semver_prefix(real).unwrap_or_default();
    let fits = semver_prefix(source).is_some_and(|wanted| wanted == ours || wanted == "*");
    Ok((!fits).then(|| format!("a version other than {ours}")))
}

fn has_feature(kit: &Path, name: &str, feature: &str) -> Result<bool, String> {
    let facade = manifest::read(&kit.join(LABSTD_DIR).join(name).join("Cargo.toml"))?;
    Ok(facade.get("features").and_then(|all| all.get(feature)).is_some())
}

/// Returns the numbers that the compatible versions of a dependency share, such as `0.10` or `1`.
fn semver_prefix(source: &TomlItem) -> Option<String> {
    let version = source.get("version").unwrap_or(source).as_str()?;
    let version = version.trim_start_matches(['^', '~', '=', ' ']);
    let count = if version.starts_with("0.") { 2 } else { 1 };
    Some(Vec::from_iter(version.split('.').take(count)).join("."))
}

/// Also lists each facade in the workspace's dependencies with `-` and `_` swapped. Otherwise
/// `cargo add crossbeam_channel` would replace the facade with the real crate.
pub(crate) fn add_hyphen_aliases(dependencies: &mut Table) {
    for name in REQUIRED_FACADES {
        let Some(source) = dependencies.get(name).cloned() else { continue };
        for spelling in [name.replace('-', "_"), name.replace('_', "-")] {
            dependencies.entry(&spelling).or_insert(source.clone());
        }
    }
}

/// Enables labstd's features in a workspace's dependencies.
pub(crate) fn add_features(dependencies: &mut Table) {
    if let Some(labstd) = dependencies.get_mut("labstd").and_then(TomlItem::as_table_like_mut) {
        labstd.insert("features", value(Array::from_iter(LABSTD_FEATURES)));
        labstd.fmt();
    }
}

/// Redirects an instructor's `log` dependency to the facade, if its version and features allow it.
pub(crate) fn prefer_log_facade(kit: &Path, source: &mut TomlItem) -> Result<(), String> {
    if incompatibility(kit, LOG_CRATE, source)?.is_none() {
        let mut line = InlineTable::from_iter([("workspace", true)]);
        line.extend(source.get("features").and_then(TomlItem::as_value).map(|it| ("features", it)));
        *source = value(line);
    }
    Ok(())
}

/// Makes `log.workspace = true` mean the real crate in a handout.
pub(crate) fn use_real_log(items: &mut [Item]) -> Result<(), String> {
    for item in items.iter_mut().filter(|item| item.path == Path::new(ROOT_MANIFEST)) {
        let mut file = manifest::parse(&item.path, &String::from_utf8_lossy(&item.contents))?;
        let dependencies = &mut file["workspace"]["dependencies"];
        dependencies[LOG_CRATE] = dependencies["real-log"].clone();
        item.contents = file.to_string().into_bytes();
    }
    Ok(())
}

/// Returns the name of the crate, if a dependency is a real crate that has a facade.
pub(crate) fn bypassed_facade(key: &str, source: &TomlItem) -> Option<&'static str> {
    let package = match source.get("workspace") {
        Some(_) => key.strip_prefix("real-")?,
        None => source.get("package").and_then(TomlItem::as_str).unwrap_or(key),
    };
    REQUIRED_FACADES.into_iter().find(|name| manifest::is_same_name(name, package))
}

/// Returns a message for each real crate that a lab uses instead of its facade.
pub fn bypassed(workspace: &Path, lab: &str) -> Vec<String> {
    // Cargo reports a missing or invalid manifest.
    let file: DocumentMut =
        manifest::read(&workspace.join(lab).join("Cargo.toml")).unwrap_or_default();
    let message = |(key, source)| {
        let name = bypassed_facade(key, source)?;
        Some(format!(
            "{lab}/Cargo.toml has the real crate {name}, which the simulator does not control and \
             the grader does not use: replace `{key}` there with `{name}.workspace = true`"
        ))
    };
    manifest::dependencies(&file).filter_map(message).collect()
}
