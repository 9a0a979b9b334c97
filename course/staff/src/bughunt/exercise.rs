//! `bughunt --play` creates a debugging exercise: a copy of the workspace with one hidden bug.
//! `--reveal` shows the answer.

use std::fs::{self, File, FileTimes};
use std::hash::{BuildHasher, Hasher, RandomState};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, Error, Result, anyhow, bail};
use handout::git;
use toolbox::files::error_context;
use toolbox::stdout;

use crate::catalogue::{self, Bug, BugKind};
use crate::copies;

/// Holds the patch in hexadecimal, so that nobody reads the answer by accident.
const ANSWER_FILE: &str = ".answer";

/// Creates the copy. `values` are the arguments of `--play`: a number, a folder, or both.
pub(crate) fn play(root: &Path, mut bugs: Vec<Bug>, values: &[String]) -> Result<()> {
    if bugs.is_empty() {
        bail!("these patches are not bugs");
    }
    // Leave out bugs that only cost time, because no test fails for them.
    bugs.retain(|bug| bug.kind != BugKind::Cost);
    if bugs.is_empty() {
        bail!("these bugs only cost time, so you could not find them");
    }
    // Bugs that follow each other in the catalogue are similar. Shuffle the bugs, so
    // that a player who knows bug 1 cannot guess bug 2.
    catalogue::shuffle(&mut bugs, "play");
    let (number, folder) = match values {
        [] => (None, None),
        [value] => match value.parse::<usize>() {
            Ok(number) => (Some(number), None),
            Err(_) => (None, Some(value)),
        },
        [number, folder, ..] => {
            let parsed = number.parse::<usize>();
            (
                Some(parsed.map_err(|_| anyhow!("`{number}` is not the number of a bug"))?),
                Some(folder),
            )
        }
    };
    let random = || RandomState::new().build_hasher().finish() as usize % bugs.len() + 1;
    let number = number.unwrap_or_else(random);
    let bug = number.checked_sub(1).and_then(|index| bugs.get(index));
    let bug = bug.with_context(|| format!("there is no bug {number}: there are {}", bugs.len()))?;
    let folder = folder.map_or_else(|| default_folder(root, number), PathBuf::from);
    create_exercise(root, bug, &folder)?;
    let shown = printing::shell_quoted(folder.as_os_str().as_encoded_bytes()).into_owned();
    stdout::print(format!(
        "{shown} has bug {number}, in the package {}.\nThe answer: scripts/bughunt --reveal {shown}\n",
        bug.package
    ))
}

/// Returns a folder next to the workspace.
fn default_folder(root: &Path, number: usize) -> PathBuf {
    let mut name = root.file_name().unwrap_or_default().to_owned();
    name.push(format!("-bug-{number}"));
    root.with_file_name(name)
}

/// Creates a folder with the files and the bug. Removes the folder after an error.
fn create_exercise(root: &Path, bug: &Bug, folder: &Path) -> Result<()> {
    fs::create_dir(folder).with_context(|| error_context("create", folder))?;
    let made = folder.canonicalize().with_context(|| error_context("read", folder));
    let made = made.and_then(|folder| {
        if folder.starts_with(root) {
            bail!("choose a folder outside of the workspace");
        }
        write_exercise(root, bug, &folder)
    });
    if made.is_err() {
        // Ignore a failed cleanup: the original error is more useful.
        let _ = fs::remove_dir_all(folder);
    }
    made
}

fn write_exercise(root: &Path, bug: &Bug, folder: &Path) -> Result<()> {
    copies::copy_files(root, folder)?;
    for name in catalogue::SPOILER_PATHS.into_iter().chain([handout::class::HIDDEN]) {
        let path = folder.join(name);
        let removed =
            if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
        if path.exists() {
            removed.with_context(|| error_context("remove", &path))?;
        }
    }
    let patch = inline_includes(root, &bug.text)?;
    git::apply(folder, &["--recount"], &patch).map_err(Error::msg)?;
    let answer = folder.join(ANSWER_FILE);
    let text: String = patch.bytes().map(|byte| format!("{byte:02x}")).collect();
    fs::write(&answer, text).with_context(|| error_context("write", &answer))?;
    // Give all files the same modification time, or the newest file would reveal the bug.
    let now = FileTimes::new().set_modified(SystemTime::now());
    for name in git::files(root).map_err(Error::msg)? {
        let path = folder.join(name);
        if path.is_file() {
            let touched = File::open(&path).and_then(|file| file.set_times(now));
            touched.with_context(|| error_context("change", &path))?;
        }
    }
    Ok(())
}

/// Replaces each `include!` of a file in the catalogue with that file's lines, because an
/// exercise has no catalogue. The line counts of the hunks are wrong afterwards.
fn inline_includes(root: &Path, patch: &str) -> Result<String> {
    let mut inlined = String::new();
    for line in patch.split_inclusive('\n') {
        let Some(name) = included_file(line) else {
            inlined.push_str(line);
            continue;
        };
        let path = root.join(catalogue::FOLDER).join(name);
        let code = fs::read_to_string(&path).with_context(|| error_context("read", &path))?;
        let added = String::from_iter(code.split_inclusive('\n').map(|line| format!("+{line}")));
        inlined += &inline_includes(root, &added)?;
    }
    Ok(inlined)
}

/// Returns `NAME` for a line such as `+include!("../../../bugs/NAME");`.
fn included_file(line: &str) -> Option<&str> {
    let path = line.trim_end().strip_circumfix("+include!(\"", "\");")?;
    let (_, name) = path.split_once("/bugs/")?;
    Some(name)
}

/// Prints the patch that `--play` applied in a folder.
pub(crate) fn reveal(folder: &Path) -> Result<()> {
    let path = folder.join(ANSWER_FILE);
    let text = fs::read_to_string(&path).with_context(|| error_context("read", &path))?;
    let byte = |pair: &[u8]| u8::from_str_radix(std::str::from_utf8(pair).ok()?, 16).ok();
    let patch: Option<Vec<u8>> = text.trim().as_bytes().chunks(2).map(byte).collect();
    let patch = patch.with_context(|| format!("{} was changed", printing::escaped_name(&path)))?;
    stdout::print(patch)
}
