//! Finds a lab's scenarios by their names, such as `figure-8` or `mine/late-vote`.

use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use printing::escaped_name;
use record::scenario::{EXTENSION, FOLDER, OWN_FOLDER};
use toolbox::root;

use super::player::find_lab;

/// Returns the name and the path of each scenario of the lab in this folder.
pub(super) fn scenarios(lab_folder: &Path) -> Vec<(String, PathBuf)> {
    let mut all = Vec::new();
    for (folder, prefix) in [(FOLDER, ""), (OWN_FOLDER, "mine/")] {
        let first = all.len();
        for entry in std::fs::read_dir(lab_folder.join(folder)).into_iter().flatten().flatten() {
            let path = entry.path();
            let stem = path.file_stem().unwrap_or_default().to_string_lossy();
            let has_extension =
                path.extension().is_some_and(|it| it.eq_ignore_ascii_case(EXTENSION));
            if has_extension && path.is_file() && !stem.starts_with('.') {
                all.push((format!("{prefix}{stem}"), path));
            }
        }
        all[first..].sort();
    }
    all
}

/// Finds a file in the current folder, or from the top of the workspace as reports name it, or
/// among the lab's scenarios.
pub(super) fn locate(lab: &str, file: &Path) -> Result<PathBuf> {
    if file.symlink_metadata().is_ok() {
        return Ok(file.to_owned());
    }
    let Ok(root) = root::find() else { return Ok(file.to_owned()) };
    if root.folder.join(file).exists() {
        return Ok(root.folder.join(file));
    }
    let (_, labs, _) = find_lab(lab)?;
    let all = scenarios(&labs[0].folder);
    let wanted = file.to_string_lossy();
    let wanted = wanted.trim_suffix(&format!(".{EXTENSION}"));
    for (name, path) in &all {
        if name == wanted || name.strip_prefix("mine/") == Some(wanted) {
            let here = std::env::current_dir().unwrap_or_default();
            return Ok(path.trim_prefix(here).to_owned());
        }
    }
    // Reading reports a missing path.
    if all.is_empty() || file.components().count() > 1 {
        return Ok(file.to_owned());
    }
    let names = Vec::from_iter(all.iter().map(|(name, _)| printing::escaped(name))).join(", ");
    bail!("cannot read {}: there is no such file. {lab} has {names}", escaped_name(file))
}
