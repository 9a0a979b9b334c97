//! The `Cargo.toml` files of a handout.

use std::path::{Path, PathBuf};

use toml_edit::{Array, DocumentMut, InlineTable, Item, Table, value};

use crate::{checkout, facades, settings};

/// Reads a manifest of the kit.
pub(crate) fn read(path: &Path) -> Result<DocumentMut, String> {
    parse(path, &checkout::read_text(path)?)
}

/// Parses the text of the manifest at `path`.
pub(crate) fn parse(path: &Path, text: &str) -> Result<DocumentMut, String> {
    text.parse().map_err(|error: toml_edit::TomlError| {
        let line = text[..error.span().unwrap_or_default().start].matches('\n').count() + 1;
        format!("{}:{line}: {}", printing::escaped_name(path), error.message())
    })
}

/// Returns the `Cargo.toml` of a workspace with only the packages in these folders.
/// Its versions are the same as in the kit.
///
/// The manifest also has the year of the course. dstest reads the year there, because the
/// names of the parts depend on it.
pub(crate) fn workspace(mut kit: DocumentMut, members: &[String], year: u16) -> String {
    let workspace = &mut kit["workspace"];
    workspace["members"] = value(Array::from_iter(members));
    workspace["metadata"] = Table::from_iter([("labs_of", i64::from(year))]).into();
    if let Some(dependencies) = workspace["dependencies"].as_table_mut() {
        dependencies.retain(|key, source| source.get("path").is_none() || facades::has_name(key));
        for path in members {
            let name = path.rsplit('/').next().unwrap_or(path);
            dependencies.entry(name).or_insert(value(InlineTable::from_iter([("path", path)])));
        }
        facades::add_other_spellings(dependencies);
    }
    // These settings are for the folders and the many packages of the kit.
    remove(workspace, "exclude");
    settings::for_students(&mut kit);
    kit.to_string()
}

pub(crate) fn remove(table: &mut Item, key: &str) {
    if let Some(table) = table.as_table_mut() {
        table.remove(key);
    }
}

/// Returns the crates that the code of a package may use. A damaged manifest has none.
pub fn crates(text: &[u8]) -> Vec<String> {
    let manifest: DocumentMut = String::from_utf8_lossy(text).parse().unwrap_or_default();
    entries(manifest.get("dependencies")).map(|(name, _)| name.to_owned()).collect()
}

/// Returns the dependencies of a package's code and tests, for all platforms.
pub(crate) fn dependencies(manifest: &DocumentMut) -> impl Iterator<Item = (&str, &Item)> {
    let platforms = entries(manifest.get("target")).map(|(_, platform)| platform);
    let owners = [manifest.as_item()].into_iter().chain(platforms);
    let tables = owners.flat_map(|owner| entries(Some(owner)));
    tables.filter(|(name, _)| name.ends_with("dependencies")).flat_map(|(_, it)| entries(Some(it)))
}

fn entries(table: Option<&Item>) -> impl Iterator<Item = (&str, &Item)> {
    table.and_then(Item::as_table_like).into_iter().flat_map(|table| table.iter())
}

/// Returns whether two keys of dependencies give the same name in Rust.
pub(crate) fn is_same_name(one: &str, other: &str) -> bool {
    one.replace('-', "_") == other.replace('-', "_")
}

/// Returns the dependencies of the tests in a manifest. Leaves out the labs.
pub(crate) fn shared_dependencies(kit: &DocumentMut) -> Table {
    let all = kit.get("dev-dependencies").and_then(Item::as_table).into_iter().flatten();
    let shared = all.filter(|(_, source)| source.get("workspace").is_some());
    shared.map(|(name, _)| (name, from_workspace())).collect()
}

/// Returns the folders of the test binaries in the manifest of the package that compiles
/// the tests against the skeletons. The other tests need the reference solutions.
pub(crate) fn test_folders(kit: &DocumentMut) -> impl Iterator<Item = PathBuf> {
    let tests = kit.get("test").and_then(Item::as_array_of_tables).into_iter().flatten();
    tests.filter_map(|test| {
        let main = test.get("path")?.as_str()?.trim_start_matches("../");
        Some(Path::new(main).parent()?.to_owned())
    })
}

/// Makes the manifest of a lab from the manifest of its skeleton or solution. In the kit,
/// the names of most of these packages have a prefix, as in `starter-raft`; the lab's
/// name has none. The lab's tests, which are in another package of the kit, need the
/// dependencies `for_tests`.
pub(crate) fn lab(mut kit: DocumentMut, for_tests: &Table) -> String {
    let name = without_prefix(kit["package"]["name"].as_str().unwrap_or_default()).to_owned();
    kit["package"]["name"] = value(name);
    // This table turns off the unit tests, which a student may want to write.
    kit.remove("lib");
    let dependencies = kit.get_mut("dependencies").and_then(Item::as_table_mut);
    for (_, source) in dependencies.into_iter().flat_map(Table::iter_mut) {
        if source.get("path").is_some() {
            *source = from_workspace();
        }
    }
    settings::add_log(&mut kit);
    kit.entry("dev-dependencies").or_insert(for_tests.clone().into());
    kit.to_string()
}

/// Returns the manifest of a package whose own tests stay in the kit. Cargo rejects a
/// manifest that names a missing test, and some unit tests need files of the kit.
pub(crate) fn without_tests(mut kit: DocumentMut) -> String {
    kit.remove("test");
    if kit["package"].get("autolib").and_then(Item::as_bool) == Some(false) {
        return kit.to_string();
    }
    let library = kit.entry("lib").or_insert(Table::new().into());
    for kind in ["test", "doctest", "bench"] {
        library[kind] = value(false);
    }
    kit.to_string()
}

/// Returns the right side of `name.workspace = true`.
pub(crate) fn from_workspace() -> Item {
    let mut source = Table::from_iter([("workspace", true)]);
    source.set_dotted(true);
    source.into()
}

fn without_prefix(name: &str) -> &str {
    let prefixes = ["starter-", "plain-"];
    prefixes.iter().find_map(|prefix| name.strip_prefix(prefix)).unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str) -> DocumentMut {
        text.parse().unwrap()
    }

    #[test]
    fn a_workspace_has_only_its_packages() {
        let kit = r#"[workspace]
members = ["raft", "editions/*/*", "benches"]
# Not a package.
exclude = ["starter/workspace"]

[workspace.dependencies]
raft = { path = "raft" }
rsm.path = "rsm"
kvsrv1={path='editions/y2025/kvsrv1'}
log = "0.4" # the reason

[profile.dev]
opt-level = 1
incremental = false

[profile.dev.package]
benches.opt-level = 0
"#;
        let handout = r#"[workspace]
members = ["raft", "kit/labrt"]

[workspace.dependencies]
log = "0.4" # the reason
raft = { path = "raft" }
labrt = { path = "kit/labrt" }

[workspace.metadata]
labs_of = 2025

[profile.dev]
opt-level = 1
"#;
        let made = workspace(parsed(kit), &["raft", "kit/labrt"].map(String::from), 2025);
        assert!(made.starts_with(handout) && !made.contains("benches"), "{made}");
    }

    #[test]
    fn a_lab_has_its_usual_name() {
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
        assert_eq!(lab(parsed(kit), &shared_dependencies(&parsed(tests))), handout);
    }

    #[test]
    fn folders_of_tests_are_found() {
        let kit = parsed("[[test]]\npath = '../../y2015/paxos/tests/memory/main.rs'\n");
        assert!(test_folders(&kit).eq([PathBuf::from("y2015/paxos/tests/memory")]));
    }

    #[test]
    fn a_syntax_error_names_its_line() {
        let error = parse(Path::new("a/Cargo.toml"), "[package]\nname = raft\n").unwrap_err();
        assert!(error.starts_with("a/Cargo.toml:2: ") && !error.contains('\n'), "{error}");
    }
}
