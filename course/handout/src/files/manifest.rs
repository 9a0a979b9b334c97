//! Reads `Cargo.toml` files.

use std::path::{Path, PathBuf};

use toml_edit::{DocumentMut, Item, Table};

use crate::files::checkout;

pub(crate) fn read(path: &Path) -> Result<DocumentMut, String> {
    parse(path, &checkout::read_text(path)?)
}

pub(crate) fn parse(path: &Path, text: &str) -> Result<DocumentMut, String> {
    text.parse().map_err(|error: toml_edit::TomlError| {
        let line = text[..error.span().unwrap_or_default().start].matches('\n').count() + 1;
        format!("{}:{line}: {}", printing::escaped_name(path), error.message())
    })
}

/// Edits a student's file, and keeps its line endings. `change` returns whether it has changed it.
///
/// Returns `None` if nothing has changed, or if the file is invalid TOML.
pub(crate) fn edit(text: &[u8], change: impl FnOnce(&mut DocumentMut) -> bool) -> Option<String> {
    let text = str::from_utf8(text).ok()?;
    let mut file: DocumentMut = text.replace("\r\n", "\n").parse().ok()?;
    let line_end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    change(&mut file).then(|| file.to_string().replace('\n', line_end))
}

pub(crate) fn remove_key(table: &mut Item, key: &str) {
    if let Some(table) = table.as_table_mut() {
        table.remove(key);
    }
}

/// Returns the names of a package's dependencies. An invalid manifest has none.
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

/// Removes some of a package's [`dependencies`], and returns whether there were any.
pub(crate) fn remove_dependencies(
    manifest: &mut DocumentMut,
    is_unwanted: impl Fn(&str, &Item) -> bool,
) -> bool {
    let mut has_removed = false;
    let mut owners = vec![manifest.as_item_mut()];
    while let Some(owner) = owners.pop() {
        for (name, table) in owner.as_table_like_mut().into_iter().flat_map(|it| it.iter_mut()) {
            let Some(table) = table.as_table_like_mut() else { continue };
            if name == "target" {
                owners.extend(table.iter_mut().map(|(_, platform)| platform));
            } else if name.ends_with("dependencies") {
                let unwanted = table.iter().filter(|(key, source)| is_unwanted(key, source));
                for key in Vec::from_iter(unwanted.map(|(key, _)| key.to_owned())) {
                    has_removed |= table.remove(&key).is_some();
                }
            }
        }
    }
    has_removed
}

pub(crate) fn entries(table: Option<&Item>) -> impl Iterator<Item = (&str, &Item)> {
    table.and_then(Item::as_table_like).into_iter().flat_map(|table| table.iter())
}

/// Returns whether two dependency keys yield the same crate name.
pub(crate) fn is_same_name(one: &str, other: &str) -> bool {
    one.replace('-', "_") == other.replace('-', "_")
}

/// Returns the dev-dependencies that a manifest inherits from the workspace, which excludes labs.
pub(crate) fn test_dependencies(kit: &DocumentMut) -> Table {
    let all = kit.get("dev-dependencies").and_then(Item::as_table).into_iter().flatten();
    let shared = all.filter(|(_, source)| source.get("workspace").is_some());
    shared.map(|(name, _)| (name, inherited_dependency())).collect()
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

/// Returns the value for a dependency written as `name.workspace = true`.
pub(crate) fn inherited_dependency() -> Item {
    let mut source = Table::from_iter([("workspace", true)]);
    source.set_dotted(true);
    source.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folders_of_tests_are_found() {
        let kit = "[[test]]\npath = '../../y2015/paxos/tests/memory/main.rs'\n".parse().unwrap();
        assert!(test_folders(&kit).eq([PathBuf::from("y2015/paxos/tests/memory")]));
    }

    #[test]
    fn a_syntax_error_names_its_line() {
        let error = parse(Path::new("a/Cargo.toml"), "[package]\nname = raft\n").unwrap_err();
        assert!(error.starts_with("a/Cargo.toml:2: ") && !error.contains('\n'), "{error}");
    }
}
