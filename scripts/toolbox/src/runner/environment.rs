//! Finds the environment variables that `cargo test` would set for a test.
//!
//! They come from manifests, build scripts, the `[env]` tables of several files, and Cargo itself.
//! So we register our own binary as Cargo's target runner, which only prints its environment.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};

use crate::cargo;

/// Marks an invocation as Cargo's target runner. The next argument is the test binary.
const RUNNER_FLAG: &str = "--print-environment";

/// The variables that Cargo adds or changes.
pub(crate) type Variables = Arc<[(OsString, OsString)]>;

/// The variables of each test binary.
pub(crate) type Environments = BTreeMap<PathBuf, Variables>;

#[derive(Serialize, Deserialize)]
struct Environment {
    binary: PathBuf,
    variables: Vec<(OsString, OsString)>,
}

/// If Cargo has started this program as its runner, prints the environment and ends the process.
/// A program that builds tests calls this first.
pub fn print_if_runner() {
    let mut arguments = std::env::args_os().skip(1);
    if arguments.next().is_none_or(|first| first != RUNNER_FLAG) {
        return;
    }
    let binary = arguments.next().unwrap_or_default().into();
    let environment = Environment { binary, variables: std::env::vars_os().collect() };
    let line = serde_json::to_string(&environment).map(|json| json + "\n");
    let is_printed = line.is_ok_and(|line| crate::stdout::print(line.as_bytes()).is_ok());
    std::process::exit(if is_printed { 0 } else { 1 });
}

/// Returns the variables of built tests. `cargo_test` is the command that would run them.
pub(crate) fn query_cargo(mut cargo_test: Command) -> Result<Environments> {
    let program = std::env::current_exe().context("cannot find this program")?;
    let runner = toml_edit::Array::from_iter([&*program.to_string_lossy(), RUNNER_FLAG]);
    cargo_test.arg("--config").arg(format!("target.'cfg(all())'.runner = {runner}"));
    // A project may have its own runner for this target, which Cargo prefers. It must run no test.
    let output = cargo::output(cargo_test.args(["--quiet", "--", "--list"]), true)?;
    let mut all = BTreeMap::new();
    for Environment { binary, mut variables } in output.lines().flat_map(serde_json::from_str) {
        variables.retain(|(name, value)| std::env::var_os(name).as_ref() != Some(value));
        all.insert(binary, Arc::from(variables));
    }
    ensure!(!all.is_empty(), "the project has its own runner, which this program does not use");
    Ok(all)
}
