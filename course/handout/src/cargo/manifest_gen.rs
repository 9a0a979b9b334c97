//! Derives a student workspace's `Cargo.toml` files from this repository's.

use std::path::Path;

use toml_edit::{Array, DocumentMut, InlineTable, Item, Table, value};

use crate::cargo::facades::LOG_CRATE;
use crate::cargo::{cluster_stores, facades, harnesses, pins, settings};
use crate::files::manifest::{inherited_dependency, remove_key};

/// The package of the kit that only the tests of the lab `mapreduce` need.
pub(crate) const MR_TESTER: &str = "tester-mapreduce";

/// The members on which no package can depend.
const NO_DEPENDENCIES: [&str; 3] =
    ["kit/porcupine-cli", cluster_stores::PACKAGE_DIR, pins::PACKAGE_DIR];

/// Returns the `Cargo.toml` of a workspace with only the packages in these folders.
/// Its versions are the same as in the kit. A plain `cargo test` builds only the `labs`.
///
/// The manifest also has the year of the course. dstest reads the year there, because the
/// names of the parts depend on it.
pub(crate) fn for_workspace(
    mut kit: DocumentMut,
    labs: &[String],
    members: &[String],
    year: u16,
) -> String {
    let workspace = &mut kit["workspace"];
    workspace["members"] = value(Array::from_iter(members));
    workspace["default-members"] = value(Array::from_iter(labs));
    workspace["metadata"] = Table::from_iter([("labs_of", i64::from(year))]).into();
    if let Some(dependencies) = workspace["dependencies"].as_table_mut() {
        dependencies.retain(|key, source| {
            source.get("path").is_none() || facades::is_facade(key) || key == LOG_CRATE
        });
        for path in members.iter().filter(|path| !NO_DEPENDENCIES.contains(&path.as_str())) {
            let name = path.rsplit('/').next().unwrap_or(path);
            dependencies.entry(name).or_insert(value(InlineTable::from_iter([("path", path)])));
        }
        facades::add_features(dependencies);
        facades::add_hyphen_aliases(dependencies);
    }
    // This setting only applies to the kit's own layout.
    remove_key(workspace, "exclude");
    settings::adapt_root_manifest(&mut kit);
    // Cargo warns about the profile of a package that the workspace lacks.
    let is_absent = |name: &str| {
        let is_optional = name == MR_TESTER || name.ends_with(harnesses::SUFFIX);
        is_optional && !members.iter().any(|member| Path::new(member).ends_with(name))
    };
    for (_, profile) in kit["profile"].as_table_mut().into_iter().flat_map(Table::iter_mut) {
        let profile = profile.as_table_mut().and_then(|it| it.get_mut("package"));
        if let Some(packages) = profile.and_then(Item::as_table_mut) {
            packages.retain(|name, _| !is_absent(name));
        }
    }
    kit.to_string()
}

/// Derives a lab's manifest from that of its skeleton or solution. Strips the package's prefix, as
/// in `starter-raft`, and adds `test_deps`, because the kit builds the tests in a separate package.
pub(crate) fn for_lab(mut kit: DocumentMut, test_deps: &Table) -> String {
    let name = lab_package_name(kit["package"]["name"].as_str().unwrap_or_default()).to_owned();
    kit["package"]["name"] = value(name);
    // A student may write unit tests and doc tests.
    kit.remove("lib");
    for table in ["dependencies", "dev-dependencies"] {
        let dependencies = kit.get_mut(table).and_then(Item::as_table_mut);
        for (_, source) in dependencies.into_iter().flat_map(Table::iter_mut) {
            if source.get("path").is_some() {
                *source = inherited_dependency();
            }
        }
    }
    settings::add_log_dependency(&mut kit);
    kit.entry("dev-dependencies").or_insert(test_deps.clone().into());
    // The workspace selects labstd's features.
    remove_key(&mut kit["dev-dependencies"], "labstd");
    // If `log` were also a dev-dependency, Cargo would reject a student's `log = "0.4"`.
    remove_key(&mut kit["dev-dependencies"], LOG_CRATE);
    kit.to_string()
}

/// Returns the manifest of a package whose own tests stay in the kit. Cargo rejects a
/// manifest that names a missing test, and some unit tests need files of the kit.
pub(crate) fn without_tests(mut kit: DocumentMut) -> String {
    kit.remove("test");
    if let Some(binaries) = kit.get_mut("bin").and_then(Item::as_array_of_tables_mut) {
        for binary in binaries.iter_mut() {
            binary["test"] = value(false);
        }
    }
    if kit["package"].get("autolib").and_then(Item::as_bool) == Some(false) {
        return kit.to_string();
    }
    let library = kit.entry("lib").or_insert(Table::new().into());
    for kind in ["test", "doctest", "bench"] {
        library[kind] = value(false);
    }
    kit.to_string()
}

fn lab_package_name(name: &str) -> &str {
    let prefixes = ["starter-", "plain-"];
    prefixes.iter().find_map(|prefix| name.strip_prefix(prefix)).unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::manifest::test_dependencies;

    fn parse_toml(text: &str) -> DocumentMut {
        text.parse().unwrap()
    }

    #[test]
    fn a_workspace_has_only_its_packages() {
        let kit = r#"[workspace]
members = ["raft", "editions/*/*", "benches"]
default-members = ["raft", "kvraft"]
# Not a package.
exclude = ["starter/workspace"]

[workspace.dependencies]
raft = { path = "raft" }
rsm.path = "rsm"
kvsrv1={path='editions/y2025/kvsrv1'}
log = "0.4" # the reason

[profile.dev]
opt-level = 1

[profile.dev.package]
raft.opt-level = 2
kvsrv1.opt-level = 0
stores.opt-level = 0
zip.opt-level = 0
"#;
        let handout = r#"[workspace]
members = ["raft", "kit/labrt"]
default-members = ["raft"]

[workspace.dependencies]
log = "0.4" # the reason
raft = { path = "raft" }
labrt = { path = "kit/labrt" }

[workspace.metadata]
labs_of = 2025

[profile.dev]
opt-level = 1
"#;
        let members = ["raft", "kit/labrt"].map(String::from);
        let made = for_workspace(parse_toml(kit), &members[..1], &members, 2025);
        assert!(made.starts_with(handout) && !made.contains("benches"), "{made}");
        let (_, profiles) = made.split_once("[profile.dev.package]").unwrap();
        assert!(profiles.contains("\nzip = { incremental = false, opt-level = 0 }\n"), "{made}");
        for package in ["raft", "kvsrv1", "stores"] {
            assert!(!profiles.contains(package), "{made}");
        }
    }

    #[test]
    fn lab_manifest_drops_the_starter_prefix() {
        let kit = r#"[package]
name = "starter-kvraft"

[lib]
test = false

[dependencies]
labrt.workspace = true
raft = { package = "starter-raft", path = "../raft" }

[lints]
workspace = true
"#;
        let handout = r#"[package]
name = "kvraft"

[dependencies]
labrt.workspace = true
raft.workspace = true
log.workspace = true

[lints]
workspace = true

[dev-dependencies]
tester.workspace = true
"#;
        let tests = "[dev-dependencies]\nkvraft.path = 'a'\n\ntester = { workspace = true }\n";
        assert_eq!(for_lab(parse_toml(kit), &test_dependencies(&parse_toml(tests))), handout);
    }
}
