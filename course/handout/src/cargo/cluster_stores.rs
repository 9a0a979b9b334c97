//! Trims the `stores` package (the server binaries for `lab cluster`) to a workspace's labs.

use std::path::Path;

use catalog::course::Lab;
use toml_edit::value;

use crate::files::manifest;
use crate::lab_selection::Handout;

/// The folder of the package in a workspace.
pub(crate) const PACKAGE_DIR: &str = "kit/stores";

/// Returns whether a workspace has the package.
pub(crate) fn is_included(handout: &Handout) -> bool {
    handout.labs.iter().any(|lab| lab.has_store)
}

/// Returns whether a workspace has the file with this path in the package.
pub(crate) fn has_file(handout: &Handout, path: &[&str]) -> bool {
    match path {
        ["Cargo.toml"] => is_included(handout),
        ["src", name] => name.strip_suffix(".rs").is_some_and(|lab| handout.has_lab(lab)),
        _ => false,
    }
}

/// Returns the text that a file of the package has in a workspace.
pub(crate) fn adapt(handout: &Handout, path: &Path, mut text: String) -> Result<String, String> {
    if path.ends_with("Cargo.toml") {
        let mut kit = manifest::parse(path, &text)?;
        kit.retain(|table, _| !["dev-dependencies", "test", "bench"].contains(&table));
        let stays = |name: &str| Lab::of(name).is_none() || handout.has_lab(name);
        for table in ["features", "dependencies"] {
            kit[table].as_table_mut().into_iter().for_each(|it| it.retain(|name, _| stays(name)));
        }
        if let Some(binaries) = kit["bin"].as_array_of_tables_mut() {
            binaries.retain(|it| it["required-features"][0].as_str().is_some_and(stays));
        }
        for lab in &handout.labs {
            let source = kit["dependencies"].as_table_mut().and_then(|it| it.get_mut(lab.package));
            if let Some(source) = source {
                *source = manifest::inherited_dependency();
                source["optional"] = value(true);
            }
        }
        text = kit.to_string();
    }
    // A binary also uses the labs that its lab builds on.
    let stores = handout.labs.iter().filter(|lab| lab.has_store);
    let below = stores.flat_map(|lab| lab.builds_on).filter_map(|package| Lab::of(package));
    Ok(below.fold(text, |text, lab| handout.edition.with_words(lab, &text)))
}
