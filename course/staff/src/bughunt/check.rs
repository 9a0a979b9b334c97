//! `bughunt --check` checks that every patch applies unambiguously, and that a sample compiles.

use std::path::Path;

use anyhow::{Context, Error, Result, anyhow, bail};
use handout::git;
use toolbox::plural::pluralize;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::Workspace;
use toolbox::stdout;

use super::hunks;
use super::options::Options;
use super::temp_copy::TempCopy;
use super::unless_interrupted;
use crate::catalogue::{self, Patch};

/// Checks that each patch applies to the working tree, without changing a file.
pub(crate) fn ensure_patches_apply(root: &Path, patches: &[Patch]) -> Result<()> {
    patches.iter().try_for_each(|patch| {
        git::apply(root, &["--check"], &patch.text).map_err(|error| {
            anyhow!("{} does not apply ({error}); rebase it with bughunt --refresh", patch.name)
        })
    })
}

/// Checks that each hunk matches only once, so that it cannot be misapplied after the code moves.
pub(crate) fn ensure_hunks_unambiguous(root: &Path, patches: &[Patch]) -> Result<()> {
    for patch in patches {
        if let Some((path, line)) = hunks::find_ambiguous(root, &patch.text)? {
            bail!(
                "{}: the hunk for {path}:{line} matches in several places; \
                 give it more context with bughunt --refresh",
                patch.name
            );
        }
    }
    Ok(())
}

/// Compiles `--compile N` bugs, and prints their names. The sample varies with the commit.
pub(crate) fn compile_sample(
    root: &Path,
    options: &Options,
    patches: &[Patch],
    stop: &StopFlag,
) -> Result<()> {
    let mut bugs = catalogue::bugs(patches);
    let mut count = pluralize(bugs.len() as u64, "bug");
    if patches.len() > bugs.len() {
        count += &format!(" and {} more", patches.len() - bugs.len());
    }
    let commit = git::run(root, ["rev-parse", "HEAD"], "").map_err(Error::msg)?;
    catalogue::shuffle(&mut bugs, &String::from_utf8_lossy(&commit));
    bugs.truncate(options.compile.unwrap_or(0));
    if !bugs.is_empty() {
        let copy = TempCopy::copy(root, options.folder.as_deref())?;
        copy.reuse_build(&Workspace::at(root))?;
        // Sort by package: Cargo builds less if the next bug is in the same package.
        bugs.sort_by(|one, other| one.name.cmp(&other.name));
        for bug in &bugs {
            let applied = copy.apply(&bug.text)?;
            let checked = copy.workspace().check(&bug.package);
            let checked = checked.with_context(|| format!("{} does not compile", bug.name));
            unless_interrupted(stop, checked)?;
            applied.revert()?;
        }
    }
    let names: Vec<&str> = bugs.iter().map(|bug| &*bug.name).collect();
    let compiled =
        if names.is_empty() { String::new() } else { format!("; compiled {}", names.join(", ")) };
    stdout::print(format!("{count}: every patch applies{compiled}\n"))
}
