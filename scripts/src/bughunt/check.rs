//! `--check`: checks that every patch applies, and that some of them compile.

use std::path::Path;

use anyhow::{Context, Error, Result, anyhow};

use super::options::Options;
use super::tree::Tree;
use super::unless_interrupted;
use crate::catalogue::{self, Bug};
use crate::runner::stop::Stop;
use crate::runner::workspace::Workspace;
use crate::stdout;
use crate::wording::counted;
use handout::git;

/// Checks that each patch applies to the working tree, without changing a file.
pub(crate) fn applies(root: &Path, bugs: &[Bug]) -> Result<()> {
    bugs.iter().try_for_each(|bug| {
        git::apply(root, &["--check"], &bug.text).map_err(|error| {
            anyhow!("{} does not apply ({error}); rebase it with bughunt --refresh", bug.name)
        })
    })
}

/// Checks that some bugs compile, and prints their names. `--compile` sets the number of
/// these bugs. The id of the current commit selects them, so different commits check
/// different bugs.
pub(crate) fn compile(
    root: &Path,
    options: &Options,
    mut bugs: Vec<Bug>,
    stop: &Stop,
) -> Result<()> {
    let count = bugs.len() as u64;
    let commit = git::run(root, ["rev-parse", "HEAD"], "").map_err(Error::msg)?;
    catalogue::shuffle(&mut bugs, &String::from_utf8_lossy(&commit));
    bugs.truncate(options.compile.unwrap_or(0));
    if !bugs.is_empty() {
        let copy = Tree::copy(root, options.folder.as_deref())?;
        copy.seed(&Workspace::at(root))?;
        // Sort the bugs by package: Cargo builds less if the next bug is in the same
        // package.
        bugs.sort_by(|one, other| one.name.cmp(&other.name));
        for bug in &bugs {
            copy.plant(bug)?;
            let checked = copy.workspace().check(&bug.package);
            let checked = checked.with_context(|| format!("{} does not compile", bug.name));
            unless_interrupted(stop, checked)?;
            copy.remove(bug)?;
        }
    }
    let names: Vec<&str> = bugs.iter().map(|bug| &*bug.name).collect();
    let compiled =
        if names.is_empty() { String::new() } else { format!("; compiled {}", names.join(", ")) };
    stdout::print(format!("{}: every patch applies{compiled}\n", counted(count, "bug")))
}
