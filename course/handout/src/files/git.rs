//! Runs Git to list, hash, commit and patch files.

use std::ffi::OsStr;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use crate::files::checkout;

/// Git sets these for hooks. If inherited, they would point our commands at a different repository.
const HOOK_ENV_VARS: [&str; 4] = ["GIT_DIR", "GIT_INDEX_FILE", "GIT_PREFIX", "GIT_WORK_TREE"];

const AUTHOR_EMAIL: &str = "labs@localhost";

const SHA256_HEX_DIGITS: usize = 64;

/// Returns a Git command that runs in a folder and ignores any enclosing repository. Otherwise the
/// paths in a patch would be relative to that repository's root, and `git apply` would silently
/// skip all files as being outside the folder.
pub(crate) fn command<I: IntoIterator<Item: AsRef<OsStr>>>(folder: &Path, arguments: I) -> Command {
    let mut command = Command::new("git");
    // Without this option, `git status` would write to the index.
    command.arg("--no-optional-locks").args(arguments).current_dir(folder).env("LC_ALL", "C");
    command.env("GIT_CEILING_DIRECTORIES", folder.parent().unwrap_or(folder));
    // Git cannot fetch between repositories with different hashes, and Git 3 defaults to SHA-256.
    command.env("GIT_DEFAULT_HASH", "sha1");
    for name in HOOK_ENV_VARS {
        command.env_remove(name);
    }
    command
}

/// Runs Git with this input, and returns its output or its first error message.
pub fn run<I>(folder: &Path, arguments: I, input: &str) -> Result<Vec<u8>, String>
where
    I: IntoIterator<Item: AsRef<OsStr>>,
{
    output(&mut command(folder, arguments), input).map_err(|all| {
        let line = all.lines().find(|line| line.starts_with("error: "));
        let line = line.or(all.lines().next()).unwrap_or_default();
        line.trim_start_matches("error: ").trim_start_matches("fatal: ").to_owned()
    })
}

/// Runs a [`command`] with this input, and returns its output or all lines of its error message.
pub(crate) fn output(git: &mut Command, input: &str) -> Result<Vec<u8>, String> {
    let done = run_with_input(git, input);
    let Output { status, stdout, stderr } =
        done.map_err(|error| format!("cannot run git: {error}"))?;
    if status.success() {
        return Ok(stdout);
    }
    Err(if stderr.is_empty() { "no message".into() } else { String::from_utf8_lossy_owned(stderr) })
}

/// Creates a repository, and commits all files of the folder with this message.
pub fn create(folder: &Path, message: &str) -> Result<(), String> {
    let author = ["-c", "user.name=labs", "-c", &format!("user.email={AUTHOR_EMAIL}")];
    let commit = ["commit", "--quiet", "--no-verify", "--no-gpg-sign", "--message", message];
    run(folder, ["init", "--quiet"], "")?;
    run(folder, ["add", "--all"], "")?;
    // Without this, a workspace from Windows would have no executable scripts elsewhere.
    let mut scripts = files(folder)?;
    scripts.retain(|name| fs::read(folder.join(name)).is_ok_and(|it| checkout::is_script(&it)));
    let chmod = ["update-index", "--chmod=+x", "--"].map(PathBuf::from);
    run(folder, chmod.iter().chain(&scripts), "")?;
    run(folder, author.iter().chain(&commit), "").map(|_| ())
}

fn run_with_input(command: &mut Command, input: &str) -> std::io::Result<Output> {
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn()?;
    let mut pipe = child.stdin.take().expect("the input is a pipe");
    // Write from a separate thread, because Git may block on a full output pipe.
    std::thread::scope(|scope| {
        // Ignore write errors: if Git exits before reading all input, its output says why.
        scope.spawn(move || pipe.write_all(input.as_bytes()));
        child.wait_with_output()
    })
}

/// Returns the tracked files and the new files of a working tree, but not the ignored
/// files. The folder need not be a repository: it may come from a ZIP file.
pub fn files(root: &Path) -> Result<Vec<PathBuf>, String> {
    let list = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
    let names = if root.join(".git").exists() {
        run(root, list, "")
    } else {
        run_in_temp_repo(root, None, &list, "")
    }?;
    Ok(parse_paths(&names))
}

/// Returns the untracked files of a working tree, or none if Git does not track the tree at all.
pub(crate) fn untracked_files(root: &Path) -> Result<Vec<PathBuf>, String> {
    if !root.join(".git").exists() || run(root, ["ls-files", "Cargo.toml"], "")?.is_empty() {
        return Ok(Vec::new());
    }
    Ok(parse_paths(&run(root, ["ls-files", "-z", "--others", "--exclude-standard"], "")?))
}

pub(crate) fn parse_paths(names: &[u8]) -> Vec<PathBuf> {
    names
        .split(|&byte| byte == 0)
        .filter(|name| !name.is_empty())
        .map(checkout::path_from_bytes)
        .collect()
}

/// Returns whether a file with this text has this hash.
pub(crate) fn has_hash(folder: &Path, text: &[u8], hash: &str) -> Result<bool, String> {
    let text = String::from_utf8_lossy(text);
    let found = run_in_temp_repo(folder, Some(hash), &["hash-object", "--stdin"], &text)?;
    Ok(found.trim_ascii() == hash.as_bytes())
}

/// Runs Git as if the folder were a new repository, but changes nothing there. The repository uses
/// the algorithm of `sample_hash`, or else SHA-1.
pub(crate) fn run_in_temp_repo(
    folder: &Path,
    sample_hash: Option<&str>,
    arguments: &[&str],
    input: &str,
) -> Result<Vec<u8>, String> {
    let mut init = vec!["init", "--quiet", "--bare"];
    if sample_hash.is_some_and(|hash| hash.len() == SHA256_HEX_DIGITS) {
        init.push("--object-format=sha256");
    }
    with_temp_folder(|empty| {
        run(empty, init, "")?;
        let options = ["--git-dir".as_ref(), empty.as_os_str(), "--work-tree=.".as_ref()];
        run(folder, options.into_iter().chain(arguments.iter().map(OsStr::new)), input)
    })
}

/// Runs `work` in an empty temporary folder. Other users cannot read it, because it may get
/// unreleased solutions.
pub(crate) fn with_temp_folder<T>(
    work: impl FnOnce(&Path) -> Result<T, String>,
) -> Result<T, String> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    let folder = builder.prefix("handout-").tempdir();
    work(folder.map_err(|error| format!("cannot create a temporary folder: {error}"))?.path())
}

/// Returns the number of uncommitted changes.
pub fn changes(root: &Path) -> Result<usize, String> {
    let lines = run(root, ["status", "--porcelain"], "")?;
    Ok(lines.split(|&byte| byte == b'\n').filter(|line| !line.is_empty()).count())
}

/// Applies a patch. With `options`, Git can check or revert the patch instead.
pub fn apply(folder: &Path, options: &[&str], patch: &str) -> Result<(), String> {
    let arguments = ["apply", "--whitespace=nowarn"].iter().chain(options);
    run(folder, arguments, patch).map(|_| ())
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn input_and_output_may_exceed_a_pipe() {
        let input = "line\n".repeat(200_000);
        let output = run_with_input(Command::new("timeout").args(["20", "cat"]), &input).unwrap();
        assert_eq!(output.stdout.len(), 1_000_000);
    }

    #[test]
    fn a_temporary_folder_is_private_and_disappears() {
        let folder = with_temp_folder(|folder| {
            assert_eq!(folder.metadata().unwrap().permissions().mode() & 0o777, 0o700);
            Ok(folder.to_owned())
        });
        assert!(!folder.unwrap().exists());
    }
}
