//! labstd, and the packages that take the names of parking_lot, crossbeam-channel, rand and
//! lazy_static. They let ordinary Rust run in the simulator.

use std::fs;
use std::path::Path;

use toml_edit::{Array, DocumentMut, Item as Setting, Table, value};

use crate::debug_lines::{LOG, PRINT};
use crate::item::Item;
use crate::manifest;

/// The folder of labstd in a workspace.
pub(crate) const FOLDER: &str = "kit/labstd";

/// The crates whose facade a lab must use, each in the subfolder with its name. That of [`LOG`] is
/// optional.
pub(crate) const CRATES: [&str; 4] = ["crossbeam-channel", "lazy_static", "parking_lot", "rand"];

/// The feature of labstd with which threads switch at atomics.
const ATOMICS: &str = "atomics";

/// The line that gives a crate labstd in the place of std.
const LINE: &str = "#[macro_use] extern crate labstd as std;";

/// Returns the names of all crates that have a facade.
pub(crate) fn all() -> impl Iterator<Item = &'static str> {
    CRATES.into_iter().chain([LOG])
}

/// Returns whether the key of a dependency is the name of a facade.
pub(crate) fn has_name(key: &str) -> bool {
    key == "labstd" || CRATES.iter().any(|name| manifest::is_same_name(name, key))
}

/// Returns whether the root file of a crate has labstd's line.
pub fn has_line(root: &str) -> bool {
    root.contains("labstd as std")
}

/// Links the tester into the unit tests of the lab with this `lib.rs`.
pub(crate) fn with_tester(root: &str) -> String {
    let labstd = "\nextern crate labstd as std;\n";
    let tester = "\n// Keeps `cargo test` from saying \"ok\" if no unit test has run.\n\
                  #[cfg(test)]\nextern crate tester as _;\n";
    root.replacen(labstd, &format!("{labstd}{tester}"), 1)
}

/// Returns what a dependency with the name of a facade asks for, and the facade does not have.
pub(crate) fn lacking(kit: &Path, key: &str, source: &Setting) -> Result<Option<String>, String> {
    let Some(name) = all().find(|name| manifest::is_same_name(name, key)) else {
        return Ok(None);
    };
    let features = source.get("features").and_then(Setting::as_array).into_iter().flatten();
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
    let ours = series(real).unwrap_or_default();
    let fits = series(source).is_some_and(|wanted| wanted == ours || wanted == "*");
    Ok((!fits).then(|| format!("a version other than {ours}")))
}

/// Returns whether the facade of a crate has a feature.
pub(crate) fn has_feature(kit: &Path, name: &str, feature: &str) -> Result<bool, String> {
    let facade = manifest::read(&kit.join(FOLDER).join(name).join("Cargo.toml"))?;
    Ok(facade.get("features").and_then(|all| all.get(feature)).is_some())
}

/// Returns the numbers that the compatible versions of a dependency share, such as `0.10` or `1`.
fn series(source: &Setting) -> Option<String> {
    let version = source.get("version").unwrap_or(source).as_str()?;
    let version = version.trim_start_matches(['^', '~', '=', ' ']);
    let count = if version.starts_with("0.") { 2 } else { 1 };
    Some(Vec::from_iter(version.split('.').take(count)).join("."))
}

/// Gives the facades in the dependencies of a workspace their names with `-` and `_` exchanged too.
/// Otherwise `cargo add crossbeam_channel` would replace the facade with the real crate.
pub(crate) fn add_other_spellings(dependencies: &mut Table) {
    for name in CRATES {
        let Some(source) = dependencies.get(name).cloned() else { continue };
        for spelling in [name.replace('-', "_"), name.replace('_', "-")] {
            dependencies.entry(&spelling).or_insert(source.clone());
        }
    }
}

/// Switches the features of labstd on in the dependencies of a workspace.
pub(crate) fn add_features(dependencies: &mut Table) {
    if let Some(labstd) = dependencies.get_mut("labstd").and_then(Setting::as_table_like_mut) {
        labstd.insert("features", value(Array::from_iter([ATOMICS, PRINT])));
        labstd.fmt();
    }
}

/// Returns whether a workspace was handed out with the simulated atomics.
pub(crate) fn has_atomics(workspace: &Path) -> bool {
    is_switched_on(workspace, ATOMICS)
}

/// Returns whether a workspace has a feature of labstd.
pub(crate) fn is_switched_on(workspace: &Path, feature: &str) -> bool {
    let features = shared_setting(workspace, "labstd", "features");
    features.as_array().into_iter().flatten().any(|it| it.as_str() == Some(feature))
}

/// Returns a setting of a dependency in the top manifest of a workspace, or an empty one.
pub(crate) fn shared_setting(workspace: &Path, dependency: &str, key: &str) -> Setting {
    let file = manifest::read(&workspace.join("Cargo.toml")).unwrap_or_default();
    let keys = ["workspace", "dependencies", dependency, key];
    keys.iter().try_fold(file.as_item(), |table, key| table.get(key)).cloned().unwrap_or_default()
}

/// Gives a handout std's own atomics, which older code may hand to other crates.
pub fn remove_atomics(items: &mut [Item]) -> Result<(), String> {
    remove_feature(items, ATOMICS)
}

/// Switches a feature of labstd off in a handout.
pub(crate) fn remove_feature(items: &mut [Item], feature: &str) -> Result<(), String> {
    edit_dependencies(items, |all| {
        if let Some(features) = all["labstd"].get_mut("features").and_then(Setting::as_array_mut) {
            features.retain(|it| it.as_str() != Some(feature));
            features.fmt();
        }
    })
}

/// Changes the dependencies in the top manifest of a handout.
pub(crate) fn edit_dependencies(
    items: &mut [Item],
    edit: impl Fn(&mut Setting),
) -> Result<(), String> {
    for item in items.iter_mut().filter(|item| item.path == Path::new("Cargo.toml")) {
        let mut file = manifest::parse(&item.path, &String::from_utf8_lossy(&item.contents))?;
        edit(&mut file["workspace"]["dependencies"]);
        item.contents = file.to_string().into_bytes();
    }
    Ok(())
}

/// Returns the name of the crate, if a dependency is a real crate that has a facade.
pub(crate) fn real_crate(key: &str, source: &Setting) -> Option<&'static str> {
    let package = match source.get("workspace") {
        Some(_) => key.strip_prefix("real-")?,
        None => source.get("package").and_then(Setting::as_str).unwrap_or(key),
    };
    CRATES.into_iter().find(|name| manifest::is_same_name(name, package))
}

/// Returns a message for each real crate that a lab of a workspace has in the place of its facade.
pub fn bypassed(workspace: &Path, lab: &str) -> Vec<String> {
    // Cargo reports a manifest that is missing or damaged.
    let file: DocumentMut =
        manifest::read(&workspace.join(lab).join("Cargo.toml")).unwrap_or_default();
    let message = |(key, source)| {
        let name = real_crate(key, source)?;
        Some(format!(
            "{lab}/Cargo.toml has the real crate {name}, which the simulator does not control and \
             the grader does not use: replace `{key}` there with `{name}.workspace = true`"
        ))
    };
    manifest::dependencies(&file).filter_map(message).collect()
}

/// Returns how these labs of a workspace get labstd, or nothing if they have it.
pub(crate) fn invitation(workspace: &Path, labs: impl Iterator<Item = String>) -> String {
    let lacks_line =
        |root: &String| fs::read_to_string(workspace.join(root)).is_ok_and(|text| !has_line(&text));
    let roots: Vec<_> = labs.map(|lab| format!("{lab}/src/lib.rs")).filter(lacks_line).collect();
    if roots.is_empty() {
        return String::new();
    }
    format!(
        "The threads, locks, channels and clocks of std now run in the simulator. The labs that \
         you have begun\nkeep all their source files, and code that names labrt works as before. \
         To use std there, add\n\n    {LINE}\n\nabove the first `mod` in {}.\n",
        roots.join(", ")
    )
}
