//! Runs Cargo subcommands and parses their output.

use std::ffi::OsString;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};
use serde::Deserialize;
use serde::de::DeserializeOwned;

/// The prefixes of the variables that `cargo run` sets for this package. A shell lacks them, so
/// passing them on would rerun every build script that watches one.
const ENV_PREFIXES: [&str; 2] = ["CARGO_MANIFEST_", "CARGO_PKG_"];

/// The folders in which Cargo builds a workspace.
#[derive(Debug, Deserialize)]
pub struct BuildDirs {
    pub target_directory: PathBuf,
    /// The folder with the test binaries.
    pub(crate) build_directory: PathBuf,
}

/// Returns the command that starts a subcommand of Cargo, as the user's shell would.
pub fn command(subcommand: &str) -> Command {
    // If Cargo started this program, `CARGO` holds its path.
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| OsString::from("cargo"));
    let mut command = Command::new(cargo);
    remove_package_vars(command.arg(subcommand));
    command
}

/// Removes the variables that `cargo run` sets for this package.
pub fn remove_package_vars(command: &mut Command) {
    for (name, _) in std::env::vars_os() {
        if ENV_PREFIXES.iter().any(|start| name.as_encoded_bytes().starts_with(start.as_bytes())) {
            command.env_remove(name);
        }
    }
}

/// Makes Cargo put all build output in `target`, overriding the user's settings.
pub fn set_target_dir(command: &mut Command, target: &Path) {
    command.env("CARGO_TARGET_DIR", target);
    // Cargo would treat braces in this setting as a template.
    if !target.to_string_lossy().contains(['{', '}']) {
        command.env("CARGO_BUILD_BUILD_DIR", target);
    }
}

/// Returns the folders that Cargo chooses for the workspace in a folder.
pub fn build_dirs(root: &Path) -> Result<BuildDirs> {
    let mut command = command("metadata");
    command.args(["--no-deps", "--format-version", "1", "--manifest-path"]);
    parse(&output(command.arg(root.join("Cargo.toml")), false)?)
}

/// Returns the `Cargo.toml` of the workspace around the current folder.
pub(crate) fn locate_manifest() -> Result<PathBuf> {
    let mut command = command("locate-project");
    command.args(["--workspace", "--message-format=plain", "--color=never"]);
    Ok(output(&mut command, true)?.trim_end_matches('\n').into())
}

/// Runs a program that must succeed and returns its standard output. If our standard
/// error is a terminal, the program inherits it. Otherwise we copy the program's messages
/// to our standard error, because Cargo fails if it cannot write its messages itself.
///
/// If `quiet` is true, does not show the program's messages. If the program fails, the
/// returned error is then the first error in these messages.
pub fn output(command: &mut Command, quiet: bool) -> Result<String> {
    let program = command.get_program().to_string_lossy().into_owned();
    let inherited = !quiet && std::io::stderr().is_terminal();
    command.stderr(if inherited { Stdio::inherit() } else { Stdio::piped() });
    let done = command.stdin(Stdio::null()).output();
    let done = done.with_context(|| format!("cannot start {program}"))?;
    let messages = String::from_utf8_lossy(&done.stderr);
    if !quiet {
        printing::raw_to_stderr(&messages);
    }
    if !done.status.success() {
        let first = messages.lines().find(|line| quiet && line.starts_with("error"));
        let arguments: Vec<_> = command.get_args().map(|text| text.to_string_lossy()).collect();
        let failed = || format!("`{program} {}` failed: {}", arguments.join(" "), done.status);
        bail!(first.map_or_else(failed, str::to_owned));
    }
    Ok(String::from_utf8_lossy_owned(done.stdout))
}

/// Parses JSON that Cargo has printed.
pub fn parse<T: DeserializeOwned>(text: &str) -> Result<T> {
    serde_json::from_str(text).context("cannot parse Cargo's output")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_names_the_program_that_failed() {
        let error = output(Command::new("false").arg("-x"), false).unwrap_err().to_string();
        assert!(error.starts_with("`false -x` failed: exit status: 1"), "{error}");
        let error = output(&mut Command::new("/no/such/program"), false).unwrap_err();
        let error = format!("{error:#}");
        assert!(error.starts_with("cannot start /no/such/program: "), "{error}");
        let mut shell = Command::new("sh");
        shell.args(["-c", "echo a >&2; echo error: b >&2; exit 1"]);
        assert_eq!(output(&mut shell, true).unwrap_err().to_string(), "error: b");
    }

    /// `cargo test` sets the same variables as `cargo run`.
    #[test]
    fn cargo_does_not_inherit_package_variables() {
        let command = command("test");
        for name in ["CARGO_MANIFEST_DIR", "CARGO_PKG_NAME", "CARGO_PKG_VERSION"] {
            assert!(command.get_envs().any(|variable| variable == (name.as_ref(), None)), "{name}");
        }
    }
}
