//! Strips the framework's unit tests and the repository-only tools from a student workspace.

use std::path::{Path, PathBuf};

use toml_edit::{Array, DocumentMut, value};

use crate::files::manifest;

const SCRIPTS_SRC: &str = "scripts/src";

/// The modules and binaries of `scripts` that need the whole kit.
const KIT_ONLY_MODULES: [&str; 8] = [
    "bin/bughunt",
    "bin/handbook",
    "bin/lab-full",
    "bughunt",
    "catalogue",
    "copies",
    "handbook",
    "lab/grader",
];

/// The crates that only those modules use.
const KIT_ONLY_CRATES: [&str; 5] = ["csv", "pulldown-cmark", "quick-xml", "sha2", "yaml_serde"];

/// The `cfg` condition of the grader's code in other modules.
const GRADER_CFG: &str = "feature = \"grade\"";

/// Marks an item that an editor must not offer to a student, although contributors need it.
const HIDDEN_IN_WORKSPACE_ATTR: &str = "#[cfg_attr(false, doc(hidden))]\n";

/// Hides an item from editors and from the compiler's suggestions, but not from `cargo doc`.
const HIDDEN_ATTR: &str = "#[cfg_attr(not(doc), doc(hidden))]\n";

/// Returns whether a file or module of the kit's packages is left out.
pub(crate) fn is_omitted(path: &Path) -> bool {
    let module = path.with_extension("");
    module.iter().any(|name| name == "tests")
        || KIT_ONLY_MODULES.iter().any(|tool| module.starts_with(Path::new(SCRIPTS_SRC).join(tool)))
}

/// Strips a source file's unit tests and its declarations of omitted modules, whose missing files
/// would make `cargo fmt` fail. Hides the items that have [`HIDDEN_IN_WORKSPACE_ATTR`].
pub(crate) fn strip_source(path: &Path, text: &str) -> String {
    let mut kept = String::new();
    // The attributes and the documentation of the next item.
    let mut above = String::new();
    let mut follows_removal = false;
    for line in text.split_inclusive('\n') {
        if line.starts_with("#[") || line.starts_with("///") {
            above += if line == HIDDEN_IN_WORKSPACE_ATTR { HIDDEN_ATTR } else { line };
            continue;
        }
        let item = if line.starts_with("pub") { line.rsplit_once(" mod ") } else { None };
        let module = item.map(|(_, rest)| rest).or(line.strip_prefix("mod "));
        if module == Some("tests {\n") {
            // Clippy allows no item after this module.
            break;
        }
        let name = module.and_then(|rest| rest.strip_suffix(";\n"));
        let is_gone = name.is_some_and(|name| is_omitted(&submodule_path(path, name)));
        let is_second_blank = follows_removal && line == "\n" && kept.ends_with("\n\n");
        if !is_gone && !is_second_blank {
            kept += &above;
            kept += line;
        }
        above.clear();
        follows_removal = is_gone;
    }
    if path.starts_with(SCRIPTS_SRC) {
        kept = kept.replace(GRADER_CFG, "false");
    }
    format!("{}\n", kept.trim_end())
}

/// Returns the path of a module that a file declares, without an extension.
fn submodule_path(file: &Path, name: &str) -> PathBuf {
    if file.ends_with("lib.rs") {
        file.with_file_name(name)
    } else {
        file.with_extension("").join(name)
    }
}

/// Removes the omitted binaries and crates from the manifest of `scripts`. All features stay,
/// because a student's aliases name them.
pub(crate) fn strip_scripts_manifest(tools: &mut DocumentMut) {
    let folder = Path::new(SCRIPTS_SRC).join("bin");
    if let Some(binaries) = tools["bin"].as_array_of_tables_mut() {
        binaries.retain(|it| !is_omitted(&folder.join(it["name"].as_str().unwrap_or_default())));
    }
    for name in KIT_ONLY_CRATES {
        manifest::remove_key(&mut tools["dependencies"], name);
    }
    for (_, feature) in tools["features"].as_table_mut().into_iter().flat_map(|it| it.iter_mut()) {
        let mut kept = Array::new();
        for enabled in feature.as_array().into_iter().flatten().filter_map(|it| it.as_str()) {
            if !enabled.strip_prefix("dep:").is_some_and(|name| KIT_ONLY_CRATES.contains(&name)) {
                kept.push(enabled);
            }
        }
        *feature = value(kept);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_tests_and_the_modules_of_the_kit_are_removed() {
        for (path, text, expected) in [
            (
                "kit/a/src/b.rs",
                "fn f() {}\n\n/// B.\n#[cfg(test)]\nmod tests {\n}\n",
                "fn f() {}\n",
            ),
            (
                "kit/a/src/b.rs",
                "mod c;\n#[cfg(test)]\npub(in crate::b) mod tests {\n}\n",
                "mod c;\n",
            ),
            (
                "kit/a/src/b.rs",
                "mod c;\n\n#[cfg(test)]\nmod tests;\n\nmod d;\n",
                "mod c;\n\nmod d;\n",
            ),
            ("kit/a/src/lib.rs", "#[a]\npub mod handbook;\n", "#[a]\npub mod handbook;\n"),
            ("scripts/src/lib.rs", "#[a]\npub mod handbook;\nmod grader;\n", "mod grader;\n"),
            ("scripts/src/lab.rs", "mod grader;\nmod handbook;\n", "mod handbook;\n"),
            (
                "scripts/src/a.rs",
                "#[cfg(feature = \"grade\")]\nuse b;\n",
                "#[cfg(false)]\nuse b;\n",
            ),
        ] {
            assert_eq!(strip_source(Path::new(path), text), expected, "{path}: {text}");
        }
    }
}
