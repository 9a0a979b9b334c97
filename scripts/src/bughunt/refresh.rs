//! `--refresh`: rebases the patches after the code has changed.
//!
//! If the lines of a patch have only moved, the patch still applies. Otherwise Git merges
//! the patch with the new code. For the merge, Git finds the old files through the
//! `index` lines of the patch. If a neighbouring line has changed, the merge has
//! conflicts. In this case bughunt searches the new code for the lines that the patch
//! removes, and applies the patch there without its context. The result becomes the new
//! patch, again with one line of context.

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Error, Result, bail};

use super::tree::Tree;
use super::{ESCAPED, unless_interrupted};
use crate::catalogue::Patch;
use crate::files::cannot;
use crate::runner::stop::Stop;
use crate::stdout;
use handout::git;

/// Commits the copied files. The options replace settings that the user may have made in
/// Git.
const COMMIT: &str = "-c user.name=bughunt -c user.email=bughunt -c commit.gpgSign=false \
                      commit --quiet --no-verify --message copy";

/// Prints the new patch. The options replace settings that the user may have made in Git.
const DIFF: &str = "diff -U1 --no-color --no-ext-diff --src-prefix=a/ --dst-prefix=b/ HEAD";

/// Rebases the patches and prints the results. The exit status is 1 if the user must
/// rebase a patch by hand.
pub(crate) fn run(
    root: &Path,
    folder: Option<&Path>,
    patches: &[Patch],
    stop: &Stop,
) -> Result<ExitCode> {
    let copy = Tree::copy(root, folder)?;
    let repository = copy.root();
    commit(root, &repository)?;
    let rebased: Vec<_> =
        patches.iter().map(|patch| (patch, rebased(&repository, patch))).collect();
    let (mut rewritten, mut conflicts) = (0, 0);
    for (patch, text) in unless_interrupted(stop, Ok(rebased))? {
        match text {
            Ok(text) if text == patch.text => {}
            Ok(text) => {
                let written = std::fs::write(&patch.path, text);
                written.with_context(|| cannot("write", &patch.path))?;
                rewritten += 1;
            }
            Err(error) => {
                stdout::print(format!("{} must be rebased by hand: {error:#}\n", patch.name))?;
                conflicts += 1;
            }
        }
    }
    let unchanged = patches.len() - rewritten - conflicts;
    let counts = format!("{unchanged} unchanged, {rewritten} rewritten, {conflicts} in conflict\n");
    stdout::print(counts)?;
    Ok(if conflicts > 0 { ExitCode::from(ESCAPED) } else { ExitCode::SUCCESS })
}

/// Makes a new repository of the copied files. A merge also needs older versions of these
/// files, so the new repository can read them from the clone's repository.
fn commit(root: &Path, repository: &Path) -> Result<()> {
    let objects = "rev-parse --path-format=absolute --git-path objects";
    let objects = run_git(root, objects.split(' '))?;
    run_git(repository, ["init", "--quiet"])?;
    let alternates = repository.join(".git/objects/info/alternates");
    std::fs::write(&alternates, objects).with_context(|| cannot("write", &alternates))?;
    run_git(repository, ["add", "--all"])?;
    run_git(repository, COMMIT.split(' ')).map(|_| ())
}

/// Returns the text of a patch that applies to the files of the repository.
fn rebased(repository: &Path, patch: &Patch) -> Result<String> {
    let applied = git::apply(repository, &["--index"], &patch.text)
        .or_else(|_| git::apply(repository, &["--3way"], &patch.text))
        .or_else(|conflict| without_context(repository, patch).map_err(|_| conflict));
    let diff = applied.and_then(|()| git::run(repository, DIFF.split(' '), ""));
    run_git(repository, ["reset", "--quiet", "--hard"])?;
    let diff = diff.map_err(Error::msg)?;
    if diff.is_empty() {
        bail!("the code already has this bug");
    }
    let diff = String::from_utf8(diff)?;
    Ok(format!("{}\n\n{diff}", patch.header()))
}

/// Applies a patch without its context, where the code has the lines that the patch
/// removes. If a part of the patch only adds lines, there is nothing to search for, so
/// this returns an error.
fn without_context(repository: &Path, patch: &Patch) -> Result<()> {
    run_git(repository, ["reset", "--quiet", "--hard"])?;
    let removes = |part: &str| part.lines().skip(1).any(|line| line.starts_with('-'));
    if !patch.text.split("\n@@ ").skip(1).all(removes) {
        bail!("the patch only adds lines");
    }
    git::apply(repository, &["--index", "-C0"], &patch.text).map_err(Error::msg)
}

/// Runs Git without any input, and returns its output.
fn run_git<'a>(folder: &Path, arguments: impl IntoIterator<Item = &'a str>) -> Result<Vec<u8>> {
    git::run(folder, arguments, "").map_err(Error::msg)
}
