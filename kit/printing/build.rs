//! Keeps workspaces that share a target folder from running each other's code.
//!
//! Cargo gives the package `raft` of two workspaces the same files in the target folder, and
//! rebuilds it only if a source is newer than these files. So a workspace could get the tests
//! or the library that the other one has built. This script runs again if the workspace
//! changes. All labs and tools depend on this package, so Cargo then rebuilds them too.

use std::io::{self, Write};
use std::path::Path;
use std::{env, fs};

fn main() -> io::Result<()> {
    let variable = |name| env::var(name).map_err(io::Error::other);
    let (package, output) = (variable("CARGO_MANIFEST_DIR")?, variable("OUT_DIR")?);
    let mut cargo = io::stdout();
    // The path must be absolute: in a different workspace it then counts as a changed input.
    writeln!(cargo, "cargo::rerun-if-changed={package}/build.rs")?;

    // The record names the target folder too, because a copy of that folder is not shared.
    let record = Path::new(&output).join("last-build");
    let last = fs::read_to_string(&record).unwrap_or_default();
    let package = fs::canonicalize(package)?;
    if let Some(other) = last.strip_prefix(&format!("{output}\n")).map(Path::new)
        && other != package
        && other.exists()
    {
        writeln!(
            cargo,
            "cargo::warning=this workspace shares its target folder with {}, so Cargo builds all \
             labs again whenever you switch; give each workspace its own CARGO_TARGET_DIR",
            workspace_root(other).display()
        )?;
    }
    fs::write(record, format!("{output}\n{}", package.display()))
}

fn workspace_root(package: &Path) -> &Path {
    package.ancestors().find(|folder| folder.join("Cargo.lock").exists()).unwrap_or(package)
}
