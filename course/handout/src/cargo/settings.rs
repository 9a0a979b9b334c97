//! Configures a student workspace's build profile, lints, Cargo aliases and lab dependencies.

use std::path::Path;

use catalog::course::Lab;
use toml_edit::{ArrayOfTables, DocumentMut, InlineTable, Item as TomlItem, Table, Value, value};

use crate::cargo::facades;
use crate::files::item::Item;
use crate::files::{checkout, manifest};

pub(crate) const CARGO_CONFIG: &str = ".cargo/config.toml";

pub(crate) const EDITOR_SETTINGS: &str = ".vscode/settings.json";

/// The file that ripgrep, VS Code and Helix read before a search.
const IGNORE_FILE: &str = ".ignore";

/// The files in `scripts` that only the staff needs. Cargo's aliases have the same names.
pub(crate) const STAFF_SCRIPTS: [&str; 6] =
    ["bughunt", "handbook", "handout", "mr-on-spark", "mr_on_spark.py", "points.toml"];

/// The lints that forbid `println!` and similar macros in the kit.
const PRINTING_LINTS: [&str; 3] = ["dbg_macro", "print_stderr", "print_stdout"];

/// The packages in the `dev` profile that a workspace lacks, or builds only with `--release`.
const ABSENT_PACKAGES: [&str; 13] = [
    "csv",
    "labstd-conformance",
    "libyaml-rs",
    "plain-tests",
    "porcupine-cli",
    "procfs",
    "procfs-core",
    "pulldown-cmark",
    "quorum",
    "staff",
    "stores",
    "unicode-normalization",
    "yaml_serde",
];

/// The packages that run at each step of a simulation or linearizability check. They are built
/// without `debug-assertions`; the student's code keeps them.
const HOT_PACKAGES: &str = "labrpc labrt labstd labstd-crossbeam-channel labstd-lazy-static \
    labstd-log labstd-parking-lot labstd-rand porcupine";

/// Derives the `dev` profile's package overrides from the kit's. In a workspace, only the student's
/// packages are built incrementally.
fn package_overrides(kit_overrides: &TomlItem) -> Table {
    let mut packages = Table::new();
    let mut set = |package: &str, key: &str, to: Value| {
        let settings = packages.entry(package).or_insert(value(InlineTable::new()));
        settings["incremental"] = value(false);
        settings[key] = value(to);
        settings.as_inline_table_mut().into_iter().for_each(InlineTable::fmt);
    };
    for (package, settings) in manifest::entries(Some(kit_overrides)) {
        let is_lab = Lab::of(package).is_some();
        for (key, to) in manifest::entries(Some(settings)) {
            if let Some(to) =
                to.as_value().filter(|_| !is_lab && !ABSENT_PACKAGES.contains(&package))
            {
                set(package, key, to.clone());
            }
        }
    }
    HOT_PACKAGES.split(' ').for_each(|package| set(package, "debug-assertions", false.into()));
    // Only their own tests need line tables, and every student waits for these two.
    ["labrpc", "labrt"].into_iter().for_each(|package| set(package, "debug", false.into()));
    packages
}

/// Adapts the root manifest's profiles and lints to a student workspace.
pub(crate) fn adapt_root_manifest(workspace: &mut DocumentMut) {
    // A student's solution must not reach a registry by mistake.
    if let Some(package) =
        workspace["workspace"].as_table_mut().and_then(|top| top.get_mut("package"))
    {
        package["publish"] = value(false);
        if let Some(mut key) = package.as_table_mut().and_then(|keys| keys.key_mut("publish")) {
            key.leaf_decor_mut().clear();
        }
    }
    let profiles = &mut workspace["profile"];
    profiles["dev"]["package"] = package_overrides(&profiles["dev"]["package"]).into();
    manifest::remove_key(profiles, "quick");
    if let Some(lints) = workspace["workspace"].as_table_mut().and_then(|top| top.get_mut("lints"))
    {
        PRINTING_LINTS.iter().for_each(|lint| manifest::remove_key(&mut lints["clippy"], lint));
    }
}

/// Returns Cargo's configuration. It belongs to the student, who may add settings to it.
pub(crate) fn cargo_config(kit: &Path) -> Result<Item, String> {
    let mut configuration = manifest::read(&kit.join(CARGO_CONFIG))?;
    let aliases = &mut configuration["alias"];
    STAFF_SCRIPTS.iter().for_each(|tool| manifest::remove_key(aliases, tool));
    let contents = configuration.to_string().into_bytes();
    Ok(Item { path: CARGO_CONFIG.into(), contents, is_students: true, is_program: false })
}

/// Returns the file that keeps searches out of the kit. It belongs to the student too.
pub(crate) fn ignore_file() -> Item {
    let text = "# Searches skip the kit, except its guides and shared tests; `rg --no-ignore-dot` does not.\n\
                /kit/*\n!/kit/docs/\n!/kit/tester/\n/labrpc/\n/scripts/\n/Cargo.lock\n/.handout.json\n";
    Item { path: IGNORE_FILE.into(), contents: text.into(), is_students: true, is_program: false }
}

/// Returns the settings for VS Code. Editors write to this file, so only a new workspace gets it,
/// and its record does not list it.
pub(crate) fn editor_settings(kit: &Path) -> Result<Item, String> {
    let contents = checkout::read(&kit.join("course/starter/vscode-settings.json"))?;
    Ok(Item { path: EDITOR_SETTINGS.into(), contents, is_students: true, is_program: false })
}

/// Keeps `cargo test` from looking for unit tests in the binaries that the kit adds to a lab.
pub(crate) fn disable_bin_tests(items: &mut [Item]) -> Result<(), String> {
    let given = items.iter().filter(|item| !item.is_students).map(|item| item.path.clone());
    let given = Vec::from_iter(given);
    for item in items.iter_mut().filter(|it| it.is_students && it.path.ends_with("Cargo.toml")) {
        let mut lab = manifest::parse(&item.path, &String::from_utf8_lossy(&item.contents))?;
        let mut binaries = ArrayOfTables::new();
        for path in given.iter().filter(|it| it.starts_with(item.path.with_file_name("src/bin"))) {
            let name = path.file_stem().unwrap_or_default().to_string_lossy();
            binaries.push(Table::from_iter([("name", value(&*name)), ("test", value(false))]));
        }
        lab["bin"] = binaries.into();
        item.contents = lab.to_string().into_bytes();
    }
    Ok(())
}

/// Returns a `rustfmt.toml` that disables formatting for the crate with this root.
pub(crate) fn rustfmt_opt_out(main: &Path) -> Item {
    let text = "# These files belong to the course. `scripts/lab update` undoes your changes.\n\
                disable_all_formatting = true\n";
    let path = main.with_file_name("rustfmt.toml");
    Item { path, contents: text.into(), is_students: false, is_program: false }
}

pub(crate) fn add_log_dependency(lab: &mut DocumentMut) {
    try_insert(lab, "dependencies", "log", &manifest::inherited_dependency());
}

/// Adds the instructor's crates to each lab, and names them in the README.
pub(crate) fn add_allowed_crates(items: &mut [Item], crates: &Table) -> Result<(), String> {
    let names: Vec<String> = crates.iter().map(|(name, _)| format!("`{name}`")).collect();
    let more = format!(" Your instructor also allows {}.", names.join(", "));
    for item in items {
        let text = String::from_utf8_lossy(&item.contents);
        if item.path == Path::new(crate::files::originals::README) {
            let more = if crates.is_empty() { "" } else { &more };
            item.contents = text.replace("{{crates}}", more).into_bytes();
        } else if item.is_students && item.path.ends_with("Cargo.toml") {
            let mut lab = manifest::parse(&item.path, &text)?;
            for (name, source) in crates {
                // The instructor's entry may enable more features than the skeleton's.
                if !try_insert(&mut lab, "dependencies", name, source)
                    && LATER_ADDED_DEPS.contains(&name)
                {
                    lab["dependencies"][name] = source.clone();
                }
            }
            item.contents = lab.to_string().into_bytes();
        }
    }
    Ok(())
}

/// Removes `tempfile` from the labs whose tests do not use it, because it takes long to build.
pub(crate) fn remove_tempfile(items: &mut [Item]) {
    let text = |item: &Item| String::from_utf8_lossy(&item.contents).into_owned();
    let users = items.iter().filter(|item| text(item).contains("tempfile::"));
    let users: Vec<_> = users.map(|item| item.path.clone()).collect();
    for item in items.iter_mut().filter(|item| item.is_students) {
        let lab = item.path.parent().filter(|_| item.path.ends_with("Cargo.toml"));
        if lab.is_some_and(|lab| users.iter().all(|user| !user.starts_with(lab))) {
            item.contents = text(item).replace("tempfile.workspace = true\n", "").into_bytes();
        }
    }
}

const RAFT_MANIFEST: &str = "raft/Cargo.toml";

/// Returns whether Raft's tests depend on porcupine or the tester's `services` feature.
fn has_service_test_deps(folder: &Path) -> bool {
    let Ok(raft) = manifest::read(&folder.join(RAFT_MANIFEST)) else { return false };
    manifest::dependencies(&raft).any(|(name, source)| {
        let has_default = source.get("default-features").and_then(TomlItem::as_bool) != Some(false);
        name == "porcupine" || name == "tester" && has_default
    })
}

/// Removes porcupine and the `services` feature from Raft's tests, to speed up the first build.
/// They stay if an instructor has added them in the kit.
pub(crate) fn remove_service_test_deps(kit: &Path, items: &mut [Item]) -> Result<(), String> {
    let Some(item) = items.iter_mut().find(|item| item.path == Path::new(RAFT_MANIFEST)) else {
        return Ok(());
    };
    if has_service_test_deps(kit) {
        return Ok(());
    }
    let mut raft = manifest::parse(&item.path, &String::from_utf8_lossy(&item.contents))?;
    let mut tester = InlineTable::from_iter([("path", "../kit/tester")]);
    tester.insert("default-features", false.into());
    tester.decor_mut().set_suffix(" # true adds tester::kv and more");
    raft["dev-dependencies"]["tester"] = value(tester);
    manifest::remove_key(&mut raft["dev-dependencies"], "porcupine");
    item.contents = raft.to_string().into_bytes();
    Ok(())
}

/// The crates that some skeletons have now, but did not have in every release.
const LATER_ADDED_DEPS: [&str; 3] = ["log", "serde_json", "tempfile"];

/// Adds missing aliases, [`LATER_ADDED_DEPS`], facades, instructor's crates and test dependencies
/// to a student's file, without changing existing lines.
///
/// Returns `None` if nothing is missing, or the student's file is invalid TOML (Cargo reports it).
pub(crate) fn with_missing_lines(own: &[u8], new: &[u8]) -> Option<String> {
    let new: DocumentMut = String::from_utf8_lossy(new).parse().ok()?;
    manifest::edit(own, |file| add_missing_lines(file, &new))
}

/// Returns whether a line was missing.
fn add_missing_lines(file: &mut DocumentMut, new: &DocumentMut) -> bool {
    let mut was_missing = false;
    for table in ["alias", "dependencies", "dev-dependencies"] {
        for (key, setting) in new.get(table).and_then(TomlItem::as_table).into_iter().flatten() {
            let is_wanted = if facades::is_facade(key) {
                // Cargo rejects a name with two sources, even if one is only for the tests.
                !manifest::dependencies(file).any(|(own, _)| manifest::is_same_name(own, key))
            } else {
                // Only the instructor's crates are not inherited from the workspace.
                table != "dependencies"
                    || LATER_ADDED_DEPS.contains(&key)
                    || setting.get("workspace").is_none()
            };
            if is_wanted {
                was_missing |= try_insert(file, table, key, setting);
            }
        }
    }
    was_missing
}

/// Adds a key to a table, unless the table has it. Returns whether it was missing.
fn try_insert(file: &mut DocumentMut, table: &str, key: &str, setting: &TomlItem) -> bool {
    let table = file.entry(table).or_insert_with(toml_edit::table).as_table_like_mut();
    table
        .filter(|table| !table.contains_key(key))
        .map(|table| table.insert(key, setting.clone()))
        .is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instructor_dependency_overrides_the_skeletons() {
        let line = "serde_json = { version = '1', features = ['preserve_order'] }";
        let mut items = [Item {
            path: "mapreduce/Cargo.toml".into(),
            contents: "[dependencies]\nserde_json.workspace = true\n".into(),
            is_students: true,
            is_program: false,
        }];
        add_allowed_crates(&mut items, &line.parse::<DocumentMut>().unwrap()).unwrap();
        let lab: DocumentMut = String::from_utf8_lossy(&items[0].contents).parse().unwrap();
        assert_eq!(
            lab["dependencies"]["serde_json"]["features"][0].as_str(),
            Some("preserve_order")
        );
    }
}
