//! `--refresh`: rebases the patches after the code has changed.
//!
//! A patch stays as it is if each of its hunks matches in one place. Otherwise Git merges
//! the patch with the new code. For the merge, Git finds the old files through the
//! `index` lines of the patch. If a neighbouring line has changed, the merge has
//! conflicts. In this case bughunt searches the new code for the lines that the patch
//! removes, and applies the patch there without its context. The result becomes the new
//! patch, with as little context as makes each place unique.
//!
//! A search for lines counts only if they are unique in the old file too. Otherwise the
//! right place may have changed, and only a similar one is left.

use std::fs;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Error, Result, bail};
use handout::git;
use toolbox::files::error_context;
use toolbox::runner::stop::StopFlag;
use toolbox::stdout;

use super::hunks::{self, FileDiff, Hunk};
use super::temp_copy::TempCopy;
use super::{EXIT_UNEXPECTED, unless_interrupted};
use crate::catalogue::Patch;

/// Commits the copied files, overriding the user's Git settings.
const COMMIT_ARGS: &str = "-c user.name=bughunt -c user.email=bughunt -c commit.gpgSign=false \
                      commit --quiet --no-verify --message copy";

/// Prints the new patch, overriding the user's Git settings.
const DIFF_ARGS: &str = "diff --no-color --no-ext-diff --src-prefix=a/ --dst-prefix=b/ HEAD";

/// Rebases the patches and prints the results. The exit status is 1 if the user must
/// rebase a patch by hand.
pub(crate) fn run(
    root: &Path,
    folder: Option<&Path>,
    patches: &[Patch],
    stop: &StopFlag,
) -> Result<ExitCode> {
    let copy = TempCopy::copy(root, folder)?;
    let repository = copy.root();
    init_repository(root, &repository)?;
    let rebased: Vec<_> = patches.iter().map(|patch| (patch, rebase(&repository, patch))).collect();
    let (mut rewritten, mut conflicts) = (0, 0);
    for (patch, text) in unless_interrupted(stop, Ok(rebased))? {
        match text {
            Ok(text) if text == patch.text => {}
            Ok(text) => {
                let written = fs::write(&patch.path, text);
                written.with_context(|| error_context("write", &patch.path))?;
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
    Ok(if conflicts > 0 { ExitCode::from(EXIT_UNEXPECTED) } else { ExitCode::SUCCESS })
}

/// Makes a new repository of the copied files. A merge also needs older versions of these
/// files, so the new repository can read them from the clone's repository.
fn init_repository(root: &Path, repository: &Path) -> Result<()> {
    let objects = "rev-parse --path-format=absolute --git-path objects";
    let objects = run_git(root, objects.split(' '))?;
    run_git(repository, ["init", "--quiet"])?;
    let alternates = repository.join(".git/objects/info/alternates");
    fs::write(&alternates, objects).with_context(|| error_context("write", &alternates))?;
    run_git(repository, ["add", "--all"])?;
    run_git(repository, COMMIT_ARGS.split(' ')).map(|_| ())
}

struct PatchedFile<'a> {
    diff: FileDiff<'a>,
    /// The code that the patch was made for, if Git has it.
    old: Option<String>,
    new: String,
}

impl PatchedFile<'_> {
    /// Returns whether each hunk passes a check in the new code, and in the old code if it is known.
    fn all_hunks_satisfy(&self, check: impl Fn(&Hunk<'_>, &str) -> bool) -> bool {
        let mut versions = self.old.iter().chain([&self.new]);
        versions.all(|code| self.diff.hunks.iter().all(|hunk| check(hunk, code)))
    }

    /// Returns whether each hunk has an unambiguous position in the old code. Otherwise `--3way`
    /// would guess, or silently search the new code.
    fn can_merge(&self) -> bool {
        self.diff.hunks.iter().all(|hunk| {
            let match_starts = hunk.match_starts(self.old.as_deref().unwrap_or_default());
            match_starts.len() == 1 || match_starts.contains(&hunk.start_line)
        })
    }
}

/// Returns the text of a patch that applies to the files of the repository.
fn rebase(repository: &Path, patch: &Patch) -> Result<String> {
    let mut files = Vec::new();
    for diff in hunks::parse(&patch.text) {
        let old =
            diff.base_hash.and_then(|hash| run_git(repository, ["cat-file", "blob", hash]).ok());
        let old = old.map(String::from_utf8).transpose()?;
        // Git reports a missing file.
        let new = fs::read_to_string(repository.join(diff.path)).unwrap_or_default();
        files.push(PatchedFile { diff, old, new });
    }
    let is_unique = |file: &PatchedFile<'_>| {
        file.all_hunks_satisfy(|hunk, code| hunk.match_starts(code).len() <= 1)
    };
    if files.iter().all(is_unique) && git::apply(repository, &["--check"], &patch.text).is_ok() {
        return Ok(patch.text.clone());
    }
    if patch.is_extension {
        bail!("it extends another patch; refresh that one first, and then check again");
    }
    let diff = apply(repository, patch, &files).and_then(|()| diff(repository, &files));
    reset(repository)?;
    Ok(format!("{}\n\n{}", patch.header(), diff?))
}

/// Applies a patch whose context has changed, or matches in several places.
fn apply(repository: &Path, patch: &Patch, files: &[PatchedFile<'_>]) -> Result<()> {
    let mut error = "the position of a hunk is ambiguous".to_owned();
    if files.iter().all(PatchedFile::can_merge) {
        match git::apply(repository, &["--3way"], &patch.text) {
            Ok(()) => return Ok(()),
            Err(conflict) => error = conflict,
        }
        reset(repository)?;
    }
    // Git reduces the context only for the hunks that do not match with it.
    let is_certain = |file: &PatchedFile<'_>| {
        file.all_hunks_satisfy(|hunk, code| match hunk.match_starts(&file.new).len() {
            0 => hunk.match_starts_without_context(code).len() == 1,
            _ => hunk.match_starts(code).len() == 1,
        })
    };
    if !files.iter().all(is_certain) {
        bail!(error);
    }
    git::apply(repository, &["--index", "-C0"], &patch.text).map_err(Error::msg)
}

/// Returns the changes in the repository, each file with the least context that is unique.
fn diff(repository: &Path, files: &[PatchedFile<'_>]) -> Result<String> {
    let mut all = String::new();
    for file in files {
        // This terminates, because a hunk that contains the whole file matches only once.
        for lines in 1.. {
            let context = format!("-U{lines}");
            let arguments = DIFF_ARGS.split(' ').chain([&*context, "--", file.diff.path]);
            let diff = String::from_utf8(run_git(repository, arguments)?)?;
            let mut hunks = hunks::parse(&diff).into_iter().flat_map(|file| file.hunks);
            if hunks.all(|hunk| hunk.match_starts(&file.new).len() <= 1) {
                all += &diff;
                break;
            }
        }
    }
    if all.is_empty() {
        bail!("the code already has this bug");
    }
    Ok(all)
}

fn reset(repository: &Path) -> Result<()> {
    run_git(repository, ["reset", "--quiet", "--hard"]).map(|_| ())
}

/// Runs Git without any input, and returns its output.
fn run_git<'a>(folder: &Path, arguments: impl IntoIterator<Item = &'a str>) -> Result<Vec<u8>> {
    git::run(folder, arguments, "").map_err(Error::msg)
}
