//! Configures the lints of a workspace, so that students see warnings only about their own labs.

use std::path::Path;
use std::process::Command;

use toml_edit::{DocumentMut, Table};

use crate::files::item::Item;
use crate::files::{checkout, git, manifest};

/// The lints of Cargo that would advise removing a dependency that a student may need later.
const UNUSED_DEPENDENCY_LINTS: [&str; 2] = ["unused_dependencies", "unused_workspace_dependencies"];

/// Silences rustc in the kit's packages, where a newer compiler would warn about code that students
/// must not edit.
pub(crate) fn silence_kit_warnings(items: &mut [Item]) -> Result<(), String> {
    edit_kit_manifests(items, |manifest| {
        if manifest.contains_key("package") {
            manifest["lints"] = Table::from_iter([("rust", allow_table(&["warnings"]))]).into();
        }
    })
}

/// Allows unused dependencies, if the installed Cargo has those lints.
pub(crate) fn allow_unused_dependencies(items: &mut [Item]) -> Result<(), String> {
    // The workspace works without the table, so a missing Cargo is not an error here.
    if !git::with_temp_folder(cargo_accepts_lints).unwrap_or(false) {
        return Ok(());
    }
    edit_kit_manifests(items, |manifest| {
        let lints = allow_table(&UNUSED_DEPENDENCY_LINTS).into();
        if manifest.contains_key("package") {
            manifest["lints"]["cargo"] = lints;
        } else {
            manifest["workspace"]["lints"]["cargo"] = lints;
        }
    })
}

fn edit_kit_manifests(items: &mut [Item], edit: impl Fn(&mut DocumentMut)) -> Result<(), String> {
    for item in items.iter_mut().filter(|it| !it.is_students && it.path.ends_with("Cargo.toml")) {
        let mut manifest = manifest::parse(&item.path, &String::from_utf8_lossy(&item.contents))?;
        edit(&mut manifest);
        item.contents = manifest.to_string().into_bytes();
    }
    Ok(())
}

fn allow_table(lints: &[&str]) -> Table {
    lints.iter().map(|&lint| (lint, "allow")).collect()
}

/// Returns whether Cargo accepts the table `lints.cargo`. Older versions warn about it in every
/// command. The version number does not decide this, because a nightly Cargo can opt in.
fn cargo_accepts_lints(scratch: &Path) -> Result<bool, String> {
    let manifest = scratch.join("Cargo.toml");
    checkout::write(&manifest, b"[workspace.lints.cargo]\n", false)?;
    let output = Command::new("cargo")
        .args(["fetch", "--offline", "--config=term.quiet=false", "--manifest-path"])
        .arg(manifest)
        .output()
        .map_err(|error| format!("cannot run cargo: {error}"))?;
    Ok(output.status.success() && !String::from_utf8_lossy(&output.stderr).contains("lints.cargo"))
}
